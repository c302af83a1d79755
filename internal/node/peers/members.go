// Package peers is a node's view of the other nodes: their names and states, and the calls between
// them. It also passes workers' Sync calls and API requests to the leader, and serves the nodes that
// hold no copy of the state.
package peers

import (
	"context"
	"net/http"
	"time"

	"github.com/bucketbrigade/brigade/api"
	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/replica"
)

// The roles of a node in the API.
const (
	roleLeader   = "leader"
	RoleVoter    = "voter"
	roleNonvoter = "nonvoter"
)

// Node is the status of a member, as this node sees it.
type Node struct {
	ID, Address string
	Name        string // "" if unknown
	State       string // client.Alive, client.Dead or client.Left
	Stopped     bool   // whether the node announced a clean shutdown
	Voter       bool   // whether the node votes, according to this node's Raft configuration
	DiskLow     bool
	Temporary   bool // the node is a temporary worker, so its loss is no failure
	Unobserved  bool // see cluster.Member.Unobserved
	// Since is when this node last saw the member go up or down.
	Since time.Time
	// RemovedAt is when this process last removed the node from the cluster, or zero if it never did.
	RemovedAt time.Time
}

// Members is the membership of a cluster. It is implemented by Standalone and Cluster.
type Members interface {
	api.Members
	// Nodes returns the status of every member, including this node. It makes no calls.
	Nodes() []Node
	// Health returns the number of members in each state, and the failure tolerance or nil if it is
	// unknown. It calls other nodes, and reaches the same results as the API's list of machines.
	Health() (states map[string]int, tolerance *int)
	// MayLeave returns an error if the cluster cannot continue without this node.
	MayLeave() error
}

// summarize implements Members.Health.
func summarize(machines []client.Machine, voters map[string]bool) (states map[string]int, tolerance *int) {
	d := &client.Machines{Nodes: machines}
	api.SetTolerance(d, voters)
	states = map[string]int{}
	for _, m := range machines {
		if !m.Temporary || m.State == client.Alive { // A lost worker must not trigger alerts on the metrics.
			states[m.State]++
		}
	}
	return states, d.FailureTolerance
}

// Alive returns the IDs of the members that are up according to gossip.
func Alive(m Members) (ids []string) {
	for id, state := range m.States() {
		if state == client.Alive {
			ids = append(ids, id)
		}
	}
	return ids
}

// LowOnDisk returns the IDs of the live members whose data directories are nearly full.
func LowOnDisk(m Members) (ids []string) {
	for _, n := range m.Nodes() {
		if n.State == client.Alive && n.DiskLow {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

// Unreachable returns the IDs of the permanent members that do not respond now.
func Unreachable(ctx context.Context, m Members) (ids []string) {
	for _, machine := range m.Machines(ctx) {
		if !machine.Temporary && (machine.State == client.Dead || machine.State == client.Suspect) {
			ids = append(ids, machine.ID)
		}
	}
	return ids
}

// Conflict returns the API error for a request that the state of the cluster does not allow.
func Conflict(title, detail string) error {
	return &client.Problem{
		Type: "urn:brigade:problem:" + client.CodeConflict, Title: title, Status: http.StatusConflict, Detail: detail,
	}
}

func errOnlyMember() error {
	return Conflict("the only node cannot leave",
		"this is the only node in the cluster, so it cannot leave; stop it with brigade node stop instead")
}

// Standalone is the membership of a single-node cluster that has no network.
type Standalone struct {
	Replica *replica.Replica
	Self    func() client.Machine // describes this node
}

// Leader implements api.Members.
func (s Standalone) Leader() string { return s.Replica.LeaderID() }

// States implements api.Members.
func (s Standalone) States() map[string]string { return map[string]string{s.Replica.ID: client.Alive} }

// Machines implements api.Members.
func (s Standalone) Machines(context.Context) []client.Machine {
	self := s.Self()
	self.LastSeen = time.Now().UTC()
	if s.Replica.Raft.IsLeader() {
		self.Role = roleLeader
	}
	return []client.Machine{self}
}

// Nodes implements Members.
func (s Standalone) Nodes() []Node {
	self := s.Self()
	return []Node{{ID: self.ID, Name: self.Name, Address: self.Address, State: client.Alive, DiskLow: self.Disk == client.DiskLow}}
}

// Health implements Members.
func (s Standalone) Health() (states map[string]int, tolerance *int) {
	return summarize(s.Machines(context.Background()), s.VoterHealth())
}

// Halt implements Members. A standalone node needs no other.
func (Standalone) Halt() *client.Halt { return nil }

// MayLeave implements Members.
func (Standalone) MayLeave() error { return errOnlyMember() }

// VoterHealth returns the health of the only voter, for the API.
func (s Standalone) VoterHealth() map[string]bool { return s.Replica.Raft.VoterHealth() }

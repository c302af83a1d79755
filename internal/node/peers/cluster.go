package peers

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/internal/display"
	"github.com/bucketbrigade/brigade/internal/replica"
)

// selfPath is the peer call that returns a node's description of itself.
const selfPath = "/self"

// Cluster provides the membership of a multi-node cluster from gossip and Raft.
type Cluster struct {
	Names *Names

	replica *replica.Replica
	raft    *cluster.Node
	log     *slog.Logger
	self    func() client.Machine
	inUse   segmentsInUse
}

// NewCluster returns the membership of a replica that has a network, and starts to serve the other
// nodes' calls. The function self describes this node.
func NewCluster(r *replica.Replica, names *Names, self func() client.Machine) *Cluster {
	c := &Cluster{Names: names, replica: r, raft: r.Raft, log: r.Logger, self: self}
	c.Handle(syncPath, c.serveSync)
	c.Handle(selfPath, c.serveSelf)
	c.raft.Handle("GET "+viewPath, c.serveStateless(c.encodeView))
	c.raft.Handle("GET "+segmentsPath, c.serveStateless(c.encodeSegments))
	return c
}

// Leader implements api.Members.
func (c *Cluster) Leader() string { return c.raft.LeaderID() }

// States implements api.Presence.
func (c *Cluster) States() map[string]string {
	states := map[string]string{}
	for _, member := range c.namedMembers() {
		states[member.ID] = StateOf(member)
	}
	return states
}

// Machines implements api.Members. It queries each live node for the details that only that node
// has. A node that does not respond in time is listed without them.
func (c *Cluster) Machines(ctx context.Context) []client.Machine {
	return c.machines(ctx, func(string) bool { return true })
}

// Health implements Members. Every node is scraped, so only the leader calls the nodes that do not vote.
func (c *Cluster) Health() (states map[string]int, tolerance *int) {
	voters, leads := c.VoterHealth(), c.raft.IsLeader()
	return summarize(c.machines(context.Background(), func(id string) bool {
		_, votes := voters[id]
		return votes || leads
	}), voters)
}

// machines is like Machines, but calls only the nodes for which asks returns true.
func (c *Cluster) machines(ctx context.Context, asks func(id string) bool) []client.Machine {
	roles := c.roleFunc()
	members := c.namedMembers()
	machines := make([]client.Machine, len(members))
	var calls sync.WaitGroup
	gone := make([]map[string]goneNode, len(members))
	for i, member := range members {
		role, stateless := roles(member)
		machines[i] = client.Machine{ID: member.ID, Address: member.Peer, State: StateOf(member), Role: role, Version: member.Version,
			Name: member.Name, API: member.API, SaidBye: member.Stopped, Stateless: stateless}
		if member.Alive && member.DiskLow {
			machines[i].Disk = client.DiskLow
		}
		if member.Alive && asks(member.ID) {
			calls.Go(func() { gone[i] = c.fetchSelf(ctx, &machines[i]) })
		}
	}
	calls.Wait()
	completeGone(machines, gone)
	return machines
}

// Nodes returns the current state of every member.
func (c *Cluster) Nodes() (all []Node) {
	for _, member := range c.namedMembers() {
		all = append(all, Node{ID: member.ID, Name: member.Name, Address: member.Peer, State: StateOf(member), DiskLow: member.DiskLow})
	}
	return all
}

// namedMembers returns the members that gossip knows, followed by the other members in Raft's
// configuration. Gossip alone would miss a node that went down before this one joined. For a member
// that is not alive, the name in the replicated state takes precedence.
func (c *Cluster) namedMembers() []cluster.Member {
	members := c.raft.Members()
	if servers, err := c.raft.Servers(); err == nil {
		for _, s := range servers {
			if !slices.ContainsFunc(members, func(known cluster.Member) bool { return known.ID == s.ID }) {
				members = append(members, cluster.Member{ID: s.ID})
			}
		}
	}
	for i := range members {
		if name := c.Names.recordedName(members[i].ID); name != "" && !members[i].Alive {
			members[i].Name = name
		}
	}
	return members
}

// VoterHealth returns the health of each voter, from which the API derives the failure tolerance.
func (c *Cluster) VoterHealth() map[string]bool { return c.raft.VoterHealth() }

// KeptOut returns the gossip addresses of recently rejected nodes from other clusters.
func (c *Cluster) KeptOut() []string { return c.raft.KeptOut() }

// Waiting returns the reason why this node has no cluster yet, or "".
func (c *Cluster) Waiting() string { return c.raft.Waiting() }

// roleFunc returns a function that reports a node's role, and whether it runs without a copy of the
// state.
func (c *Cluster) roleFunc() func(cluster.Member) (role string, stateless bool) {
	leader, voters := c.raft.LeaderID(), map[string]bool{}
	if servers, err := c.raft.Servers(); err == nil { // On an error, no voters are known.
		for _, s := range servers {
			voters[s.ID] = s.Voter
		}
	}
	return func(member cluster.Member) (string, bool) {
		votes, holds := voters[member.ID]
		switch {
		case member.ID == leader:
			return roleLeader, false
		case votes:
			return RoleVoter, false
		case len(voters) == 0: // This node has no Raft configuration, so it relies on gossip.
			holds = member.HasState
		}
		return roleNonvoter, !holds && StateOf(member) == client.Alive
	}
}

// StateOf returns the state of a member as the API names it.
func StateOf(m cluster.Member) string {
	switch {
	case m.Leaving:
		return client.Left
	case !m.Alive:
		return client.Dead
	}
	return client.Alive
}

// fetchSelf adds a node's own description to machine, and returns the dead nodes that it knows
// about. A node that gossip considers alive but that does not respond is marked as suspect: it may
// be hung, unreachable from here, or just have stopped.
func (c *Cluster) fetchSelf(ctx context.Context, machine *client.Machine) map[string]goneNode {
	self := selfResponse{Machine: c.self()}
	if machine.ID != self.ID {
		// Clear the struct, so that fields that the response omits do not keep this node's values.
		self = selfResponse{}
		ctx, cancel := context.WithTimeout(ctx, CallTimeout)
		defer cancel()
		if err := c.raft.Call(ctx, machine.ID, selfPath, struct{}{}, &self); err != nil {
			c.log.Debug("cannot get a node's status", "node", machine.ID, "error", err)
			if machine.State == client.Alive {
				machine.State = client.Suspect
			}
			return nil
		}
	}
	machine.Slots, machine.BytesPerSecond = self.Slots, self.BytesPerSecond
	machine.Leave, machine.Labels = self.Leave, self.Labels
	return self.Gone
}

// selfResponse is a node's description of itself and of the dead nodes that it knows. A node that
// started after another one died knows only that node's ID.
type selfResponse struct {
	client.Machine
	Gone map[string]goneNode `json:"gone,omitempty"` // by ID
}

type goneNode struct {
	Name    string `json:"name,omitempty"`
	Stopped bool   `json:"stopped,omitempty"`
	Address string `json:"address,omitempty"` // host:port of the peer port
}

func (c *Cluster) serveSelf(w http.ResponseWriter, _ *http.Request) {
	a := selfResponse{Machine: c.self(), Gone: map[string]goneNode{}}
	for _, member := range c.raft.Members() {
		if !member.Alive && member.Name != "" {
			a.Gone[member.ID] = goneNode{member.Name, member.Stopped, member.Peer}
		}
	}
	c.Respond(w, a)
}

// completeGone fills in the names and addresses of dead or departed nodes from other nodes'
// reports.
func completeGone(machines []client.Machine, reports []map[string]goneNode) {
	all := map[string]goneNode{}
	for _, report := range reports {
		maps.Copy(all, report)
	}
	for i := range machines {
		n := &machines[i]
		gone, known := all[n.ID]
		if known && (n.Name == "" || n.Address == "") && (n.State == client.Dead || n.State == client.Left) {
			n.Name, n.Address, n.SaidBye = cmp.Or(n.Name, gone.Name), cmp.Or(n.Address, gone.Address), gone.Stopped
		}
	}
}

// MayLeave returns an error if no other node is alive.
func (c *Cluster) MayLeave() error {
	var down []string
	for _, member := range c.namedMembers() {
		switch {
		case member.Self || member.Leaving:
		case member.Alive:
			return nil
		default:
			down = append(down, cmp.Or(member.Name, display.ShortID(member.ID)))
		}
	}
	if len(down) == 0 {
		return errOnlyMember()
	}
	slices.Sort(down)
	return Conflict("the node cannot leave", "this node cannot leave while all other nodes are down ("+strings.Join(down, ", ")+"); "+
		"start them first, or stop this one with brigade node stop")
}

// RemoveMachine removes a permanently lost node from the cluster.
func (c *Cluster) RemoveMachine(ctx context.Context, id string) error {
	name := c.Names.Display(id)
	err := c.raft.RemoveMember(ctx, id)
	reject := func(status int, code, detail string) error {
		return &client.Problem{Type: "urn:brigade:problem:" + code, Title: "cannot remove the node", Status: status, Detail: detail}
	}
	switch {
	case errors.Is(err, cluster.ErrAlive):
		return reject(http.StatusConflict, client.CodeConflict,
			"node "+name+" was alive a moment ago; if it is running, use brigade node leave on its machine; if it is "+
				"dead, try again in a minute")
	case errors.Is(err, cluster.ErrNoMember):
		return reject(http.StatusNotFound, client.CodeNotFound, "there is no node "+id)
	case errors.Is(err, context.DeadlineExceeded):
		return reject(http.StatusConflict, client.CodeConflict, "too few voters are up to remove node "+name+" now; it will be removed when they are back")
	}
	return err
}

package peers

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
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

	contacts contacts
	halt     haltCache

	removedMu sync.Mutex
	removed   map[string]time.Time // by node ID; see Node.RemovedAt
}

// NewCluster returns the membership of a replica that has a network, and starts to serve the other
// nodes' calls. The function self describes this node.
func NewCluster(r *replica.Replica, names *Names, self func() client.Machine) *Cluster {
	c := &Cluster{Names: names, replica: r, raft: r.Raft, log: r.Logger, self: self, removed: map[string]time.Time{}}
	c.Handle(syncPath, c.serveSync)
	c.Handle(selfPath, c.serveSelf)
	c.raft.Handle("GET "+viewPath, c.serveStateless(c.encodeView))
	c.raft.Handle("GET "+segmentsPath, c.serveStateless(c.encodeSegments))
	return c
}

// Leader implements api.Members.
func (c *Cluster) Leader() string { return c.raft.LeaderID() }

// States implements api.Members.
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
	return c.machines(ctx, query{})
}

// MachineStatus is like Machines, but is meant for people. It does not wait long for a node that is
// known to hang, and can include the nodes' warnings.
func (c *Cluster) MachineStatus(ctx context.Context, warnings bool) []client.Machine {
	return c.machines(ctx, query{hurry: true, warnings: warnings})
}

// query selects what a listing asks of the nodes.
type query struct {
	skip     func(id string) bool // reports whether a node is not called; nil calls all live nodes
	hurry    bool                 // see contacts.call
	warnings bool
}

// warningBudget is the number of warnings in a listing, unless there are more nodes than that.
const warningBudget = 500

func warningsPerNode(nodes int) int { return max(1, warningBudget/max(1, nodes)) }

// limitWarnings returns a node's own description with only its n newest warnings.
func limitWarnings(self client.Machine, n int) client.Machine {
	all := self.Activity
	self.Activity = nil
	if all != nil && n > 0 {
		self.Activity = &client.MachineActivity{Warnings: all.Warnings[:min(n, len(all.Warnings))]}
	}
	return self
}

// Health implements Members. Every node is scraped, so only the leader calls the nodes that do not vote.
func (c *Cluster) Health() (states map[string]int, tolerance *int) {
	voters, leads := c.VoterHealth(), c.raft.IsLeader()
	states, tolerance = summarize(c.machines(context.Background(), query{skip: func(id string) bool {
		_, votes := voters[id]
		return !votes && !leads
	}}), voters)
	if tolerance != nil && c.Leader() == "" { // The voters may be outdated, and alerts need a value.
		tolerance = new(0)
	}
	return states, tolerance
}

func (c *Cluster) machines(ctx context.Context, q query) []client.Machine {
	roles := c.roleFunc()
	members := c.namedMembers()
	c.contacts.keepOnly(members)
	var req selfRequest
	if q.warnings {
		req.Warnings = warningsPerNode(len(members))
	}
	machines := make([]client.Machine, len(members))
	var calls sync.WaitGroup
	gone := make([]map[string]goneNode, len(members))
	for i, member := range members {
		role, stateless := roles(member)
		machines[i] = client.Machine{ID: member.ID, Address: member.Peer, State: StateOf(member), Role: role, Version: member.Version,
			Name: member.Name, API: member.API, SaidBye: member.Stopped, Stateless: stateless, LastSeen: lastAlive(member),
			TakenOut:  member.TakenOut,
			Temporary: member.Temporary}
		if !member.Leaving && !member.Stopped {
			machines[i].BlockedPorts = c.raft.BlockedPorts(member.ID)
		}
		if member.Alive && member.DiskLow {
			machines[i].Disk = client.DiskLow
		}
		if member.Alive && (q.skip == nil || !q.skip(member.ID)) {
			calls.Go(func() { gone[i] = c.fetchSelf(ctx, &machines[i], req, q.hurry) })
		}
	}
	calls.Wait()
	completeGone(machines, gone)
	return machines
}

// lastAlive returns when this process saw a member go down, or zero if it did not. A member that it
// knows only from the saved list has no version, and counts as down since the process started.
func lastAlive(m cluster.Member) time.Time {
	if m.Alive || m.Version == "" {
		return time.Time{}
	}
	return m.Since.UTC()
}

// Nodes returns the current state of every member.
func (c *Cluster) Nodes() (all []Node) {
	voters := c.VoterHealth()
	for _, member := range c.namedMembers() {
		_, votes := voters[member.ID]
		all = append(all, Node{
			ID: member.ID, Name: member.Name, Address: member.Peer, State: StateOf(member), Temporary: member.Temporary,
			Stopped: member.Stopped, Unobserved: member.Unobserved, DiskLow: member.DiskLow, RemovedAt: c.removedAt(member.ID),
			Since: member.Since, Voter: votes,
		})
	}
	return all
}

func (c *Cluster) removedAt(id string) time.Time {
	c.removedMu.Lock()
	defer c.removedMu.Unlock()
	return c.removed[id]
}

func (c *Cluster) noteRemoval(id string, at time.Time) {
	c.removedMu.Lock()
	defer c.removedMu.Unlock()
	c.removed[id] = at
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
func (c *Cluster) fetchSelf(ctx context.Context, machine *client.Machine, req selfRequest, hurry bool) map[string]goneNode {
	var self selfResponse
	id := machine.ID
	call := func(ctx context.Context) error { return c.raft.Call(ctx, id, selfPath, req, &self) }
	if id == c.replica.ID {
		self.Machine = limitWarnings(c.self(), req.Warnings)
	} else if err := c.contacts.call(ctx, id, hurry, call); err != nil {
		c.log.Debug("cannot get a node's status", "node", id, "error", err)
		if machine.State == client.Alive {
			machine.State = client.Suspect
		}
		machine.LastSeen = c.contacts.of(id).seen.UTC()
		return nil
	}
	machine.Slots, machine.BytesPerSecond = self.Slots, self.BytesPerSecond
	machine.Leave, machine.Labels = self.Leave, self.Labels
	machine.BlockedPorts = self.BlockedPorts // The node has the results of all its checkers.
	machine.LastSeen, machine.Usage, machine.Activity = time.Now().UTC(), self.Usage, self.Activity
	return self.Gone
}

// selfRequest asks a node for its description.
type selfRequest struct {
	Warnings int `json:"warnings,omitempty"` // the maximum number of warnings to include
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

	Seen       time.Time `json:"seen,omitzero"`        // see lastAlive
	Unobserved bool      `json:"unobserved,omitempty"` // see cluster.Member.Unobserved
	TakenOut   bool      `json:"taken_out,omitempty"`  // see cluster.Member.TakenOut
}

func (c *Cluster) serveSelf(w http.ResponseWriter, r *http.Request) {
	var req selfRequest
	if err := decodeRequest(w, r, &req); err != nil {
		c.Reject(w, http.StatusBadRequest, "bad_request", err)
		return
	}
	c.Respond(w, selfResponse{Machine: limitWarnings(c.self(), req.Warnings), Gone: goneNodes(c.raft.Members())})
}

// goneNodes returns the dead members whose names are known, by ID.
func goneNodes(members []cluster.Member) map[string]goneNode {
	gone := map[string]goneNode{}
	for _, member := range members {
		if !member.Alive && member.Name != "" {
			gone[member.ID] = goneNode{member.Name, member.Stopped, member.Peer, lastAlive(member), member.Unobserved, member.TakenOut}
		}
	}
	return gone
}

// completeGone adds to each dead or departed node what other nodes report about it. Gossip may deliver
// a node's death before its last announcement, so one report of a clean stop is enough.
func completeGone(machines []client.Machine, reports []map[string]goneNode) {
	for i := range machines {
		n := &machines[i]
		if n.State != client.Dead && n.State != client.Left {
			continue
		}
		for _, report := range reports {
			gone := report[n.ID]
			n.Name, n.Address = cmp.Or(n.Name, gone.Name), cmp.Or(n.Address, gone.Address)
			n.SaidBye, n.TakenOut = n.SaidBye || gone.Stopped, n.TakenOut || gone.TakenOut
			if gone.Seen.After(n.LastSeen) {
				n.LastSeen = gone.Seen
			}
		}
	}
}

// MayLeave returns an error if no other permanent node is alive.
func (c *Cluster) MayLeave() error {
	var down []string
	for _, member := range c.namedMembers() {
		switch {
		case member.Self || member.Leaving || member.Temporary:
		case member.Alive:
			return nil
		default:
			down = append(down, cmp.Or(member.Name, display.ShortID(member.ID)))
		}
	}
	if len(down) == 0 && slices.ContainsFunc(c.Peers(), func(m cluster.Member) bool { return m.Temporary }) {
		return Conflict("the node cannot leave", "temporary workers cannot take over the cluster; add a permanent node first")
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
	name, began := c.Names.Display(id), time.Now()
	err := c.raft.RemoveMember(ctx, id)
	if err == nil {
		c.noteRemoval(id, began)
	}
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

package api

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/internal/wire"
	"github.com/bucketbrigade/brigade/api/settings"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/message"
	"github.com/bucketbrigade/brigade/scheduler"
)

// machineHandlers serves the cluster's membership.
type machineHandlers struct {
	state    *localState
	leader   Leader
	members  Members
	proposer *proposer
	log      *slog.Logger
}

// statusLister is an optional extension of Members that lists the nodes for people. It does not
// wait long for a node that is known to hang, and includes the nodes' warnings on request.
type statusLister interface {
	MachineStatus(ctx context.Context, warnings bool) []client.Machine
}

func (h *machineHandlers) list(ctx context.Context, in *request) (*response, error) {
	// Warnings name callers, their addresses and the node's files, so they need the history's role.
	warnings := rank(in.caller.Role) >= rank(fsm.Operator)
	d := &client.Machines{Leader: h.members.Leader()}
	if m, ok := h.members.(statusLister); ok {
		d.Nodes = m.MachineStatus(ctx, warnings)
	} else {
		d.Nodes = h.members.Machines(ctx)
	}
	polls := h.leader.NodeStatuses()
	if m, ok := h.members.(interface{ KeptOut() []string }); ok {
		d.KeptOut = m.KeptOut()
	}
	if m, ok := h.members.(interface{ Waiting() string }); ok {
		d.Waiting = m.Waiting()
	}
	// Without a leader, this node's list of voters may be outdated, and the cluster has already failed.
	if d.Leader != "" && !in.stale {
		SetTolerance(d, h.members.VoterHealth())
	}
	d.StateUnavailable = h.state.lacksState(ctx)
	h.state.Read(func(state *fsm.State) {
		if !h.state.caughtUp() {
			state = &fsm.State{} // tasks and settings from an old snapshot would be misleading
		}
		for i := range d.Nodes {
			n := &d.Nodes[i]
			if limit := state.Limit(settings.MaxTasks); limit > 0 {
				n.Slots = limit
			}
			n.Busy = 0
			for range state.LeasedBy(n.ID) {
				n.Busy++
			}
			if n.State == client.Alive && state.Draining(n.ID) {
				n.State = client.Draining
			}
			if n.State == client.Dead && n.SaidBye {
				n.State = client.Stopped
			}
			if at := polls[n.ID].PolledAt; n.State == client.Suspect && at.After(n.LastSeen) {
				n.LastSeen = at.UTC()
			}
			n.Activity = activityOf(state, n, polls[n.ID].Unreachable, warnings)
			if blocks := polls[n.ID].Blocks; len(blocks) > 0 {
				n.Activity = cmp.Or(n.Activity, &client.MachineActivity{})
				n.Activity.Blocks = blocks
			}
		}
	})
	if !slices.ContainsFunc(d.Nodes, func(n client.Machine) bool { return n.Busy > 0 }) {
		for i := range d.Nodes {
			// the rate is a moving average and lingers after the work ends
			d.Nodes[i].BytesPerSecond = 0
		}
	}
	if d.Nodes == nil {
		d.Nodes = []client.Machine{}
	}
	return &response{document: d}, nil
}

// activityOf returns a node's jobs and problems, or nil if it has none. A node that does not
// respond has none, because its last reports and its leases say nothing about the present.
func activityOf(state *fsm.State, n *client.Machine, stores []scheduler.UnreachableStore, warnings bool) *client.MachineActivity {
	if n.State != client.Alive && n.State != client.Draining {
		return nil
	}
	a := &client.MachineActivity{}
	for t := range state.LeasedBy(n.ID) {
		if job := state.Job(t.Job); job != nil {
			a.Jobs = append(a.Jobs, job.Root())
		}
	}
	slices.Sort(a.Jobs)
	a.Jobs = slices.Compact(a.Jobs)
	for _, u := range stores {
		u.Since = u.Since.UTC()
		a.Unreachable = append(a.Unreachable, client.UnreachableStore(u))
	}
	if warnings && n.Activity != nil {
		a.Warnings = n.Activity.Warnings
	}
	if len(a.Jobs)+len(a.Unreachable)+len(a.Warnings) == 0 {
		return nil
	}
	return a
}

// SetTolerance fills in the voter counts from d.Nodes. voters maps each voter's ID to its health
// according to gossip. A voter that cannot commit is also unhealthy.
func SetTolerance(d *client.Machines, voters map[string]bool) {
	if len(voters) == 0 {
		return
	}
	d.Voters = len(voters)
	for _, n := range d.Nodes {
		if voters[n.ID] && canCommit(n.State, n.Disk) {
			d.HealthyVoters++
		}
	}
	d.FailureTolerance = new(max(0, d.HealthyVoters-(d.Voters/2+1)))
}

// canCommit reports whether a voter can be relied on to store log entries: it responds, and its disk
// has room.
func canCommit(state, disk string) bool {
	return (state == client.Alive || state == client.Draining) && disk != client.DiskLow
}

// drain returns a handler that drains a node if on is true, and undrains it otherwise.
func (h *machineHandlers) drain(verb string, on bool) func(context.Context, *request) (*response, error) {
	return func(ctx context.Context, in *request) (*response, error) {
		id, err := findMachine(h.members.Machines(ctx), in.PathValue("id"))
		if err != nil && in.replay == nil {
			return nil, err
		}
		if err := h.proposer.propose(ctx, in, verb, id, fsm.SetNode{Node: id, Draining: on}); err != nil {
			return nil, err
		}
		h.log.Info("node drain state changed", "node", id, "draining", on, "by", in.caller)
		return h.list(ctx, in)
	}
}

// listTasks lists a node's tasks. It also works for a former member that still holds tasks.
func (h *machineHandlers) listTasks(ctx context.Context, in *request) (*response, error) {
	d := h.tasksOf(in.PathValue("id"))
	if len(d.Tasks) == 0 { // resolving a name queries all nodes, so do it only if needed
		id, err := findMachine(h.members.Machines(ctx), d.ID)
		if err != nil {
			return nil, err
		}
		d = h.tasksOf(id)
	}
	return &response{document: d}, nil
}

func (h *machineHandlers) tasksOf(node string) *client.MachineTasks {
	d := &client.MachineTasks{ID: node, Tasks: []client.HeldTask{}}
	held := h.leader.Held(node)
	h.state.Read(func(state *fsm.State) {
		for t := range state.LeasedBy(node) {
			task := jobstatus.NewHeldTask(t)
			task.Job = shownJobID(state, t.Job)
			if w, known := held[t.ID]; known {
				task.Objects, task.Bytes, task.AllObjects, task.AllBytes = w.Done.Objects, w.Done.Bytes, w.All.Objects, w.All.Bytes
			}
			d.Tasks = append(d.Tasks, task)
		}
	})
	return d
}

// removeTimeout is how long to wait for a node to be removed.
const removeTimeout = 15 * time.Second

// minIDPrefix is the length of the shortest ID prefix that can identify a node.
const minIDPrefix = 6

// machineRemover is an optional extension of Members that can remove a permanently lost node.
type machineRemover interface {
	// RemoveMachine removes a node. It returns a *client.Problem if the node is alive.
	RemoveMachine(ctx context.Context, id string) error
}

// machineToRemove is like findMachine, but if several nodes have the name and only one of them is
// down, it returns that one. This happens when a wiped machine rejoins under its old name.
func machineToRemove(all []client.Machine, ref string) (string, error) {
	id, err := findMachine(all, ref)
	if err == nil {
		return id, nil
	}
	var down []string
	for _, n := range all {
		if n.Name == ref && (n.State == client.Dead || n.State == client.Suspect) {
			down = append(down, n.ID)
		}
	}
	if len(down) == 1 {
		return down[0], nil
	}
	return id, err
}

// findMachine returns the ID of the only node that has the given ID, ID prefix or name.
func findMachine(all []client.Machine, ref string) (string, error) {
	var found []string
	for _, n := range all {
		if n.ID == ref {
			return ref, nil
		}
		if n.Name == ref || len(ref) >= minIDPrefix && strings.HasPrefix(n.ID, ref) {
			found = append(found, n.ID)
		}
	}
	switch len(found) {
	case 0:
		return ref, problemWith(http.StatusNotFound, client.CodeNotFound, "no such node",
			message.New("api.no_node", "node %q not found", wire.Sanitize(ref, wire.MaxEcho)))
	case 1:
		return found[0], nil
	}
	return ref, problemf(http.StatusConflict, client.CodeConflict, "ambiguous node",
		"%q matches several nodes (%s); specify the node ID", wire.Sanitize(ref, wire.MaxEcho), strings.Join(found, ", "))
}

// remove removes a permanently lost node from the cluster.
func (h *machineHandlers) remove(ctx context.Context, in *request) (*response, error) {
	if in.replay != nil {
		return h.list(ctx, in)
	}
	id, err := machineToRemove(h.members.Machines(ctx), in.PathValue("id"))
	if err != nil {
		return nil, err
	}
	from, ok := h.members.(machineRemover)
	if !ok {
		return nil, problemWith(http.StatusConflict, client.CodeConflict, "cannot remove the node",
			message.New("api.only_node", "this is the only node in the cluster"))
	}
	ctx, cancel := context.WithTimeout(ctx, removeTimeout)
	defer cancel()
	if err := from.RemoveMachine(ctx, id); err != nil {
		return nil, err
	}
	target := id
	if given := in.PathValue("id"); !strings.HasPrefix(id, given) {
		target = given // the name is easier to recognize in the history
	}
	if err := h.proposer.propose(ctx, in, "node-rm", target, nil); err != nil {
		h.log.Warn("failed to record history event", "verb", "node-rm", "by", in.caller, "error", err)
	}
	h.log.Info("node removed", "node", id, "by", in.caller)
	return h.list(ctx, in)
}

// shownJobID returns the ID under which a job's tasks are shown. Users never see a follower.
func shownJobID(s *fsm.State, id string) string {
	if job := s.Job(id); job != nil && job.IsFollower() {
		return job.Root()
	}
	return id
}

package api

import (
	"context"
	"net/http"
	"os"
	"slices"

	"github.com/bucketbrigade/brigade/fsm"
)

// health says that the process answers.
func (s *Server) health(context.Context, *call) (*reply, error) {
	return &reply{document: &Health{Status: "ok"}}, nil
}

// ready says whether the node can do what it is asked: not without a leader, and not before it has caught up with it.
func (s *Server) ready(ctx context.Context, _ *call) (*reply, error) {
	if s.cfg.Members.Leader() == "" || s.stateless() && !s.leaderAnswers(ctx) {
		return nil, ErrNoLeader
	}
	if err := s.current(ctx, readyPatience); err != nil {
		return nil, err
	}
	return &reply{document: &Health{Status: "ok"}}, nil
}

// Health is what /healthz and /readyz answer.
type Health struct {
	Status string `json:"status"`
}

// Self is what GET /v1/node answers.
type Self struct {
	ID   string `json:"id"`
	Host string `json:"host,omitempty"` // name of the machine that it runs on
	PID  int    `json:"pid,omitempty"`  // of its process there
	// Leave is set once the node has been asked to leave the cluster.
	Leave *LeaveProgress `json:"leave,omitempty"`
	Freshness
}

// LeaveOptions is the optional body of POST /v1/node/leave.
type LeaveOptions struct {
	// Force has the node leave even if it cannot hand over all of its segments.
	Force bool `json:"force,omitempty"`
	// Detach has the node respond at once. GET /v1/node then shows the progress.
	Detach bool `json:"detach,omitempty"`
}

// The phases of a leave, in order. A leave ends with LeaveDone or LeaveCancelled.
const (
	LeaveDraining    = "draining"     // the node gives back its tasks
	LeaveHandingOver = "handing-over" // it copies its segments to the nodes that stay
	LeaveRemoving    = "removing"     // it waits for the leader to remove it; this is never cancelled
	LeaveDone        = "done"
	LeaveCancelled   = "cancelled" // the node stays a member
)

// LeaveProgress describes a node's latest attempt to leave the cluster.
type LeaveProgress struct {
	Phase    string `json:"phase"`             // draining, handing-over, removing, done, cancelled
	Segments int    `json:"segments"`          // segments that have too few copies on other nodes
	Bytes    int64  `json:"bytes"`             // total size of those segments
	Sole     int    `json:"sole"`              // those of them with no confirmed copy on another node
	Problem  string `json:"problem,omitempty"` // why the hand-over is stalled or has failed
}

func (s *Server) listMachines(ctx context.Context, _ *call) (*reply, error) {
	d := &Machines{Leader: s.cfg.Members.Leader(), Nodes: s.cfg.Members.Machines(ctx)}
	if m, ok := s.cfg.Members.(interface{ KeptOut() []string }); ok {
		d.KeptOut = m.KeptOut()
	}
	if m, ok := s.cfg.Members.(interface{ Waiting() string }); ok {
		d.Waiting = m.Waiting()
	}
	if m, ok := s.cfg.Members.(interface{ VoterHealth() map[string]bool }); ok {
		d.setTolerance(m.VoterHealth())
	}
	d.StateUnavailable = s.lacksState(ctx)
	s.cfg.State.Read(func(state *fsm.State) {
		if !s.caughtUp() {
			state = &fsm.State{} // the tasks and settings of an old snapshot would mislead
		}
		for i := range d.Nodes {
			n := &d.Nodes[i]
			if limit := state.Limit(MaxTasks); limit > 0 {
				n.Slots = limit
			}
			n.Busy = 0
			for range state.LeasedBy(n.ID) {
				n.Busy++
			}
			if n.State == Alive && state.Draining(n.ID) {
				n.State = Draining
			}
			if n.State == Dead && n.SaidBye {
				n.State = Stopped
			}
		}
	})
	if !slices.ContainsFunc(d.Nodes, func(n Machine) bool { return n.Busy > 0 }) {
		for i := range d.Nodes {
			d.Nodes[i].BytesPerSecond = 0 // it is a mean of the last seconds, and would outlast the work
		}
	}
	if d.Nodes == nil {
		d.Nodes = []Machine{}
	}
	return &reply{document: d}, nil
}

// drain takes work from a node, or lets it have work again.
func (s *Server) drain(on bool) func(context.Context, *call) (*reply, error) {
	return func(ctx context.Context, in *call) (*reply, error) {
		id, err := s.machineID(ctx, in.PathValue("id"))
		if err != nil && in.done == nil {
			return nil, err
		}
		if err := s.propose(ctx, in, drainVerb(on), id, fsm.SetNode{Node: id, Draining: on}); err != nil {
			return nil, err
		}
		s.cfg.Logger.Info("node set", "node", id, "draining", on, "by", in.caller)
		return s.listMachines(ctx, in)
	}
}

func (s *Server) showNode(context.Context, *call) (*reply, error) {
	host, err := os.Hostname()
	if err != nil {
		host = "" // nobody can know its process then
	}
	return &reply{document: &Self{ID: s.cfg.Node, Host: host, PID: os.Getpid(), Leave: s.leaveProgress()}}, nil
}

func (s *Server) stopNode(ctx context.Context, in *call) (*reply, error) {
	if in.done != nil {
		return &reply{status: http.StatusAccepted, document: &Self{ID: s.cfg.Node}}, nil
	}
	s.cfg.Logger.Info("stop asked for", "by", in.caller)
	s.tell(ctx, in, "stop")
	s.cfg.Control.Stop()
	return &reply{status: http.StatusAccepted, document: &Self{ID: s.cfg.Node}}, nil
}

func (s *Server) showSettings(context.Context, *call) (*reply, error) {
	d := &SettingList{}
	s.cfg.State.Read(func(state *fsm.State) { d.Settings = listSettings(state.Settings()) })
	return &reply{document: d}, nil
}

func (s *Server) changeSettings(ctx context.Context, in *call) (*reply, error) {
	var change SettingChange
	if err := decode(in.body, &change); err != nil {
		return nil, err
	}
	err := checkSettings(change.Settings)
	if err == nil {
		s.cfg.State.Read(func(state *fsm.State) { err = checkEndpoints(state.Settings(), change.Settings) })
	}
	if err != nil {
		return nil, problemf(http.StatusBadRequest, CodeBadRequest, "bad request", "%s", err)
	}
	sealed, err := s.sealSettings(change.Settings)
	if err != nil {
		return nil, problemf(http.StatusBadRequest, CodeBadRequest, "bad request", "%s", err)
	}
	if err := s.propose(ctx, in, "set", settingsTarget(change.Settings), fsm.SetSettings{Settings: sealed}); err != nil {
		return nil, err
	}
	s.cfg.Logger.Info("settings changed", "settings", settingsTarget(change.Settings), "by", in.caller)
	return s.showSettings(ctx, in)
}

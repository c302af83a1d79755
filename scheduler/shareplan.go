package scheduler

import (
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

// sharePlan says when limits were last shared out. A small cluster plans for every answer and wakes every holder after every poll,
// which costs the cube of the number of nodes. A large one plans once per round of the dispatcher.
type sharePlan struct {
	valid bool // false once a node has reported a share that the plan does not know
	at    time.Duration
	index uint64 // of the state
}

// covers reports whether the plan knew all tasks of a node: the answer that brings a task must bring its shares too.
func (p sharePlan) covers(state *fsm.State, s *session) bool {
	for t := range state.LeasedBy(s.node) {
		if t.Epoch > p.index {
			return false
		}
	}
	return p.valid
}

// reviewShares plans the shares of a large cluster, and wakes the nodes that do not have theirs. The caller holds mu.
func (r *leadership) reviewShares() {
	if !r.large() {
		return
	}
	r.cfg.Machine.Read(func(state *fsm.State) { r.planShares(state, r.cfg.Clock.Monotonic()) })
	for _, c := range r.caps {
		for node, h := range c.holders {
			if h.inUse != h.target {
				r.tellNode(node)
			}
		}
	}
}

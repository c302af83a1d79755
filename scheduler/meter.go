package scheduler

import (
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

// workMeter records when each lease was granted, and the work that has been settled under it. It is
// guarded by leadership.mu.
type workMeter struct {
	cfg   *LeaderConfig
	usage map[fsm.TaskEpoch]*taskUsage
}

// taskUsage tracks the work done under one lease.
type taskUsage struct {
	grantedAt time.Duration // monotonic time of the grant
	settled   Work          // work that has been committed by advances
}

// usageOf returns the usage of a leased task, creating it if necessary.
func (m *workMeter) usageOf(t *fsm.Task) *taskUsage {
	te := protocol.TaskEpochOf(t)
	if m.usage[te] == nil {
		m.usage[te] = &taskUsage{grantedAt: m.cfg.Clock.Monotonic()}
	}
	return m.usage[te]
}

// isNew reports whether a task was granted less than reportDelay ago.
func (m *workMeter) isNew(t *fsm.Task) bool {
	return m.cfg.Clock.Monotonic()-m.usageOf(t).grantedAt < reportDelay
}

// advance adds the work in a committed advance to the usage of its lease.
func (m *workMeter) advance(c *fsm.AdvanceTask) {
	if u := m.usage[fsm.TaskEpoch{Task: c.Task, Epoch: c.Epoch}]; u != nil {
		u.settled = u.settled.plus(workDone(&c.Counts))
	}
}

// update starts tracking new leases, and drops those that have ended.
func (m *workMeter) update(state *fsm.State) {
	for t := range state.Leased() {
		m.usageOf(t)
	}
	deleteKeys(m.usage, func(te fsm.TaskEpoch) bool { return leasedTask(state, te) == nil })
}

// workDone converts counts to an amount of work.
func workDone(c *fsm.Counts) Work { return Work{max(0, c.Found()), max(0, c.BytesFound)} }

// estimateLeft estimates the remaining work of a task from the scan's totals and the job's mean
// object size.
func estimateLeft(state *fsm.State, t *fsm.Task) (w Work) {
	switch t.Kind {
	case fsm.ListTask:
		w.Objects = t.EndLine - t.Line
		if c := &state.Job(t.Job).Counts; c.Listed > 0 {
			w.Bytes = int64(float64(c.BytesListed) / float64(c.Listed) * float64(w.Objects))
		}
	case fsm.RangeTask:
		cut := state.Cut(t.Job, t.Cut)
		if cut == nil || cut.Tasks == 0 {
			return Work{1, 0} // a retried range has no totals
		}
		n := int64(cut.Tasks)
		w.Objects = max(1, (cut.Objects-cut.SettledObjects)/n-t.Objects)
		w.Bytes = max(0, (cut.Bytes-cut.SettledBytes)/n-t.Bytes)
	}
	return w
}

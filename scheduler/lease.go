package scheduler

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/limitshare"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

const (
	// defaultTaskStall is how long a task may go without progress before it is revoked.
	defaultTaskStall = 5 * time.Minute
	// lostGrace is the delay between a worker's report that a task has been fenced and the task's
	// next grant, so that requests already in flight can complete. It equals the difference between
	// the leader's and the worker's lease timeouts.
	lostGrace = protocol.LeaseTTL - protocol.WorkerTTL
)

// leaseKeeper opens and closes sessions. It revokes tasks whose lease has expired, that have
// stalled, or whose node has been excluded from the job.
type leaseKeeper struct {
	cfg      *LeaderConfig
	mu       *sync.Mutex
	batch    *batcher
	sessions sessionTable
	limits   *limitshare.Allocator
}

// restore rebuilds the leases from the state. Every holder gets a full TTL, because a new leader
// does not know how much of the previous one is left.
func (lk *leaseKeeper) restore() {
	deadline := lk.cfg.Clock.Monotonic() + lk.cfg.leaseTTL()
	lk.cfg.Machine.Read(func(state *fsm.State) {
		for t := range state.Leased() {
			s := lk.sessions[t.Node]
			if s == nil {
				s = newSession(t.Node, "", deadline)
				s.unheard = true
				lk.sessions[t.Node] = s
			}
			s.delivered[protocol.TaskEpochOf(t)] = 0
		}
	})
}

// sessionOf returns the session of the calling process, creating it if necessary. If the node has
// restarted, the new process is not running any of the old one's tasks. sessionOf then marks all
// tasks leased to the node as delivered, so that the first poll shows that they are missing.
func (lk *leaseKeeper) sessionOf(req *protocol.SyncRequest, now time.Duration) (*session, error) {
	s := lk.sessions[req.Node]
	switch {
	case s == nil:
	case s.instance == req.Instance:
		return s, nil
	case s.instance == "":
		s.instance = req.Instance
		return s, nil
	case s.previous == req.Instance:
		return nil, protocol.ErrSuperseded
	case req.Started != 0 && req.Started < s.started:
		// This is a delayed call from a dead process. If it is actually a new process whose clock
		// was set back, it is admitted once the lease expires.
		return nil, fmt.Errorf("%w for this process: a newer process is running with the same node ID", protocol.ErrNotLeader)
	}
	fresh := newSession(req.Node, req.Instance, now+lk.cfg.leaseTTL())
	if s != nil {
		fresh.previous = s.instance
		s.wake()
	}
	lk.cfg.Machine.Read(func(state *fsm.State) {
		for t := range state.LeasedBy(req.Node) {
			fresh.delivered[protocol.TaskEpochOf(t)] = 0
		}
	})
	lk.sessions[req.Node] = fresh
	return fresh, nil
}

// deregister closes the session of a process that has shut down cleanly, and returns the leases
// that its node still holds. A task that is being granted concurrently is not included. The method
// expire releases it later, because its node has no session.
func (lk *leaseKeeper) deregister(s *session) (held []fsm.TaskEpoch) {
	delete(lk.sessions, s.node)
	s.wake()
	lk.cfg.Machine.Read(func(state *fsm.State) {
		for t := range state.LeasedBy(s.node) {
			held = append(held, protocol.TaskEpochOf(t))
		}
	})
	return held
}

// verifyQuorum confirms that this node was still the leader after the call arrived. A response may
// renew a lease only if it was.
func (lk *leaseKeeper) verifyQuorum(ctx context.Context, results []protocol.CommandResult) error {
	if slices.ContainsFunc(results, func(c protocol.CommandResult) bool { return c.Index > 0 }) {
		return nil // a successful commit already proves a quorum
	}
	if err := lk.cfg.Log.Verify(ctx); err != nil {
		return fmt.Errorf("%w: %w", protocol.ErrNotLeader, err)
	}
	return nil
}

// expire closes the sessions whose lease has expired, and returns all leased tasks whose node has
// no session.
func (lk *leaseKeeper) expire() (orphans []fsm.TaskEpoch) {
	lk.mu.Lock()
	defer lk.mu.Unlock()
	now := lk.cfg.Clock.Monotonic()
	for node, s := range lk.sessions {
		if now >= s.deadline {
			log := lk.cfg.Logger.Warn
			if s.temporary {
				log = lk.cfg.Logger.Info
			}
			log("node stopped reporting, reassigning its tasks", "node", node)
			delete(lk.sessions, node)
			s.wake()
			lk.limits.WakeHolders()
		}
	}
	lk.cfg.Machine.Read(func(state *fsm.State) {
		for node := range state.LeaseCounts() {
			if lk.sessions[node] != nil {
				continue
			}
			for t := range state.LeasedBy(node) {
				orphans = append(orphans, protocol.TaskEpochOf(t))
			}
		}
	})
	return orphans
}

// stalledTasks returns the tasks that have gone too long without progress.
func (lk *leaseKeeper) stalledTasks() (tasks []fsm.TaskEpoch) {
	lk.mu.Lock()
	defer lk.mu.Unlock()
	now := lk.cfg.Clock.Monotonic()
	lk.cfg.Machine.Read(func(state *fsm.State) {
		limit := durationSetting(state, fsm.SettingTaskStall, lk.cfg.TaskStall)
		for _, s := range lk.sessions {
			for te, m := range s.activity {
				if now-m.movedAt < limit || !s.holds(state.Task(te.Task), te.Epoch) {
					continue
				}
				t := state.Task(te.Task)
				if s.hasOutage(t.Job) { // The task would be just as stuck on another node.
					m.movedAt = now
					continue
				}
				if lk.hasActiveHelpers(state, t, now, limit) {
					continue
				}
				lk.cfg.Logger.Warn("task is making no progress, reassigning it", "job", t.Job, "task", t.ID, "node", s.node, "since", now-m.movedAt)
				tasks = append(tasks, te)
			}
		}
	})
	return tasks
}

// hasActiveHelpers reports whether a task is waiting for parts tasks that are making progress on
// its uploads. The caller must hold mu.
func (lk *leaseKeeper) hasActiveHelpers(state *fsm.State, t *fsm.Task, now, limit time.Duration) bool {
	for _, u := range t.Uploads {
		for _, sh := range u.Shares {
			part := state.Task(sh.Task)
			if part == nil || !part.Leased() || lk.sessions[part.Node] == nil {
				continue
			}
			m := lk.sessions[part.Node].activity[protocol.TaskEpochOf(part)]
			if m == nil || now-m.movedAt < limit {
				return true
			}
		}
	}
	return false
}

// excludedTasks returns the tasks held by nodes that an edit has excluded from their job.
func (lk *leaseKeeper) excludedTasks() (tasks []fsm.TaskEpoch) {
	lk.mu.Lock()
	defer lk.mu.Unlock()
	lk.cfg.Machine.Read(func(state *fsm.State) {
		for _, job := range state.Active() {
			if ruleOf(job).IsZero() {
				continue
			}
			for t := range state.LeasedOf(job.ID) {
				if s := lk.sessions[t.Node]; s != nil && s.excluded(job) {
					tasks = append(tasks, protocol.TaskEpochOf(t))
				}
			}
		}
	})
	return tasks
}

// release returns tasks to the pending state. Leases that have already ended are ignored.
func (lk *leaseKeeper) release(ctx context.Context, tasks []fsm.TaskEpoch) error {
	for chunk := range slices.Chunk(tasks, 500) {
		assignees := lk.assignees(chunk)
		if o := lk.batch.propose(ctx, fsm.ReleaseTasks{Tasks: chunk})[0]; o.err != nil {
			return fmt.Errorf("release tasks (batch size %d): %w", len(chunk), o.err)
		}
		for te, h := range assignees {
			lk.cfg.Logger.Info("task revoked from its node", "job", h.job, "task", te.Task, "node", h.node)
		}
	}
	return nil
}

// leasedTask returns the task of a lease, or nil if the lease has ended.
func leasedTask(state *fsm.State, te fsm.TaskEpoch) *fsm.Task {
	if t := state.Task(te.Task); t != nil && t.Leased() && t.Epoch == te.Epoch {
		return t
	}
	return nil
}

// assignee identifies a task's job and the node that holds it.
type assignee struct{ job, node string }

// assignees returns the job and node of each lease. It must be called before the leases end, while
// they are still in the state.
func (lk *leaseKeeper) assignees(tasks []fsm.TaskEpoch) map[fsm.TaskEpoch]assignee {
	of := map[fsm.TaskEpoch]assignee{}
	lk.cfg.Machine.Read(func(state *fsm.State) {
		for _, te := range tasks {
			if t := leasedTask(state, te); t != nil {
				of[te] = assignee{t.Job, t.Node}
			}
		}
	})
	return of
}

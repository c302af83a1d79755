package scheduler

import (
	"bytes"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

// This file decides whether a task makes progress, and when one that has lost its lease can no longer
// write. See "Stalled tasks" in DESIGN.md.

// holds reports whether t, which may be nil, is leased to the session's node with the given epoch.
func (s *session) holds(t *fsm.Task, epoch uint64) bool {
	return t != nil && t.Node == s.node && t.Epoch == epoch
}

// taskActivity records when a running task was first reported, and when it last made progress.
type taskActivity struct {
	firstSeen, movedAt time.Duration
	lostAt             time.Duration // when the worker reported losing the lease; 0 if it has not
	last               protocol.RunningTask
}

// firstSeen returns when a running task was first reported, or now if it has not been reported.
func (s *session) firstSeen(te fsm.TaskEpoch, now time.Duration) time.Duration {
	if m := s.activity[te]; m != nil {
		return m.firstSeen
	}
	return now
}

// trackActivity detects which tasks have made progress by comparing a poll with the previous one.
func (s *session) trackActivity(running []protocol.RunningTask, now time.Duration) {
	reported := make(map[fsm.TaskEpoch]bool, len(running))
	for i := range running {
		h := &running[i]
		te := fsm.TaskEpoch{Task: h.Task, Epoch: h.Epoch}
		reported[te] = true
		m := s.activity[te]
		if m == nil {
			m = &taskActivity{firstSeen: now, movedAt: now, last: *h}
			s.activity[te] = m
		}
		if hasMoved(&m.last, h) {
			m.movedAt = now
		}
		if h.Lost && m.lostAt == 0 {
			m.lostAt = now
		}
		m.last = *h
	}
	deleteKeys(s.activity, func(te fsm.TaskEpoch) bool { return !reported[te] })
}

// hasMoved reports whether a task has done anything between two reports.
func hasMoved(before, now *protocol.RunningTask) bool {
	worked := now.Moved != before.Moved || now.Progress != before.Progress
	advanced := now.Line != before.Line || !bytes.Equal(now.From, before.From)
	return worked || advanced
}

// isFenced reports whether a task that its worker is still running can no longer write anything,
// because the worker reported losing its lease at least lostGrace ago.
func (s *session) isFenced(te fsm.TaskEpoch, now time.Duration) bool {
	m := s.activity[te]
	return m != nil && m.lostAt != 0 && now-m.lostAt >= lostGrace
}

// lingering returns the tasks that a process is still running although it no longer holds their
// lease. Such a task is not reassigned until the process has stopped it, the task is fenced, or the
// node's lease has expired.
func (tab sessionTable) lingering(state *fsm.State, now time.Duration) map[uint64]bool {
	out := map[uint64]bool{}
	for _, s := range tab {
		for id, h := range s.running {
			t := state.Task(id)
			if t != nil && !s.holds(t, h.Epoch) && !s.isFenced(fsm.TaskEpoch{Task: id, Epoch: h.Epoch}, now) {
				out[id] = true
			}
		}
	}
	return out
}

// lateWriter returns a node that is still running a task that is no longer in the state, such as a
// task of a job that was removed or restarted from scratch. No job may start its first pass while
// such a node exists. The new job might use the same destination, even under a different job ID,
// and the old task could then overwrite its objects.
func (tab sessionTable) lateWriter(state *fsm.State, now time.Duration) (node string, found bool) {
	for _, s := range tab {
		for id, h := range s.running {
			if state.Task(id) == nil && !s.isFenced(fsm.TaskEpoch{Task: id, Epoch: h.Epoch}, now) {
				return s.node, true
			}
		}
		for te := range s.delivered { // A delivered task may have started without being reported yet.
			if state.Task(te.Task) == nil && !s.isFenced(te, now) {
				return s.node, true
			}
		}
	}
	return "", false
}

// stuckJobs returns the jobs of which more tasks would only wait too: those with an outage, and those with
// a task that is stuck in the kernel. Each such task keeps threads and buffers until its call returns.
func (s *session) stuckJobs(now time.Duration) (jobs []string) {
	for _, o := range s.outages {
		for _, side := range o.Sides {
			jobs = append(jobs, side.Job)
		}
	}
	for te, m := range s.activity {
		if m.last.Job != "" && s.isFenced(te, now) {
			jobs = append(jobs, m.last.Job)
		}
	}
	return jobs
}

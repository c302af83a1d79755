package scheduler

import (
	"context"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

// A pause revokes a job's tasks, which loses the results that they have not committed. They are therefore
// interrupted first: each gives its objects in flight a moment, commits, and is released.

const (
	// MaxWindDown is how long a pause waits for that. A slow store needs seconds to confirm thousands of writes.
	MaxWindDown = 12 * time.Second
	// blockedWindDown is how long it waits for a task that was already stalled, or whose store is down.
	blockedWindDown = 3 * time.Second
)

// interrupter asks tasks to stop at once. It is guarded by leadership.mu.
type interrupter struct {
	sessions sessionTable
	yielding yieldRequests
	asked    map[fsm.TaskEpoch]workState // the state of each task when it was asked
	pausing  map[string]int              // the number of pauses that wait for a job, by the ID of each of its task owners
}

// interrupt asks the holder of t to stop it.
func (in *interrupter) interrupt(t *fsm.Task) {
	te := protocol.TaskEpochOf(t)
	if in.wasAsked(te) {
		return
	}
	in.asked[te], in.yielding[te] = stateBlocked, t.Node
	if s := in.sessions[t.Node]; s != nil {
		in.asked[te] = s.workState(t.Job)
		delete(s.yieldSent, te) // An earlier request let it finish its objects.
		s.wake()
	}
}

func (in *interrupter) wasAsked(te fsm.TaskEpoch) bool {
	_, asked := in.asked[te]
	return asked
}

// among returns the IDs of those yielding tasks of a node that are to be interrupted.
func (in *interrupter) among(yields []fsm.TaskEpoch) []uint64 {
	return taskIDs(slices.DeleteFunc(slices.Clone(yields), func(te fsm.TaskEpoch) bool { return !in.wasAsked(te) }))
}

// isPausing reports whether a job is about to be paused, and must neither get tasks nor end its pass.
func (in *interrupter) isPausing(job *fsm.Job) bool {
	return in.pausing[job.ID] > 0 || in.pausing[job.Parent] > 0
}

// WindDown lets the tasks of a running job commit their progress before the job is paused. It returns when they
// have stopped, or after MaxWindDown. The job gets no tasks until the caller calls resume.
func (l *Leader) WindDown(ctx context.Context, id string) (resume func()) {
	r := l.established()
	if r == nil {
		return func() {}
	}
	resume = r.holdTasks(id)
	ctx, cancel := context.WithTimeout(ctx, MaxWindDown)
	defer cancel()
	blockedTimeout, awaitsBlocked := time.After(blockedWindDown), true
	for {
		changed := l.cfg.Machine.Changed()
		working, blocked := r.interruptTasks(id)
		if !working && (!blocked || !awaitsBlocked) {
			return resume
		}
		select {
		case <-changed:
		case <-blockedTimeout:
			awaitsBlocked = false
		case <-ctx.Done():
			return resume
		}
	}
}

// holdTasks keeps a job, its children and its followers from getting tasks until resume is called.
func (r *leadership) holdTasks(id string) (resume func()) {
	ids := []string{id}
	r.cfg.Machine.Read(func(state *fsm.State) {
		if job := state.Job(id); job != nil {
			for _, follower := range state.Followers(job) {
				ids = append(ids, follower.ID)
			}
		}
	})
	add := func(n int) {
		r.mu.Lock()
		defer r.mu.Unlock()
		pausing := r.interrupter.pausing
		for _, id := range ids {
			pausing[id] += n
		}
		deleteKeys(pausing, func(id string) bool { return pausing[id] == 0 })
	}
	add(1)
	return func() {
		add(-1)
		r.wake.send()
	}
}

// interruptTasks interrupts the leased tasks of a job, and reports whether it has any of either kind.
func (r *leadership) interruptTasks(id string) (working, blocked bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.cfg.Machine.Read(func(state *fsm.State) {
		job := state.Job(id)
		if job == nil {
			return
		}
		for t := range familyTasks(state, job, state.LeasedOf) {
			r.interrupter.interrupt(t)
			if r.interrupter.asked[protocol.TaskEpochOf(t)] == stateBlocked || r.isSilent(t.Node) {
				blocked = true
			} else {
				working = true
			}
		}
	})
	return working, blocked
}

// isSilent reports whether a node has stopped polling, as it does when it dies. The caller must hold mu.
func (r *leadership) isSilent(node string) bool {
	s := r.sessions[node]
	return s == nil || s.unheard || r.cfg.Clock.Monotonic()-s.polledAt > protocol.MaxWait+time.Second/2
}

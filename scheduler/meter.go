package scheduler

import (
	"bytes"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

// Parameters of fair sharing. Costs are expressed as an equivalent number of bytes transferred.
const (
	objectCost    = 256 << 10       // cost of the one or two requests that any object needs
	listedCost    = 1 << 10         // cost of listing an object, at 1,000 objects per request
	listingCost   = 4 << 20         // assumed cost of a scan, whose length is unknown
	inactiveAfter = 5 * time.Second // a job without work for this long counts as inactive
	biasTasks     = 2               // scheduling head start, in tasks, for a job with no task on a node
	lagTasks      = 4               // an underserved job may catch up by one task per slot, plus this many
)

// fairShare measures the work that tasks do, and charges it to their jobs.
type fairShare struct {
	cfg      *LeaderConfig
	mu       *sync.Mutex
	sessions sessionTable

	usage    map[fsm.TaskEpoch]*taskUsage // by lease
	accounts memos[string, account]       // by job ID, for running jobs
}

func (w Work) cost() int64 { return w.Bytes + objectCost*w.Objects }

// taskUsage tracks the work done under one lease.
type taskUsage struct {
	job, node string
	kind      fsm.TaskKind
	grantedAt time.Duration // monotonic time of the grant
	expected  Work          // estimate of the work that remained at the grant
	settled   Work          // work that has been committed by advances
	cost      int64         // cost of the settled work
	charged   int64         // cost charged to the job so far
	// pending counts the advances that are being committed. While it is nonzero, this entry is kept
	// even if the task has ended, so that the job is still charged for them.
	pending int
}

// costLeft returns the expected cost of the lease that has not been charged yet.
func (s *taskUsage) costLeft() int64 { return max(0, s.expectedCost()-s.charged) }

func (s *taskUsage) expectedCost() int64 {
	if s.kind == fsm.ScanTask || s.kind == fsm.RelistTask || s.kind == fsm.FinishTask {
		return listingCost
	}
	return s.expected.cost()
}

// account tracks how much work has been done for a running job under this leader. Only the
// differences between accounts are meaningful.
type account struct {
	priority    int
	served      int64
	maxTaskCost int64         // cost of the job's largest task so far
	active      bool          // whether the job had work within the last inactiveAfter
	wantedAt    time.Duration // monotonic time at which the job last had work
}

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

// workDone converts counts to an amount of work and its cost. Objects that were skipped or filtered
// cost only as much as listing them.
func workDone(c *fsm.Counts) (w Work, cost int64) {
	idle := c.Skipped + c.Filtered
	w = Work{max(0, c.Found()), max(0, c.BytesFound)}
	return w, max(0, c.BytesMoved) + objectCost*max(0, c.Found()-idle) + listedCost*max(0, idle+c.Listed)
}

// usageOf returns the usage of a leased task, creating it if necessary.
func (fs *fairShare) usageOf(state *fsm.State, t *fsm.Task) *taskUsage {
	te := protocol.TaskEpochOf(t)
	s := fs.usage[te]
	if s == nil {
		s = &taskUsage{job: t.Job, node: t.Node, kind: t.Kind, grantedAt: fs.cfg.Clock.Monotonic(), expected: estimateLeft(state, t)}
		fs.usage[te] = s
		if a := fs.accounts[t.Job]; a != nil {
			a.maxTaskCost = max(a.maxTaskCost, s.expectedCost())
		}
	}
	return s
}

// beginCommit returns the usage for each AdvanceTask in cmds, keyed by the command's index. It must
// be called before the commit, because the tasks may no longer be in the state afterwards.
func (fs *fairShare) beginCommit(cmds []fsm.Command) map[int]*taskUsage {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	of := map[int]*taskUsage{}
	fs.cfg.Machine.Read(func(state *fsm.State) {
		for i, cmd := range cmds {
			if c, ok := cmd.(fsm.AdvanceTask); ok {
				if t := leasedTask(state, fsm.TaskEpoch{Task: c.Task, Epoch: c.Epoch}); t != nil {
					of[i] = fs.usageOf(state, t)
					of[i].pending++
				}
			}
		}
	})
	return of
}

// endCommit releases the usages that beginCommit returned.
func (fs *fairShare) endCommit(of map[int]*taskUsage) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	for _, s := range of {
		s.pending--
	}
}

// chargeAdvance charges a job for the work in an AdvanceTask.
func (fs *fairShare) chargeAdvance(s *taskUsage, cmd fsm.Command) {
	c, ok := cmd.(fsm.AdvanceTask)
	if s == nil || !ok {
		return
	}
	fs.mu.Lock()
	defer fs.mu.Unlock()
	w, cost := workDone(&c.Counts)
	s.settled = s.settled.plus(w)
	s.cost += cost
	fs.charge(s, s.cost)
	if c.Done {
		delete(fs.usage, fsm.TaskEpoch{Task: c.Task, Epoch: c.Epoch})
	}
}

// charge raises the total that the job has been charged for a lease to the given cost. It never
// lowers the total.
func (fs *fairShare) charge(s *taskUsage, cost int64) {
	more := cost - s.charged
	if more <= 0 {
		return
	}
	s.charged = cost
	if a := fs.accounts[s.job]; a != nil {
		a.served += more
	}
}

// update brings the accounts of all running jobs up to date. It starts tracking new leases, drops
// those that have ended, and charges the progress reported in the latest polls. The caller must
// hold mu.
func (fs *fairShare) update(state *fsm.State, running []*fsm.Job) {
	for _, job := range running {
		fs.accounts.getOrCreate(job.ID).priority = job.Priority
	}
	for t := range state.Leased() {
		fs.usageOf(state, t)
	}
	deleteKeys(fs.usage, func(te fsm.TaskEpoch) bool { return leasedTask(state, te) == nil && fs.usage[te].pending == 0 })
	for _, sess := range fs.sessions {
		for id, h := range sess.running {
			if s := fs.usage[fsm.TaskEpoch{Task: id, Epoch: h.Epoch}]; s != nil {
				live := int64(0)
				// Count the reported progress only if the task has not advanced since the report,
				// because an advance already includes it.
				if t := state.Task(id); t != nil && bytes.Equal(t.From, h.From) && t.Line == h.Line {
					_, live = workDone(&h.Progress)
				}
				// Moved also reflects objects that are still in flight. It counts each byte twice,
				// once read and once written.
				fs.charge(s, max(s.cost+live, h.Moved/2))
			}
		}
	}
}

// balance sets the load of each job in the plan's input, which determines the order in which jobs
// get slots. A job earns no credit while it has no work. When it becomes active, it starts with the
// same balance as the least-served job. A job that could not get its fair share of slots, for
// example because a node cannot run it, earns only limited credit.
func (fs *fairShare) balance(b *planInput) {
	now := fs.cfg.Clock.Monotonic()
	minServed, maxLoad, largest := map[int]int64{}, map[int]int64{}, map[int]int64{}
	inHand := map[string]int64{}
	for _, s := range fs.usage {
		inHand[s.job] += s.costLeft()
	}
	for i := range b.jobs {
		a := fs.accounts[b.jobs[i].id]
		if floor, ok := minServed[a.priority]; a.active && (!ok || a.served < floor) {
			minServed[a.priority] = a.served
		}
	}
	for i := range b.jobs {
		j := &b.jobs[i]
		a := fs.accounts[j.id]
		wants := j.leased+len(j.scans)+len(j.copies) > 0
		if wants && !a.active {
			a.served = max(a.served, minServed[a.priority])
		}
		if wants {
			a.wantedAt = now
		}
		// Keep the job active during short gaps between its tasks.
		a.active = a.wantedAt != 0 && now-a.wantedAt < inactiveAfter
		for _, cost := range j.costs {
			a.maxTaskCost = max(a.maxTaskCost, cost)
		}
		j.load = a.served + inHand[j.id]
		if a.active {
			maxLoad[a.priority] = max(maxLoad[a.priority], j.load)
			largest[a.priority] = max(largest[a.priority], a.maxTaskCost)
		}
	}
	for i := range b.jobs {
		j := &b.jobs[i]
		a := fs.accounts[j.id]
		j.bias = biasTasks * largest[a.priority]
		// Nodes may hold more tasks than they have slots. Allow for the excess, which is about to
		// be given back, so that no job is charged for it.
		lag := int64(max(b.slots, len(fs.usage))+lagTasks) * largest[a.priority]
		if behind := maxLoad[a.priority] - lag - j.load; a.active && behind > 0 {
			a.served += behind
			j.load += behind
		}
	}
}

// reestimate recomputes the expected work of a task after it has been split.
func (fs *fairShare) reestimate(te fsm.TaskEpoch) {
	s := fs.usage[te]
	if s == nil {
		return
	}
	fs.cfg.Machine.Read(func(state *fsm.State) {
		if t := state.Task(te.Task); t != nil && t.Epoch == te.Epoch {
			s.expected = s.settled.plus(estimateLeft(state, t))
		}
	})
}

package scheduler

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/limitshare"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

// Limits on pending copy tasks. maxPending is divided among all running jobs, which bounds the size
// of the state, but each job may have at least minPending.
const maxPending, minPending = 20_000, 50

// yieldRequests maps each lease that has been asked to give up its slot to the node that holds it.
// It is guarded by leadership.mu.
type yieldRequests map[fsm.TaskEpoch]string

// assigner fills free task slots. It collects the input for a plan from the other components. If
// the plan leaves slots idle, it asks running tasks to split.
type assigner struct {
	cfg       *LeaderConfig
	mu        *sync.Mutex
	sessions  sessionTable
	yielding  yieldRequests
	policy    *passPolicy
	preflight *preflightTracker
	limits    *limitshare.Allocator
	meter     *workMeter
	blame     *blamer
	failures  *failurePolicy
	splitter  *splitter
	preemptor *preemptor
	balancer  *balancer
	turns     *turnKeeper

	interrupter *interrupter

	throttled map[string]bool // jobs whose scans are paused until fewer copy tasks are outstanding
}

// roundDelay returns the delay between dispatcher rounds for the current number of nodes and jobs.
func (as *assigner) roundDelay() time.Duration {
	jobs := 0
	as.cfg.Machine.Read(func(state *fsm.State) { jobs = state.CountActive() })
	as.mu.Lock()
	defer as.mu.Unlock()
	return roundDelay(len(as.sessions), jobs)
}

// plan computes a plan and returns its grants. It also records which scans should yield and which
// tasks should split.
func (as *assigner) plan() []fsm.Grant {
	as.mu.Lock()
	defer as.mu.Unlock()
	b := as.planInput()
	grants, yields := b.plan()
	for _, y := range yields {
		as.yielding[y.lease] = y.node.id
		as.sessions.Wake(y.node.id)
	}
	as.splitter.requestSplits(b)
	as.balancer.balance(b)
	as.cfg.Machine.Read(func(state *fsm.State) {
		as.preemptor.preempt(state, b)
		as.turns.rotate(state, b)
	})
	if as.sessions.IsLarge() { // A small cluster plans its limit shares for every response instead.
		as.cfg.Machine.Read(func(state *fsm.State) { as.limits.Plan(state, as.cfg.Clock.Monotonic()) })
		as.limits.WakeOutdated()
	}
	return grants
}

// planInput collects the input for a plan. The caller must hold mu.
func (as *assigner) planInput() *planInput {
	b := &planInput{}
	// A task stops lingering at the moment when its node counts as stuck, so both need the same time.
	now := as.cfg.Clock.Monotonic()
	as.cfg.Machine.Read(func(state *fsm.State) {
		running, families := runningJobs(state), memos[string, family]{}
		for _, job := range running {
			as.throttle(job.ID, state.TaskCounts(job.ID), len(running))
			f := families.getOrCreate(familyID(job))
			f.id, f.number = familyID(job), len(b.jobs)
			b.jobs = append(b.jobs, jobView{id: job.ID, family: f, priority: job.Priority, throttled: as.throttled[job.ID]})
		}
		as.turns.queue(state, families, now)
		b.nodes = make([]nodeView, len(as.sessions))
		for i, node := range slices.Sorted(maps.Keys(as.sessions)) {
			as.fillNode(b, state, &b.nodes[i], as.sessions[node], now)
		}
		as.preemptor.markEvicted(b)
		as.meter.update(state)
		lingering := as.sessions.lingering(state, now)
		for i, job := range running {
			as.fillJob(b, state, &b.jobs[i], job, lingering)
		}
		as.forgetTasks(state)
	})
	return b
}

// runningJobs returns the jobs that are running a pass, ordered by ID. It omits parents, which have
// no tasks.
func runningJobs(state *fsm.State) []*fsm.Job {
	return slices.DeleteFunc(state.Active(), func(job *fsm.Job) bool { return job.State != fsm.Running || job.IsParent() })
}

// fillNode builds the planner's view of a node, and adds the node's slots and tasks to b.
func (as *assigner) fillNode(b *planInput, state *fsm.State, n *nodeView, s *session, now time.Duration) {
	*n = nodeView{id: s.node, ready: as.preflight.readyJobs(state, s), polling: s.waiting}
	n.holdings = make([]holding, 0, min(len(s.running), len(b.jobs)))
	n.turns.max = turnsFor(s.memory)
	n.silent = !s.waiting && now-s.polledAt > protocol.MaxWait+time.Second
	slots := slotsOf(state, s)
	if copies := as.copySlots(state, s, slots); copies > 0 && !s.leaving {
		n.slots, n.copySlots = slots, copies
		b.slots += slots
	}
	for t := range state.LeasedBy(s.node) {
		j := b.job(t.Job)
		if j == nil {
			continue
		}
		te := protocol.TaskEpochOf(t)
		n.add(j, t.Kind == fsm.ScanTask, s.workState(t.Job))
		if s.workState(t.Job) != stateBlocked {
			n.turns.count(j.family, as.turns.stateOf(te, now))
		}
		if t.Kind == fsm.ScanTask {
			b.scans = append(b.scans, scanView{lease: te, job: j, node: n, yielding: as.yielding[te] != ""})
		}
	}
	if stuck := s.stuckJobs(now); len(stuck) > 0 {
		n.ready = maps.Clone(n.ready) // The map belongs to the session.
		for _, job := range stuck {
			delete(n.ready, job)
		}
	}
	n.allReady = !slices.ContainsFunc(b.jobs, func(j jobView) bool { return !n.ready[j.id] })
}

// copySlots returns how many of a node's slots copy tasks may use. That is none while the node is
// draining, and half on the leader's own node if other nodes accept work. Scans mostly wait for
// I/O, so they may use the other half.
func (as *assigner) copySlots(state *fsm.State, s *session, slots int) int {
	switch {
	case slots <= 0 || state.Draining(s.node):
		return 0
	case s.node == as.cfg.Node && as.othersTakeWork(state):
		return max(1, slots/2)
	}
	return slots
}

// othersTakeWork reports whether any node other than the leader accepts work.
func (as *assigner) othersTakeWork(state *fsm.State) bool {
	for _, s := range as.sessions {
		if s.node != as.cfg.Node && !s.leaving && slotsOf(state, s) > 0 && !state.Draining(s.node) {
			return true
		}
	}
	return false
}

// slotsOf returns the number of tasks that a node may hold. It returns 0 if the node has asked for
// none.
func slotsOf(state *fsm.State, s *session) int {
	own := min(s.want, s.slots)
	if own <= 0 {
		return 0
	}
	return effectiveSlots(state, own)
}

// effectiveSlots returns the node's own number of slots, unless a cluster setting overrides it.
func effectiveSlots(state *fsm.State, own int) int {
	if limit := state.Limit(fsm.SettingMaxTasks); limit > 0 {
		return min(limit, protocol.MaxSlots)
	}
	return own
}

// fillJob completes the planner's view of a job. It lists one more grantable task than the nodes can
// take, so that the planner can tell whether any task is left over.
func (as *assigner) fillJob(b *planInput, state *fsm.State, j *jobView, job *fsm.Job, lingering map[uint64]bool) {
	j.avoid, j.work, j.takers = map[uint64]map[string]bool{}, map[uint64]float64{}, map[uint64]string{}
	j.spread = as.balancer.measure(b, state, j, job)
	now, suspects := as.cfg.Clock.Now().UnixNano(), as.blame.nodesToAvoid(b, j, job)
	sampled := as.nodesLimitedToListedKeys(b, job)
	add := func(queue *[]uint64, t *fsm.Task) {
		// A time beyond the maximum backoff was set by a leader whose clock was wrong, so ignore it.
		rests := t.NotBefore > now && t.NotBefore-now <= int64(maxBackoff)
		if rests || lingering[t.ID] || state.MustWait(t) {
			return
		}
		*queue, j.work[t.ID] = append(*queue, t.ID), workOf(state, t)
		if taker := as.balancer.taker(t); taker != "" {
			j.takers[t.ID] = taker
		}
		switch {
		case sampled != nil && isFreshPiece(t):
			j.avoid[t.ID] = maps.Clone(sampled)
			deleteKeys(j.avoid[t.ID], func(node string) bool { return as.preflight.places.confirmsScans(job, node) })
		case sampled != nil && !hasListedKeys(t):
			j.avoid[t.ID] = sampled
		case suspects != nil && (t.Retry || t.Attempt > 0 || t.Changes != nil):
			j.avoid[t.ID] = suspects
		}
	}
	if as.interrupter.isPausing(job) {
		return
	}
	if as.policy.isStopping(job) {
		for _, t := range as.policy.admittedParts(state, job) {
			add(&j.copies, t)
		}
		return
	}
	free := 0
	if counts := state.TaskCounts(job.ID); counts.Pending+counts.PendingScans > 0 {
		free = b.freeSlots(j, true) + b.freeSlots(j, false)
	}
	for t := range state.PendingScans(job.ID) {
		if len(j.scans) > free {
			break
		}
		add(&j.scans, t)
	}
	for t := range state.Pending(job.ID) {
		// Do not count tasks that some nodes must avoid, so that the list also has enough tasks for
		// those nodes.
		if len(j.copies)-len(j.avoid) > free {
			break
		}
		add(&j.copies, t)
	}
}

// nodesLimitedToListedKeys returns the nodes that were admitted to a job by a sample of their files, or nil.
// They may take any task only if the job deletes nothing, and the node that reported its directories cannot.
func (as *assigner) nodesLimitedToListedKeys(b *planInput, job *fsm.Job) map[string]bool {
	sampled := as.preflight.places.sampledNodes(job)
	if sampled == nil || deletesByListing(job) {
		return sampled
	}
	owner := as.preflight.places.placesOf(job).Node
	i := slices.IndexFunc(b.nodes, func(n nodeView) bool { return n.id == owner })
	if i < 0 || b.nodes[i].slots == 0 || !b.nodes[i].ready[job.ID] {
		return nil
	}
	return sampled
}

// isFreshPiece reports whether a task is a later part of a scan, and has not failed.
func isFreshPiece(t *fsm.Task) bool {
	return t.Kind == fsm.ScanTask && len(t.From) > 0 && t.Attempt == 0
}

// hasListedKeys reports whether a task only copies or compares files that a scan has described, so that
// its node notices if it sees other ones. Any other task takes its node's view of the source for granted.
func hasListedKeys(t *fsm.Task) bool {
	switch {
	case t.Kind == fsm.PartsTask:
		return true
	case t.Retry, t.Delete, t.Move:
		return false
	}
	return t.Kind == fsm.ListTask
}

// throttle pauses a job's scans when the job has too many outstanding copy tasks, or more than its
// share of the cluster's pending ones. It resumes the scans when both counts have fallen to half
// their limits. Scans are not included in the counts, so paused scans never block the copy tasks
// that they are waiting for.
func (as *assigner) throttle(job string, counts fsm.TaskCounts, jobs int) {
	copies, share := counts.Leased+counts.Pending, max(minPending, maxPending/jobs)
	switch limit := as.cfg.OutstandingLimit; {
	case copies > limit || counts.Pending > share:
		as.throttled[job] = true
	case copies <= limit/2 && counts.Pending <= share/2:
		delete(as.throttled, job)
	}
}

// forgetTasks drops the components' data about tasks that no longer exist and leases that have
// ended.
func (as *assigner) forgetTasks(state *fsm.State) {
	gone := func(id uint64) bool { return state.Task(id) == nil }
	ended := func(te fsm.TaskEpoch) bool {
		t := state.Task(te.Task)
		return t == nil || t.Epoch != te.Epoch
	}
	deleteKeys(as.yielding, ended)
	deleteKeys(as.interrupter.asked, ended)
	deleteKeys(as.splitter.requests, ended)
	deleteKeys(as.failures.attempts, gone)
	deleteKeys(as.balancer.tasks, gone)
}

package scheduler

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/limitshare"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer/limit"
)

// Timing of the requests to split a running task for an idle node.
const (
	minSplitAge     = time.Second            // a younger copy task may finish soon anyway
	resplitDelay    = 500 * time.Millisecond // delay before asking again after a successful split
	splitTimeout    = 5 * time.Second        // delay before asking again; doubles after each failure
	maxSplitTimeout = time.Minute
)

// splitter sends split requests, and backs off from tasks that cannot split. It fills free slots by
// splitting the tasks whose work is unknown: scans, and copy tasks that report no backlog. The balancer
// decides for all others.
type splitter struct {
	cfg      *LeaderConfig
	mu       *sync.Mutex
	sessions sessionTable
	yielding yieldRequests

	requests map[fsm.TaskEpoch]*splitRequest
}

// splitRequest tracks the split requests for one lease.
type splitRequest struct {
	node      string
	unsent    int           // pieces to request in the next response to the node's poll
	parts     int           // pieces requested but not yet produced; 0 if no request is open
	succeeded bool          // whether the latest request produced a split
	at        time.Duration // time of the latest request
	until     time.Duration // earliest time for the next request
	left      int64         // the task's remaining work at the latest request
	work      int64         // the work that the open request asks for; 0 if it asks for equal pieces
	failures  int           // consecutive unsuccessful requests, excluding the open one
}

// splitCandidate is a task that could be split.
type splitCandidate struct {
	lease    fsm.TaskEpoch
	job      *jobView
	node     string
	scan     bool
	failures int
	left     int64 // remaining listing requests; 0 if unknown
	since    time.Duration
	paced    bool  // whether the task uploads parts under a bandwidth limit
	room     int   // free slots for tasks of its job and kind
	idle     int   // free slots that could run its pieces
	parts    int   // number of pieces to request
	work     int64 // their total work; 0 for equal pieces
}

// requestSplits asks running tasks to split off one piece for each slot that the plan left free. It
// first requests one piece from each candidate in order, and then further pieces from those with
// the most work left. Each open request counts as filling a slot, because otherwise a single free
// slot would make every task split. The caller must hold mu.
func (sp *splitter) requestSplits(b *planInput) {
	now := sp.cfg.Clock.Monotonic()
	candidates, free := sp.candidates(b, now), 0
	for _, c := range candidates {
		free = max(free, c.room)
	}
	free -= sp.openParts(now)
	var asked []splitCandidate
	for _, c := range candidates {
		if free <= 0 {
			break
		}
		if c.idle = b.freeSlotsFor(c); c.idle > 0 {
			c.parts, free = 1, free-1
			asked = append(asked, c)
		}
	}
	for ; free > 0; free-- {
		c := largestCandidate(asked)
		if c == nil {
			break
		}
		c.parts++
	}
	for _, c := range asked {
		sp.request(c, now)
		sp.sessions.Wake(c.node)
	}
}

// largestCandidate returns the candidate that would produce the largest piece if it were asked for
// one more, or nil if none is worth asking.
func largestCandidate(asked []splitCandidate) (largest *splitCandidate) {
	size := func(c *splitCandidate) float64 {
		left := float64(c.left)
		if c.left == 0 {
			left = protocol.MinSplitLeft * protocol.MaxSplitParts
		}
		return left / float64(c.parts+1)
	}
	for i := range asked {
		c := &asked[i]
		worth := c.left == 0 || size(c) >= protocol.MinSplitLeft/2
		if worth && c.parts < c.idle && (largest == nil || size(c) > size(largest)) {
			largest = c
		}
	}
	return largest
}

// openParts returns the number of requested pieces that may still be produced.
func (sp *splitter) openParts(now time.Duration) (open int) {
	for _, a := range sp.requests {
		if now-a.at < splitTimeout && a.work == 0 {
			open += a.parts
		}
	}
	return open
}

// request records a split request, which the next response to the node will carry.
func (sp *splitter) request(c splitCandidate, now time.Duration) {
	a := sp.requests[c.lease]
	if a == nil {
		a = &splitRequest{node: c.node}
		sp.requests[c.lease] = a
	}
	if a.parts > 0 && !a.succeeded {
		a.failures++
	}
	a.unsent, a.parts, a.succeeded, a.left, a.work, a.at = c.parts, c.parts, false, c.left, c.work, now
	timeout := splitTimeout
	for range a.failures {
		timeout = min(2*timeout, maxSplitTimeout)
	}
	a.until = now + timeout
}

// recordSplit records that a task has split, which allows it to be asked again soon.
func (sp *splitter) recordSplit(te fsm.TaskEpoch) {
	sp.mu.Lock()
	defer sp.mu.Unlock()
	if a := sp.requests[te]; a != nil {
		a.succeeded, a.failures, a.parts = true, 0, max(0, a.parts-1)
		if a.parts == 0 {
			a.work, a.until = 0, sp.cfg.Clock.Monotonic()+resplitDelay
		}
	}
}

// applyUpdates records the task updates that a worker sends between polls. The caller must hold mu.
func (sp *splitter) applyUpdates(s *session, news []protocol.RunningTask, now time.Duration) {
	for _, h := range news {
		te := fsm.TaskEpoch{Task: h.Task, Epoch: h.Epoch}
		if !s.holds(readTask(sp.cfg.Machine, h.Task), h.Epoch) {
			continue
		}
		if a := sp.requests[te]; a != nil && h.Declined {
			a.decline(now, h.Left)
		}
		h.Declined = false
		if s.activity[te] == nil {
			s.activity[te] = &taskActivity{firstSeen: now, movedAt: now, last: h}
		}
		s.running[h.Task] = &h
	}
}

// decline closes a request that will produce no more pieces. If the task was asked before it had an
// estimate of its remaining work, and now reports a large amount, it is asked again soon.
func (a *splitRequest) decline(now time.Duration, left int64) {
	if !a.succeeded && a.parts > 0 {
		a.failures++
	}
	if a.succeeded || a.failures == 1 && a.left == 0 && left >= protocol.MinSplitLeft {
		a.until = now + resplitDelay
	}
	if a.work > 0 { // The backlog will show whether there is more.
		a.until = now + min(reportEvery<<min(a.failures, 16), maxSplitTimeout)
	}
	a.parts, a.unsent, a.left, a.work = 0, 0, left, 0
}

// candidates returns the tasks that may be asked to split now. They are sorted by fewest
// unsuccessful requests, then by most work left, then by longest running time.
func (sp *splitter) candidates(b *planInput, now time.Duration) (out []splitCandidate) {
	sp.cfg.Machine.Read(func(state *fsm.State) {
		for i := range b.jobs {
			out = append(out, sp.candidatesOf(b, state, &b.jobs[i], now)...)
		}
	})
	slices.SortFunc(out, func(x, y splitCandidate) int {
		return cmp.Or(cmp.Compare(x.failures, y.failures), cmp.Compare(y.left, x.left), cmp.Compare(x.since, y.since), cmp.Compare(x.lease.Task, y.lease.Task))
	})
	return out
}

// candidatesOf returns the candidates among the tasks of one job.
func (sp *splitter) candidatesOf(b *planInput, state *fsm.State, j *jobView, now time.Duration) (out []splitCandidate) {
	rooms := map[bool]int{} // by whether the task is a scan
	for t := range state.LeasedOf(j.id) {
		h := sp.sessions.reportOf(t)
		if h == nil || !h.Splits || h.Backlog != nil {
			continue
		}
		s, lease := sp.sessions[t.Node], protocol.TaskEpochOf(t)
		c := splitCandidate{lease: lease, job: j, node: s.node, scan: t.Kind == fsm.ScanTask, since: s.firstSeen(lease, now)}
		// A scan that is still waiting shows that the free slots are on nodes that may not scan.
		isUnwanted := c.scan && (j.throttled || len(j.scans) > 0)
		if s.leaving || isUnwanted {
			continue
		}
		if _, known := rooms[c.scan]; !known {
			rooms[c.scan] = b.freeSlots(j, c.scan)
		}
		c.room = rooms[c.scan]
		if c.room == 0 && !c.scan {
			break // Only copy tasks follow.
		}
		if c.scan { // A copy task's remaining listing is no measure of its remaining work.
			c.left = h.Left
		}
		if t.Parts != nil || len(t.Uploads) > 0 {
			bandwidth, _ := limitshare.Lowest(state, state.Job(t.Job), sp.cfg.Clock.Now())
			c.paced = bandwidth.Rate > 0
		}
		if c.room > 0 && sp.mayRequest(&c, now) {
			out = append(out, c)
		}
	}
	return out
}

// mayRequest reports whether a task may be asked to split now. It also sets c.failures.
func (sp *splitter) mayRequest(c *splitCandidate, now time.Duration) bool {
	small := c.left > 0 && c.left < protocol.MinSplitLeft || !c.scan && now-c.since < minSplitAge
	return !small && sp.isDue(c, now)
}

// isDue reports whether the delay after a task's last request has passed. It also sets c.failures.
func (sp *splitter) isDue(c *splitCandidate, now time.Duration) bool {
	if _, yields := sp.yielding[c.lease]; yields {
		return false
	}
	a := sp.requests[c.lease]
	if a == nil {
		return true
	}
	c.failures = a.failures
	if a.parts > 0 && !a.succeeded {
		c.failures++
	}
	if a.parts == 0 && c.left > 2*a.left && a.left > 0 {
		c.failures = 0 // the task has much more work than it had estimated
		return true
	}
	return now >= a.until
}

// freeSlotsFor returns the number of free slots, up to MaxSplitParts, that could usefully run a
// piece of the task. A copy task keeps its whole node busy, so only slots on other nodes help. A
// scan waits for one response at a time, so it also benefits from slots on the same node.
//
// Under a bandwidth limit, one task per node is enough. Each task has a part in flight, and if too
// many parts shared the bandwidth, none would complete before the job's time window closes.
func (b *planInput) freeSlotsFor(c splitCandidate) (free int) {
	for i := 0; i < len(b.nodes) && free < protocol.MaxSplitParts; i++ {
		n := &b.nodes[i]
		switch room := n.freeSlots(c.job, c.scan); {
		case room == 0 || !c.scan && (n.id == c.node || !c.job.spread.admits(n.id)):
		case !c.paced:
			free += room
		case n.holding(c.job).copies == 0:
			free++
		}
	}
	return min(free, protocol.MaxSplitParts)
}

// unsentFor returns the node's tasks that have unsent split requests. A task that has no entry in
// handOffs is repeated once per requested piece. The caller must hold mu.
func (sp *splitter) unsentFor(s *session) (out []fsm.TaskEpoch, handOffs map[uint64]limit.HandOff) {
	handOffs = map[uint64]limit.HandOff{}
	for te := range s.activity {
		switch a := sp.requests[te]; {
		case a == nil || a.node != s.node || a.unsent == 0:
		case a.work > 0:
			out, handOffs[te.Task] = append(out, te), limit.HandOff{Work: a.work, Pieces: a.unsent}
		default:
			out = append(out, slices.Repeat([]fsm.TaskEpoch{te}, a.unsent)...)
		}
	}
	slices.SortFunc(out, func(x, y fsm.TaskEpoch) int { return cmp.Compare(x.Task, y.Task) })
	return out, handOffs
}

// markSent records that a response carries the split requests for these tasks. The caller must hold
// mu.
func (sp *splitter) markSent(tasks []fsm.TaskEpoch) {
	for _, te := range tasks {
		sp.requests[te].unsent = 0
	}
}

package scheduler

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/request"
)

const (
	// moveTime is how many seconds it takes until work that has moved to another node runs there.
	moveTime = 1.0
	// fasterFactor is how many times as fast a node must be to count as much faster.
	fasterFactor = 1.5
	// maxWaste is the part of a job's bytes that takeovers may discard.
	maxWaste = 0.025
	// maxMoves is how often a task may move as a whole before it must start an object where it is.
	maxMoves = 3
	// Near the end of a job, nodes report every reportEvery.
	nearEnd, reportEvery = time.Minute, 200 * time.Millisecond
)

// balancer keeps nodes from being idle while work remains that they could finish sooner. It has running
// tasks hand off work that has not started and, failing that, abandon their objects in flight. The planner
// then grants that work by the same estimates. See "Balancing" in DESIGN.md.
type balancer struct {
	cfg      *LeaderConfig
	sessions sessionTable
	yielding yieldRequests
	meter    *workMeter
	splitter *splitter

	jobs  memos[string, balanceMemo] // by job ID, for running jobs
	tasks memos[uint64, moveMemo]    // by task ID
}

// moveMemo keeps a task from wandering between nodes.
type moveMemo struct {
	firstGrant int           // the task's Grants when it was first seen
	abandoned  fsm.TaskEpoch // the lease that was asked to abandon its objects, which happens only once
	taker      string        // the node that should get the task after the grant with the number lastGrant
	lastGrant  int
}

// taker returns the node that should get a pending task because another one has just given it up, or "".
func (bl *balancer) taker(t *fsm.Task) string {
	if moved, job := bl.tasks[t.ID], bl.jobs[t.Job]; moved != nil && moved.lastGrant == t.Grants && job != nil && job.load != nil {
		if n := job.load.nodes[moved.taker]; n != nil && n.available && n.slots > 0 {
			return n.id
		}
	}
	return ""
}

type balanceMemo struct {
	speeds map[string]limit.Speed // by node
	load   *jobLoad               // from the latest round
	wasted float64                // the work that takeovers have discarded, including a parent's children
	holdUp Bottleneck             // see holdUp
}

// observe records the speeds in a poll. The caller must hold mu.
func (bl *balancer) observe(node string, speeds map[string]limit.Speed) {
	for job, speed := range speeds {
		if memo := bl.jobs[job]; memo != nil {
			if memo.speeds == nil {
				memo.speeds = map[string]limit.Speed{}
			}
			memo.speeds[node] = speed
		}
	}
}

// balance moves work toward the nodes that the plan has left short of it. The caller must hold mu.
func (bl *balancer) balance(b *planInput) {
	for i := range b.jobs {
		j := &b.jobs[i]
		l, memo := j.spread, bl.jobs[j.id]
		memo.holdUp = Bottleneck{}
		if !l.shared || !slices.ContainsFunc(l.busyNodes(), func(n *nodeLoad) bool { return len(n.tasks) > 0 }) {
			continue
		}
		others := l.availableNodes(b, j)
		memo.holdUp = bl.holdUp(l, others)
		bl.requestHandOffs(l, others)
		if !l.limited {
			bl.takeOver(j.id, l, others)
		}
	}
}

// availableNodes returns the nodes that have a free slot for a job. At a rate limit, one task keeps a
// node busy.
func (l *jobLoad) availableNodes(b *planInput, j *jobView) (nodes []*nodeLoad) {
	for i := range b.nodes {
		if v := &b.nodes[i]; !v.silent && v.room(j, false) > 0 && (!l.limited || v.holding(j).copies == 0) {
			nodes = append(nodes, l.node(v.id))
		}
	}
	return nodes
}

// requestHandOffs asks nodes to hand off what exceeds their share, if they would delay the job or others
// are running out of work.
func (bl *balancer) requestHandOffs(l *jobLoad, others []*nodeLoad) {
	now, busy := bl.cfg.Clock.Monotonic(), l.busyNodes()
	lack := 0.0 // what the nodes that want work still need
	for _, n := range others {
		if l.pending == 0 && l.wants(n) {
			lack += max(0, l.share(n)-n.backlog)
		}
	}
	for _, n := range busy {
		lack -= bl.promisedBy(n, now)
	}
	for _, n := range busy {
		excess := n.backlog - l.share(n) - bl.promisedBy(n, now)
		slices.SortFunc(n.tasks, func(x, y taskLoad) int {
			return cmp.Or(cmp.Compare(y.Queued, x.Queued), cmp.Compare(x.lease.Task, y.lease.Task))
		})
		for _, t := range n.tasks {
			c, work := splitCandidate{lease: t.lease, node: n.id}, min(excess, float64(t.Queued))
			if t.Refused {
				work = float64(t.Queued)
			}
			needed := t.Refused || lack > 0 || n.time() > l.deadline()
			moves := bl.tasks[t.lease.Task]
			// An object that waits for bandwidth or a slot counts as a stream, but can still move.
			if t.Streams <= 1 && t.Done == 0 && t.grants-moves.firstGrant >= maxMoves {
				continue
			}
			if work <= 0 || !needed || bl.sessions[n.id].leaving || !bl.splitter.isDue(&c, now) {
				continue
			}
			unit := float64(t.Queued) / float64(max(t.Units, 1))
			piece := l.pieceFor(others, unit, n.time())
			if piece == 0 && !t.Refused {
				continue
			}
			if t.Streams == 0 { // The task may move as a whole.
				moves.taker, moves.lastGrant = l.firstToFinish(others, unit), t.grants
			}
			pieces := math.Round(work / max(piece, l.usual*moveTime/2))
			c.parts, c.work = int(min(max(pieces, 1), protocol.MaxSplitParts)), int64(work)+1
			bl.splitter.request(c, now)
			bl.sessions.Wake(n.id)
			excess, lack = excess-work, lack-max(work, unit)
		}
	}
}

// firstToFinish returns the node that would finish another object first, or "" if all would refuse it.
func (l *jobLoad) firstToFinish(nodes []*nodeLoad, size float64) string {
	var best *nodeLoad
	for _, n := range nodes {
		if size <= l.largest(n) && (best == nil || (n.backlog+size)/n.rate < (best.backlog+size)/best.rate) {
			best = n
		}
	}
	if best == nil {
		return ""
	}
	best.backlog += size
	return best.id
}

// promisedBy returns the work that a node has been asked to hand off, and still reports as its own.
func (bl *balancer) promisedBy(n *nodeLoad, now time.Duration) (work float64) {
	for i := range n.tasks {
		if r := bl.splitter.requests[n.tasks[i].lease]; r != nil && now-r.at < splitTimeout {
			work += float64(r.work)
		}
	}
	return work
}

// pieceFor returns the mean work that the given nodes lack to their shares. It counts only those that could
// finish another unit of work before the deadline, and returns 0 if there are none.
func (l *jobLoad) pieceFor(nodes []*nodeLoad, unit, deadline float64) float64 {
	lack, takers := 0.0, 0.0
	for _, n := range nodes {
		if n.backlog < l.share(n) && (n.backlog+unit)/n.rate+moveTime < deadline {
			lack, takers = lack+l.share(n)-n.backlog, takers+1
		}
	}
	return lack / max(takers, 1)
}

// takeOver asks tasks to abandon their objects in flight if a much faster node could start them again and
// still finish sooner. It considers only tasks that have nothing else to hand off.
func (bl *balancer) takeOver(id string, l *jobLoad, others []*nodeLoad) {
	var root string
	var allowed float64
	bl.cfg.Machine.Read(func(state *fsm.State) {
		job := state.Job(id)
		if root = job.Root(); !job.Limits.StopAfter.Metered() { // An abandoned object would use up quota.
			known := float64(job.Counts.BytesMoved) + l.total // A list does not show the sizes.
			allowed = maxWaste * max(known, float64(job.Counts.BytesListed), float64(state.Job(root).Counts.BytesListed))
		}
	})
	memo := bl.jobs.getOrCreate(root)
	for _, n := range l.busyNodes() {
		for i := 0; i < len(n.tasks) && n.pinned/n.rate > l.deadline(); i++ {
			t := &n.tasks[i]
			_, yields := bl.yielding[t.lease]
			moves := bl.tasks[t.lease.Task]
			if yields || moves.abandoned.Task != 0 || t.Fixed || n.Rate == 0 || t.Queued > 0 || memo.wasted+float64(t.Done) >= allowed {
				continue
			}
			taker, work := fasterNode(others, n, t)
			if taker == nil {
				continue
			}
			bl.cfg.Logger.Info("moving a task to a faster node", "job", id, "task", t.lease.Task, "node", n.id,
				"bytes_per_second", n.Rate)
			bl.yielding[t.lease], moves.abandoned, moves.taker, moves.lastGrant = n.id, t.lease, taker.id, t.grants
			bl.sessions.Wake(n.id)
			memo.wasted, taker.pinned, n.pinned = memo.wasted+float64(t.Done), taker.pinned+work, n.pinned-float64(t.Pinned)
		}
	}
}

// fasterNode returns the node that would finish a task of n first, and the work that it would have with it.
// That node can pass on its own queued work. It is nil unless it would finish well before n.
func fasterNode(others []*nodeLoad, n *nodeLoad, t *taskLoad) (best *nodeLoad, work float64) {
	work = float64(t.Queued + t.Pinned + t.Done)
	deadline := n.pinned/n.rate/1.1 - 2*moveTime
	for _, other := range others {
		if float64(other.Rate) < fasterFactor*n.rate || work <= 0 {
			continue
		}
		// Where the speed of a stream is limited, a node seems slow only because it has few objects left.
		streams := float64(other.Stream) * float64(max(t.Streams, 1))
		if end := max((other.pinned+work)/other.rate, work/streams/2); end < deadline {
			best, deadline = other, end
		}
	}
	return best, work
}

// abandoned returns the IDs of those yielding tasks that must abandon their objects in flight.
func (bl *balancer) abandoned(yields []fsm.TaskEpoch) []uint64 {
	return taskIDs(slices.DeleteFunc(slices.Clone(yields), func(te fsm.TaskEpoch) bool {
		return bl.tasks[te.Task] == nil || bl.tasks[te.Task].abandoned != te
	}))
}

// paces returns the pace of each job of which a node holds a task. The caller must hold mu.
func (bl *balancer) paces(state *fsm.State, node string) map[string]limit.Pace {
	paces := map[string]limit.Pace{}
	for t := range state.LeasedBy(node) {
		if memo := bl.jobs[t.Job]; memo != nil && memo.load != nil && t.Kind != fsm.ScanTask {
			paces[t.Job] = memo.load.pace(node)
		}
	}
	return paces
}

// needsReports reports whether a node works on a job that is about to end, whose balance then depends on
// current figures. The caller must hold mu.
func (bl *balancer) needsReports(state *fsm.State, s *session) bool {
	for t := range state.LeasedBy(s.node) {
		memo := bl.jobs[t.Job]
		if memo == nil || memo.load == nil || !memo.load.shared || t.Kind == fsm.ScanTask {
			continue
		}
		l, h := memo.load, s.running[t.ID]
		if l.pending > 4*len(bl.sessions) {
			continue
		}
		starting := bl.meter.isNew(t)
		ending := h != nil && h.Backlog != nil && l.horizon() < nearEnd.Seconds()
		if starting || ending {
			return true
		}
	}
	return false
}

// holdUp returns the bottleneck of a job that is waiting for one node. Otherwise it only names a node
// that is much slower than most, if there is one.
func (bl *balancer) holdUp(l *jobLoad, others []*nodeLoad) (b Bottleneck) {
	const slowFactor, minWait = 3, 3 * moveTime
	busy := l.busyNodes()
	var rates []int64
	for _, n := range l.nodes {
		if n.Rate > 0 {
			rates = append(rates, n.Rate)
		}
	}
	if l.limited || len(rates) == 0 {
		return b
	}
	slices.Sort(rates)
	isSlow := func(n *nodeLoad) bool { return n.Rate > 0 && !n.Room && slowFactor*n.Rate < rates[len(rates)/2] }
	last := busy[0]
	idle := slices.DeleteFunc(slices.Clone(others), func(n *nodeLoad) bool { return n.backlog > 0 })
	switch {
	case l.pending > 0 || len(idle) < len(busy) || last.time() < minWait || last.Rate == 0 ||
		slices.ContainsFunc(last.tasks, func(t taskLoad) bool { return t.Queued > 0 }):
		if i := slices.IndexFunc(busy, isSlow); i >= 0 {
			b.Node = bl.cfg.nodeName(busy[i].id)
		}
		return b
	case slices.ContainsFunc(last.tasks, func(t taskLoad) bool { return t.InOrder }):
		b.Cause = request.ByChecksum
	case slowFactor*last.Rate < rates[len(rates)/2]:
		b.Cause = request.ByNode
	default:
		b.Cause = request.ByObject
	}
	b.Node = bl.cfg.nodeName(last.id)
	return b
}

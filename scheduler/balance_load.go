package scheduler

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/limitshare"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/request"
)

// This file estimates how long each node needs for its part of a job. Work is measured as in package
// limit, and times are in seconds.

const (
	// assumedRate is the speed of the nodes, in work per second, until one of them has been measured.
	assumedRate = limit.InitialWindow
	// reportDelay is how long the leader's own estimate of a new task replaces its first report.
	reportDelay = 2 * time.Second
	// sampledTasks is the number of pending tasks from which the work of all is estimated.
	sampledTasks = 32
)

// jobLoad is the distribution of one job's work in one dispatcher round.
type jobLoad struct {
	nodes   map[string]*nodeLoad // the nodes that hold copy tasks of the job, or have been measured
	total   float64              // all known work, including that of pending tasks
	rate    float64              // the speed of all nodes that are available to the job
	usual   float64              // the speed of a node that has not been measured
	top     float64              // the speed of the fastest available node
	pending int                  // the number of pending copy tasks
	limited bool                 // see isLimited
	shared  bool                 // whether at least two nodes have work or could get some, now or later
	fastest float64              // the speed of the fastest node that wants work; negative if outdated
}

// nodeLoad is one node's part of a job.
type nodeLoad struct {
	limit.Speed
	id        string
	rate      float64 // Speed.Rate, or jobLoad.usual
	backlog   float64
	pinned    float64 // the part of backlog that cannot be handed off
	available bool    // whether the node can get tasks of the job, now or when one of its own has ended
	slots     int     // the slots that are not in use
	tasks     []taskLoad
}

// taskLoad is a running task that reports its backlog.
type taskLoad struct {
	limit.Backlog
	lease  fsm.TaskEpoch
	grants int // how often the task has been granted
}

// time returns how long the node needs for its backlog.
func (n *nodeLoad) time() float64 { return n.backlog / n.rate }

// workOf estimates the remaining work of a task without a report from its holder.
func workOf(state *fsm.State, t *fsm.Task) float64 {
	if t.Kind == fsm.PartsTask {
		return float64(t.EndLine-t.Line) * float64(t.Parts.Part)
	}
	w := estimateLeft(state, t)
	if t.Delete || t.Move {
		w.Bytes = 0
	}
	return float64(w.Bytes) + limit.ObjectWork*float64(w.Objects)
}

// measure returns the load of a job, and keeps it for the responses to polls. The caller must hold mu.
func (bl *balancer) measure(b *planInput, state *fsm.State, j *jobView, job *fsm.Job) *jobLoad {
	memo := bl.jobs.getOrCreate(job.ID)
	l := &jobLoad{nodes: make(map[string]*nodeLoad, min(j.leased, len(b.nodes))), fastest: -1}
	for node, speed := range memo.speeds {
		l.nodes[node] = &nodeLoad{id: node, Speed: speed}
	}
	for t := range state.LeasedOf(job.ID) {
		if t.Kind != fsm.ScanTask {
			l.total += bl.addTask(l, state, t)
		}
	}
	l.pending = state.TaskCounts(job.ID).Pending
	sampled, work := 0, 0.0
	for t := range state.Pending(job.ID) {
		if sampled == sampledTasks {
			break
		}
		sampled, work = sampled+1, work+workOf(state, t)
	}
	l.total += work / float64(max(sampled, 1)) * float64(l.pending)
	l.addSpeeds(b, j)
	// A lone node leaves work for those that may join, because objects in flight move only to a much faster node.
	mayGrow := bl.cfg.Node != "" && !bl.cfg.Standalone
	l.shared = (l.shared || l.rate > 0 && mayGrow) && !job.IsFollower()
	l.limited, memo.load = bl.isLimited(l, state, job), l
	return l
}

// isLimited reports whether a rate limit may be what determines the speeds of the nodes. They then show how
// the limit was divided, and moving work that has started would gain nothing.
func (bl *balancer) isLimited(l *jobLoad, state *fsm.State, job *fsm.Job) bool {
	bandwidth, requests := limitshare.Lowest(state, job, bl.cfg.Clock.Now())
	if bandwidth.Rate == 0 && requests.Rate == 0 {
		return false
	}
	rate := int64(0)
	for _, n := range l.busyNodes() {
		if s := bl.sessions[n.id]; s != nil && s.bottlenecks[job.ID].Cause == request.ByLimit {
			return true
		}
		rate += n.Rate
	}
	return rate == 0 || bandwidth.Rate > 0 && 2*rate >= bandwidth.Rate
}

// addTask adds a leased task to the backlog of its node, and returns its work.
func (bl *balancer) addTask(l *jobLoad, state *fsm.State, t *fsm.Task) (work float64) {
	n, lease := l.node(t.Node), protocol.TaskEpochOf(t)
	h := bl.sessions.reportOf(t)
	measured := h != nil && h.Backlog != nil
	switch {
	case measured && h.Backlog.Queued >= 0:
		work = float64(h.Backlog.Queued) + float64(max(h.Backlog.Pinned, 0))
		task, moves := taskLoad{*h.Backlog, lease, t.Grants}, bl.tasks.getOrCreate(t.ID)
		moves.firstGrant = cmp.Or(moves.firstGrant, t.Grants)
		if !h.Splits {
			task.Queued, task.Pinned = 0, int64(work)
		}
		n.pinned, n.tasks = n.pinned+float64(task.Pinned), append(n.tasks, task)
	case measured || bl.meter.isNew(t):
		work = workOf(state, t)
	}
	n.backlog += work
	return work
}

// node returns a node's part of the job, and adds it if necessary.
func (l *jobLoad) node(id string) *nodeLoad {
	n := l.nodes[id]
	if n == nil {
		n = &nodeLoad{id: id, rate: l.usual, available: l.usual > 0}
		l.nodes[id] = n
	}
	return n
}

// addSpeeds determines which nodes are available to the job, and how fast they are.
func (l *jobLoad) addSpeeds(b *planInput, j *jobView) {
	var available, measured int
	for i := range b.nodes {
		v := &b.nodes[i]
		if !v.availableTo(j) {
			continue
		}
		available++
		if n := l.nodes[v.id]; n != nil {
			n.available, n.slots = true, v.room(j, false)
			if n.Rate > 0 {
				measured, l.rate, l.top = measured+1, l.rate+float64(n.Rate), max(l.top, float64(n.Rate))
			}
		}
	}
	l.usual = assumedRate
	if measured > 0 {
		l.usual = l.rate / float64(measured)
	}
	l.rate += float64(available-measured) * l.usual
	involved := available
	for _, n := range l.nodes {
		n.rate = cmp.Or(float64(max(n.Rate, 0)), l.usual)
		if !n.available && n.backlog > 0 {
			involved++
		}
	}
	l.shared = available > 0 && involved > 1
}

// horizon returns how long the nodes need for the job if they all finish together.
func (l *jobLoad) horizon() float64 { return l.total / l.rate }

// deadline returns the time beyond which a node delays the job, allowing for errors in the estimates.
func (l *jobLoad) deadline() float64 { return 1.15*l.horizon() + 2*moveTime }

// share returns the work with which a node would finish at the same time as all others.
func (l *jobLoad) share(n *nodeLoad) float64 {
	if !n.available {
		return 0
	}
	return l.total * n.rate / l.rate
}

// wants reports whether a node should get more work. It takes up to half of its share at a time, so the
// portions shrink toward the end, and errors in the estimates even out.
func (l *jobLoad) wants(n *nodeLoad) bool {
	enough := l.share(n) / 2
	if n.Room {
		enough *= 2
	}
	return n.backlog <= max(enough, n.rate*limit.Lookahead.Seconds())
}

// admits reports whether a node should get another copy task. The receiver may be nil.
func (l *jobLoad) admits(node string) bool {
	if l == nil || !l.shared || l.limited {
		return true
	}
	n := l.node(node)
	if !l.wants(n) {
		return false
	}
	if l.fastest < 0 {
		l.fastest = 0
		for _, other := range l.nodes {
			if other.available && other.Rate > 0 && other.slots > 0 && l.wants(other) {
				l.fastest = max(l.fastest, other.rate)
			}
		}
	}
	// Much faster nodes are served first. They refuse no object, so none can wander between slow nodes.
	return n.rate*fasterFactor > l.fastest
}

// grant records that a node has got a copy task. The receiver may be nil.
func (l *jobLoad) grant(node string, work float64) {
	if l != nil {
		n := l.node(node)
		n.backlog, n.slots, l.pending, l.fastest = n.backlog+work, n.slots-1, l.pending-1, -1
	}
}

// pace returns what a node needs to know to limit its work in flight.
func (l *jobLoad) pace(node string) limit.Pace {
	if !l.shared {
		return limit.Pace{}
	}
	const maxHorizon, maxShare = 24 * 3600, 1 << 62
	n := l.node(node)
	p := limit.Pace{Share: int64(min(l.share(n), maxShare)) + 1}
	if n.Rate > 0 {
		p.Horizon = time.Duration(min(l.horizon(), maxHorizon)*float64(time.Second)) + 1
	}
	if largest := l.largest(n); largest < maxShare {
		p.Largest = int64(largest) + 1
	}
	return p
}

// largest returns the size above which a node should leave an object to much faster ones.
func (l *jobLoad) largest(n *nodeLoad) float64 {
	if n.Rate == 0 || l.limited || fasterFactor*n.rate > l.top {
		return math.Inf(1)
	}
	return n.rate * l.deadline()
}

// busyNodes returns the nodes that have a backlog, starting with the one that needs the longest.
func (l *jobLoad) busyNodes() (busy []*nodeLoad) {
	for _, n := range l.nodes {
		if n.backlog > 0 {
			busy = append(busy, n)
		}
	}
	slices.SortFunc(busy, func(x, y *nodeLoad) int { return cmp.Or(cmp.Compare(y.time(), x.time()), cmp.Compare(x.id, y.id)) })
	return busy
}

package scheduler

import (
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

const (
	// preemptAfter is how long a job may run beside more urgent jobs that fill the node's slots. That is
	// enough to measure it, and for a small job to end.
	preemptAfter = 5 * time.Second
	// evictionTime is how long a preempted job then gets no extra slot on that node.
	evictionTime = 5 * time.Minute
	// If the more urgent jobs do less than 1/minUrgentShare of a node's work, something other than the node
	// limits them, and they would gain nothing from a preemption.
	minUrgentShare = 4
)

// preemptor gives a node's network and processors to the most urgent jobs, by asking the tasks of other
// jobs to yield. No job waits for that: see nodeView.room.
type preemptor struct {
	cfg      *LeaderConfig
	sessions sessionTable
	yielding yieldRequests
	balancer *balancer

	crowdedSince map[nodeJob]time.Duration // since when more urgent jobs have filled the node
	evictedAt    map[nodeJob]time.Duration // by node and family
}

// nodeJob identifies a job on a node.
type nodeJob struct{ node, job string }

// markEvicted fills in nodeView.evicted. An eviction ends early if the urgent jobs no longer fill the
// node. The caller must hold mu.
func (pe *preemptor) markEvicted(b *planInput) {
	now := pe.cfg.Clock.Monotonic()
	deleteKeys(pe.evictedAt, func(at nodeJob) bool { return now-pe.evictedAt[at] >= evictionTime })
	for i := 0; i < len(b.nodes) && len(pe.evictedAt) > 0; i++ {
		n := &b.nodes[i]
		n.evicted = map[string]bool{}
		for k := range b.jobs {
			j := &b.jobs[k]
			if _, evicted := pe.evictedAt[nodeJob{n.id, j.family.id}]; evicted {
				n.evicted[j.family.id] = n.isFilledAbove(j.priority)
			}
		}
	}
}

// isFilledAbove reports whether the working tasks of jobs above a priority take all of the node's slots.
func (n *nodeView) isFilledAbove(priority int) bool {
	var urgent taskCount
	for _, h := range n.holdings {
		if h.state == stateWorking && h.job.priority > priority {
			urgent = urgent.plus(h.taskCount)
		}
	}
	return n.slots > 0 && n.left(urgent, false) == 0
}

// preempt asks the tasks of a job to yield if more urgent jobs fill their node and really use it. The
// tasks finish their objects in flight, and are resumed later. The caller must hold mu.
func (pe *preemptor) preempt(state *fsm.State, b *planInput) {
	now, crowded := pe.cfg.Clock.Monotonic(), map[nodeJob]time.Duration{}
	for i := range b.nodes {
		n := &b.nodes[i]
		for _, h := range n.holdings {
			if h.state == stateBlocked || !n.isFilledAbove(h.job.priority) {
				continue
			}
			at := nodeJob{n.id, h.job.id}
			since, known := pe.crowdedSince[at]
			if !known {
				since = now
			}
			crowded[at] = since
			if now-since >= preemptAfter && pe.isUsedAbove(n, h.job.priority) {
				pe.evict(state, n, h.job)
			}
		}
	}
	pe.crowdedSince = crowded
}

// isUsedAbove reports whether the jobs above a priority do enough of a node's work to be limited by it.
func (pe *preemptor) isUsedAbove(n *nodeView, priority int) bool {
	var urgent, all int64
	for _, h := range n.holdings {
		rate := pe.balancer.jobs.getOrCreate(h.job.id).speeds[n.id].Rate
		all += rate
		if h.job.priority > priority {
			urgent += rate
		}
	}
	return minUrgentShare*urgent >= all
}

func (pe *preemptor) evict(state *fsm.State, n *nodeView, j *jobView) {
	pe.evictedAt[nodeJob{n.id, j.family.id}] = pe.cfg.Clock.Monotonic()
	for t := range state.LeasedBy(n.id) {
		resumable := t.Kind == fsm.ScanTask || t.Kind == fsm.RangeTask || t.Kind == fsm.ListTask
		if te := protocol.TaskEpochOf(t); t.Job == j.id && resumable && pe.yielding[te] == "" {
			pe.yielding[te] = n.id
			pe.sessions.Wake(n.id)
		}
	}
}

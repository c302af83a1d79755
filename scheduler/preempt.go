package scheduler

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

// preemptAfter is how long a job waits for a slot on a node before another task is preempted for
// it.
const preemptAfter = 5 * time.Second

// preemptor asks full nodes to give up tasks, in favor of jobs that would otherwise keep waiting
// for a slot.
type preemptor struct {
	cfg      *LeaderConfig
	sessions sessionTable
	yielding yieldRequests
	fair     *fairShare

	waitingSince map[nodeJob]time.Duration // when each job started waiting for a slot on a full node
	preemptions  map[nodeJob]preemption    // the latest preemption for each such job
}

// nodeJob identifies a job on a node.
type nodeJob struct{ node, job string }

// preemption records the last time that a node was asked to give up a task in favor of a job.
type preemption struct {
	at     time.Duration
	others int // tasks that the node held then, excluding the job's own copy tasks
}

// preemptionTTL is how long a preemption is remembered. If the preempted task stops within this
// time, the next one can be preempted without waiting again.
const preemptionTTL = time.Minute

// preempt asks a full node to give up a task in favor of a job that has pending work. The task must
// belong to a job of lower priority or, if the waiting job has no task on the node, to a job of the
// same priority that has several. Tasks can run for a long time, so without preemption a new job
// would have to wait for one to finish.
//
// The preempted task finishes its in-flight objects, and is resumed later. If that does not free a
// slot, for example on a node that holds more tasks than it has slots, the next task is preempted
// immediately. The caller must hold mu.
func (pe *preemptor) preempt(b *planInput) {
	now := pe.cfg.Clock.Monotonic()
	waits := map[nodeJob]time.Duration{}
	spare := pe.preemptible(b)
	maps.DeleteFunc(pe.preemptions, func(_ nodeJob, o preemption) bool { return now-o.at > preemptionTTL })
	for i := range b.nodes {
		n := &b.nodes[i]
		if !n.takesWork || !n.full || len(spare[n.id]) == 0 || pe.isYielding(n.id) {
			continue
		}
		for k := range b.jobs {
			j := &b.jobs[k]
			te, found := chooseVictim(spare[n.id], n, j)
			if !found {
				continue
			}
			p := nodeJob{n.id, j.id}
			since, waited := pe.waitingSince[p]
			if !waited {
				since = now
			}
			waits[p] = since
			if others := n.held - n.copies[j.id]; now-since >= preemptAfter || others < pe.preemptions[p].others {
				pe.yielding[te], pe.preemptions[p] = n.id, preemption{now, others}
				delete(waits, p)
				pe.sessions.Wake(n.id)
				break
			}
		}
	}
	pe.waitingSince = waits
}

// isYielding reports whether a copy task on the node has already been asked to yield and can be
// expected to do so.
func (pe *preemptor) isYielding(node string) bool {
	for te, at := range pe.yielding {
		if s := pe.fair.usage[te]; at == node && s != nil && copiesKeys(s.kind) && !pe.sessions[node].hangs(s.job) {
			return true
		}
	}
	return false
}

// copiesKeys reports whether tasks of this kind can stop between two keys.
func copiesKeys(kind fsm.TaskKind) bool { return kind == fsm.RangeTask || kind == fsm.ListTask }

// heldCopy is a leased copy task.
type heldCopy struct {
	fsm.TaskEpoch
	job   *jobView
	since time.Duration
}

// preemptible returns, by node, the copy tasks that could be preempted: those whose job has several
// tasks on the node, or does not have the highest priority.
func (pe *preemptor) preemptible(b *planInput) map[string][]heldCopy {
	jobs, copies, top := map[string]*jobView{}, map[string]map[string]int{}, math.MinInt
	for i := range b.jobs {
		jobs[b.jobs[i].id], top = &b.jobs[i], max(top, b.jobs[i].priority)
	}
	for i := range b.nodes {
		copies[b.nodes[i].id] = b.nodes[i].copies
	}
	held := map[string][]heldCopy{}
	for te, s := range pe.fair.usage {
		if j := jobs[s.job]; j != nil && copiesKeys(s.kind) && (j.priority < top || copies[s.node][s.job] > 1) && !pe.sessions[s.node].hangs(s.job) {
			held[s.node] = append(held[s.node], heldCopy{te, j, s.grantedAt})
		}
	}
	return held
}

// chooseVictim picks the task on a node to preempt in favor of job j. It prefers the lowest
// priority, then the job with the most tasks on the node, then the most recently started task.
func chooseVictim(held []heldCopy, n *nodeView, j *jobView) (_ fsm.TaskEpoch, found bool) {
	mayHave := func(task uint64) bool { return !j.avoid[task][n.id] }
	if !n.ready[j.id] || !slices.ContainsFunc(j.copies, mayHave) && !j.wantsScan() {
		return fsm.TaskEpoch{}, false
	}
	var best heldCopy
	for _, c := range held {
		if j.preempts(c.job, n) && (!found || cmp.Or(cmp.Compare(c.job.priority, best.job.priority),
			cmp.Compare(n.copies[best.job.id], n.copies[c.job.id]), cmp.Compare(best.since, c.since), cmp.Compare(best.Task, c.Task)) < 0) {
			best, found = c, true
		}
	}
	return best.TaskEpoch, found
}

// wantsScan reports whether the job has no running task, and a scan that could start.
func (j *jobView) wantsScan() bool { return j.leased == 0 && len(j.scans) > 0 && !j.throttled }

// preempts reports whether a task of job o on the node should make room for job j, which would then
// get the slot.
func (j *jobView) preempts(o *jobView, n *nodeView) bool {
	if n.outages[o.id] != n.outages[j.id] {
		// regardless of priority, because tasks that wait for an outage do no work
		return n.outages[o.id] && n.copies[o.id] > 1
	}
	if o.priority != j.priority {
		return o.priority < j.priority && n.copies[o.id] > 0
	}
	return n.copies[j.id] == 0 && n.copies[o.id] > 1 && j.load < o.load+o.bias
}

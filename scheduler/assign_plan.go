package scheduler

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

// jobView is the planner's view of a running job.
type jobView struct {
	id        string
	family    *family
	priority  int
	leased    int                        // number of leased tasks
	scans     []uint64                   // scans that can be granted now, oldest first
	copies    []uint64                   // all other tasks that can be granted now, oldest first
	throttled bool                       // whether scans are paused because too many copy tasks are outstanding
	avoid     map[uint64]map[string]bool // nodes that must not get a task, by task ID
	work      map[uint64]float64         // estimated work of each grantable task; see jobLoad
	takers    map[uint64]string          // the node that a task is being moved to, by task ID
	spread    *jobLoad                   // how the job's work is distributed; may be nil
}

// family is the unit among which slots are shared: a top-level job with its children. The followers of
// a watching job are a family of their own, so that changes do not wait for a pass.
type family struct {
	id       string
	number   int           // the index of one of its jobs in the plan
	working  taskCount     // the family's tasks on all nodes, except those that are blocked
	queuedAt time.Duration // its place in the queue for turns; see turnMemo
}

// familyID returns the ID of a job's family.
func familyID(job *fsm.Job) string {
	if job.IsFollower() {
		return fsm.FollowerID(job.Root())
	}
	return job.Root()
}

// scanView is the planner's view of a leased scan.
type scanView struct {
	lease    fsm.TaskEpoch
	job      *jobView
	node     *nodeView
	yielding bool // whether the scan has already been asked to yield
}

// planInput holds everything that determines which node gets which task. Planning uses no other
// input.
type planInput struct {
	nodes []nodeView // ordered by ID
	jobs  []jobView  // ordered by ID
	scans []scanView
	slots int // total slots of all nodes that accept work, free or not
}

// job returns the view of a running job, or nil.
func (b *planInput) job(id string) *jobView {
	if i, found := slices.BinarySearchFunc(b.jobs, id, func(j jobView, id string) int { return strings.Compare(j.id, id) }); found {
		return &b.jobs[i]
	}
	return nil
}

// freeSlots returns the number of a job's scans, or else copy tasks, that the nodes can take now.
func (b *planInput) freeSlots(j *jobView, scan bool) (free int) {
	for i := range b.nodes {
		free += b.nodes[i].freeSlots(j, scan)
	}
	return free
}

// plan assigns tasks to slots, and returns the scans that should give up theirs. Jobs are served by
// priority, then by how few tasks their family has, and then by how long it has waited for a turn.
func (b *planInput) plan() (grants []fsm.Grant, yields []scanView) {
	var jobs []*jobView
	for i := range b.jobs {
		if j := &b.jobs[i]; len(j.scans)+len(j.copies) > 0 {
			jobs = append(jobs, j)
		}
	}
	for len(jobs) > 0 {
		j := slices.MinFunc(jobs, func(x, y *jobView) int {
			return cmp.Or(cmp.Compare(y.priority, x.priority), cmp.Compare(x.family.working.total(), y.family.working.total()),
				cmp.Compare(x.family.queuedAt, y.family.queuedAt), cmp.Compare(x.leased, y.leased))
		})
		g, ok := b.grant(j, true)
		if !ok {
			g, ok = b.grant(j, false)
		}
		if ok {
			grants = append(grants, g)
		} else {
			jobs = slices.DeleteFunc(jobs, func(other *jobView) bool { return other == j })
		}
	}
	return grants, b.scansToYield()
}

// grant gives one of a job's scans, or else one of its other tasks, to the best node. It removes the
// task and its slot from the plan's input, and returns false if no node can take one.
func (b *planInput) grant(j *jobView, scan bool) (fsm.Grant, bool) {
	queue := &j.copies
	if scan {
		queue = &j.scans
	}
	if len(*queue) == 0 || scan && (j.throttled || j.family.working.scans >= b.scanShare(j.family)) {
		return fsm.Grant{}, false
	}
	var best *nodeView
	var bestRoom, bestAt int
	for i := range b.nodes {
		n := &b.nodes[i]
		room := n.freeSlots(j, scan)
		// An idle node comes first, because a single task can keep a node busy, and because the leader's
		// node, which uses only half its slots, would otherwise get nothing until all others are half full.
		if room == 0 || best != nil && cmp.Or(cmp.Compare(min(len(n.holdings), 1), min(len(best.holdings), 1)), bestRoom-room) >= 0 {
			continue
		}
		if at := j.firstGrantable(*queue, n, scan); at >= 0 {
			best, bestRoom, bestAt = n, room, at
		}
	}
	if best == nil {
		return fsm.Grant{}, false
	}
	g := fsm.Grant{Task: (*queue)[bestAt], Node: best.id}
	*queue = slices.Delete(*queue, bestAt, bestAt+1)
	best.add(j, scan, stateWorking)
	best.turns.take(j.family)
	if !scan {
		j.spread.grant(best.id, j.work[g.Task])
	}
	return g, true
}

// firstGrantable returns the index of the first task in queue that the node should get, or -1 if there
// is none.
func (j *jobView) firstGrantable(queue []uint64, n *nodeView, scan bool) int {
	admitted := scan || j.spread.admits(n.id)
	if !admitted && len(j.takers)+len(j.avoid) == 0 {
		return -1
	}
	return slices.IndexFunc(queue, func(id uint64) bool {
		if taker, moved := j.takers[id]; moved && !j.avoid[id][taker] {
			return taker == n.id
		}
		if avoid := j.avoid[id]; avoid != nil { // The balancer may admit only nodes that the task avoids.
			return !avoid[n.id]
		}
		return admitted
	})
}

// scanShare returns the number of slots that a family's scans may hold: half while it has a copy task
// waiting, and otherwise all. With a single slot, scans and copy tasks take turns.
func (b *planInput) scanShare(f *family) int {
	if b.hasCopyFor(f, nil) {
		return b.slots / 2
	}
	return b.slots
}

// hasCopyFor reports whether a family has a waiting copy task that a node is ready for. A nil node means
// any node.
func (b *planInput) hasCopyFor(f *family, node *nodeView) bool {
	for i := range b.jobs {
		if j := &b.jobs[i]; j.family == f && len(j.copies) > 0 && (node == nil || node.ready[j.id]) {
			return true
		}
	}
	return false
}

// scansToYield returns the scans that should give up their slots: those of throttled jobs, and the
// newest of those beyond scanShare on nodes that could run a copy task instead.
func (b *planInput) scansToYield() (out []scanView) {
	kept := map[*family]int{}
	slices.SortFunc(b.scans, func(x, y scanView) int { return cmp.Compare(x.lease.Task, y.lease.Task) })
	for _, s := range b.scans {
		switch f := s.job.family; {
		case s.yielding:
		case s.job.throttled, kept[f] >= b.scanShare(f) && b.hasCopyFor(f, s.node):
			out = append(out, s)
		case s.node.holding(s.job).state != stateBlocked:
			kept[f]++
		}
	}
	return out
}

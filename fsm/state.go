package fsm

import (
	"cmp"
	"iter"
	"maps"
	"slices"
)

// State holds all jobs and tasks, and the cluster's configuration. Its methods may be called only
// inside Machine.Read. The jobs, tasks and cuts that they return are immutable, so the caller may
// keep them.
type State struct {
	index    uint64 // Raft index of the last applied entry
	lastTask uint64 // highest task ID allocated so far
	level    int    // feature level; see MaxLevel
	jobs     map[string]*Job
	tasks    map[uint64]*Task
	cuts     map[string]map[uint64]*Cut // by job ID, then by cut ID

	// Cluster configuration. The maps are copied on write.
	clusterID    string
	settings     map[string]string
	draining     map[string]bool // nodes that receive no new tasks
	keys         Keys
	nodeNames    []NodeName         // oldest first
	remotes      map[string]*Remote // by name
	destinations destinations
	seenEntries  map[string]Digests // copied on write; see LoadDestinations
	addresses    map[string]string  // copied on write; see Carrier
	links        Links
	formerRoutes []Route // copied on write; see WithFormerRoutes

	changedMovers []string // the moves that the current command has changed; see updateMovers

	// Tokens and history. The map is copied on write, and events are never modified.
	tokens      map[string]*Token // by ID
	history     []Event
	lastEvent   uint64               // number of the latest event
	idempotency []*IdempotencyRecord // oldest first; copied on write

	// Invitations for new nodes. The slices are copied on write.
	invitations    []*Invitation // oldest first
	authorityChain [][]byte      // see LinkAuthority

	// The notification outbox. The slice and the map are copied on write.
	notices        []*Notice // oldest first
	lastNotice     uint64
	droppedNotices uint64
	lastNotified   map[string]LastNotified

	// Derived indexes, which are rebuilt on restore and never encoded.
	byJob      map[string]*jobTasks
	byNode     map[string]*idSet // leased tasks by node ID
	byKind     map[KindHeld]int
	active     []string // sorted IDs of the active jobs; see Active
	lastChange lastChange
	families   map[string]*family // by the ID of the parent

	// changedFamilies holds the parents that the current command has affected, and whether it changed
	// their spec. It is empty between commands.
	changedFamilies map[string]bool
}

// KindHeld groups outstanding tasks by their kind and by whether they are leased.
type KindHeld struct {
	Kind TaskKind
	Held bool
}

// jobTasks indexes the outstanding tasks of a job. Scans are kept separately, because the scheduler
// balances them against the other tasks.
type jobTasks struct {
	pending, pendingScans, leased, leasedScans idSet
}

func newState() *State {
	return &State{
		jobs: map[string]*Job{}, tasks: map[uint64]*Task{}, cuts: map[string]map[uint64]*Cut{},
		byJob: map[string]*jobTasks{}, byNode: map[string]*idSet{}, byKind: map[KindHeld]int{},
		lastChange: lastChange{nodes: map[string]uint64{}},
		families:   map[string]*family{}, changedFamilies: map[string]bool{},
	}
}

// Index returns the Raft index of the last applied entry.
func (s *State) Index() uint64 { return s.index }

// ClusterID returns the cluster's ID, or "" if no leader has set it yet.
func (s *State) ClusterID() string { return s.clusterID }

// Setting returns the value of a cluster setting, or "" if it is unset and the default applies.
func (s *State) Setting(name string) string { return s.settings[name] }

// Settings returns all settings that are set. The caller must not modify the map.
func (s *State) Settings() map[string]string { return s.settings }

// Draining reports whether a node is draining, and must not be given new tasks.
func (s *State) Draining(node string) bool { return s.draining[node] }

// Job returns the job with the given ID, or nil if there is none.
func (s *State) Job(id string) *Job { return s.jobs[id] }

// Jobs returns the jobs that users have submitted, ordered by ID. It omits child jobs; see AllJobs.
func (s *State) Jobs() []*Job {
	jobs := []*Job{}
	for _, job := range s.jobs {
		if job.Parent == "" {
			jobs = append(jobs, job)
		}
	}
	slices.SortFunc(jobs, func(a, b *Job) int { return cmp.Compare(a.ID, b.ID) })
	return jobs
}

// Task returns the outstanding task with the given ID, or nil if there is none.
func (s *State) Task(id uint64) *Task { return s.tasks[id] }

// Cut returns a job's cut with the given ID, or nil once the cut has been accounted for.
func (s *State) Cut(job string, id uint64) *Cut { return s.cuts[job][id] }

// PendingScans yields the job's unassigned scans, oldest first.
func (s *State) PendingScans(job string) iter.Seq[*Task] {
	return func(yield func(*Task) bool) { s.yieldTasks(yield, &s.indexOf(job).pendingScans) }
}

// Pending yields the job's unassigned tasks other than scans, oldest first.
func (s *State) Pending(job string) iter.Seq[*Task] {
	return func(yield func(*Task) bool) { s.yieldTasks(yield, &s.indexOf(job).pending) }
}

// LeasedOf yields the job's leased tasks, scans first.
func (s *State) LeasedOf(job string) iter.Seq[*Task] {
	return func(yield func(*Task) bool) {
		of := s.indexOf(job)
		s.yieldTasks(yield, &of.leasedScans, &of.leased)
	}
}

// TasksOf yields all outstanding tasks of the job.
func (s *State) TasksOf(job string) iter.Seq[*Task] {
	return func(yield func(*Task) bool) {
		of := s.indexOf(job)
		s.yieldTasks(yield, &of.pendingScans, &of.pending, &of.leasedScans, &of.leased)
	}
}

// noTasks is the index of a job without tasks. It is never modified.
var noTasks jobTasks

// indexOf returns a job's task index for reading.
func (s *State) indexOf(job string) *jobTasks { return cmp.Or(s.byJob[job], &noTasks) }

// yieldTasks yields the tasks of each set in turn. It returns false if the caller stopped the
// iteration.
func (s *State) yieldTasks(yield func(*Task) bool, sets ...*idSet) bool {
	for _, set := range sets {
		for id := range set.all() {
			if !yield(s.tasks[id]) {
				return false
			}
		}
	}
	return true
}

// LeasedBy yields the tasks that are leased to a node, ordered by ID.
func (s *State) LeasedBy(node string) iter.Seq[*Task] {
	return func(yield func(*Task) bool) {
		if held := s.byNode[node]; held != nil {
			s.yieldTasks(yield, held)
		}
	}
}

// Leased yields all leased tasks, ordered by node and then by ID.
func (s *State) Leased() iter.Seq[*Task] {
	return func(yield func(*Task) bool) {
		for _, node := range slices.Sorted(maps.Keys(s.byNode)) {
			if !s.yieldTasks(yield, s.byNode[node]) {
				return
			}
		}
	}
}

// TaskCounts holds the number of a job's outstanding tasks in each state. Pending and Leased do not
// include scans.
type TaskCounts struct {
	PendingScans, Pending, LeasedScans, Leased int
}

// TaskCounts counts the outstanding tasks of a job.
func (s *State) TaskCounts(job string) TaskCounts {
	t := s.indexOf(job)
	return TaskCounts{
		PendingScans: t.pendingScans.len(), Pending: t.pending.len(),
		LeasedScans: t.leasedScans.len(), Leased: t.leased.len(),
	}
}

// TaskKinds counts the outstanding tasks of all jobs, grouped by kind and lease status.
func (s *State) TaskKinds() map[KindHeld]int { return maps.Clone(s.byKind) }

// LeaseCounts returns the number of tasks that are leased to each node.
func (s *State) LeaseCounts() map[string]int {
	counts := make(map[string]int, len(s.byNode))
	for node, held := range s.byNode {
		counts[node] = held.len()
	}
	return counts
}

// Segments yields every segment that the state refers to directly, possibly more than once. It does
// not expand manifests.
func (s *State) Segments() iter.Seq[Segment] {
	return func(yield func(Segment) bool) {
		for _, seg := range s.destinations.segments() {
			if !yield(seg) {
				return
			}
		}
		for _, id := range slices.Sorted(maps.Keys(s.jobs)) {
			j := s.jobs[id]
			for _, seg := range slices.Concat(j.Failed, j.DeadLinks, j.Audit, j.ToDelete, j.Moved, j.Sightings, j.Ledger.Segments(), j.watchSegments(), j.moveSegments()) {
				if !yield(seg) {
					return
				}
			}
			if j.FinishNotes != nil && !yield(*j.FinishNotes) {
				return
			}
			for _, u := range j.Carried {
				if u.Segment != nil && !yield(Segment{Name: u.Segment, Lines: u.EndLine, Manifest: u.Manifest}) {
					return
				}
			}
			for _, lost := range j.LostRanges {
				if !lost.Task.yieldSegments(yield) {
					return
				}
			}
			for t := range s.TasksOf(j.ID) {
				if !t.yieldSegments(yield) {
					return
				}
				if a := j.Ahead[t.ID]; a != nil && !yield(a.Audit) {
					return
				}
			}
		}
	}
}

func (t *Task) yieldSegments(yield func(Segment) bool) bool {
	for _, c := range t.Checkpoints() {
		if !yield(c.Segment) {
			return false
		}
	}
	for _, seg := range t.Unanswered {
		if !yield(seg) {
			return false
		}
	}
	return t.Segment == nil || yield(*t.Segment)
}

// putTask adds a task, or replaces the task with the same ID.
func (s *State) putTask(t *Task) {
	s.markChanged(t)
	if old := s.tasks[t.ID]; old != nil {
		if old.Node == t.Node {
			s.tasks[t.ID] = t // the indexes need no update
			return
		}
		s.unindex(old)
	}
	s.tasks[t.ID] = t
	s.indexTask(t)
}

// dropTask removes a task.
func (s *State) dropTask(t *Task) {
	s.unindex(t)
	delete(s.tasks, t.ID)
}

func (s *State) indexTask(t *Task) {
	s.byKind[KindHeld{t.Kind, t.Leased()}]++
	of := s.byJob[t.Job]
	if of == nil {
		of = &jobTasks{}
		s.byJob[t.Job] = of
	}
	of.set(t).add(t.ID)
	if t.Leased() {
		held := s.byNode[t.Node]
		if held == nil {
			held = &idSet{}
			s.byNode[t.Node] = held
		}
		held.add(t.ID)
	}
}

func (s *State) unindex(t *Task) {
	s.markChanged(t)
	s.byKind[KindHeld{t.Kind, t.Leased()}]--
	of := s.byJob[t.Job]
	of.set(t).remove(t.ID)
	if of.empty() {
		delete(s.byJob, t.Job)
	}
	if t.Leased() {
		held := s.byNode[t.Node]
		held.remove(t.ID)
		if held.len() == 0 {
			delete(s.byNode, t.Node)
			delete(s.lastChange.nodes, t.Node)
		}
	}
}

// set returns the index set that a task belongs in.
func (t *jobTasks) set(task *Task) *idSet {
	switch {
	case task.Kind == ScanTask && task.Leased():
		return &t.leasedScans
	case task.Kind == ScanTask:
		return &t.pendingScans
	case task.Leased():
		return &t.leased
	default:
		return &t.pending
	}
}

func (t *jobTasks) empty() bool {
	return t.pending.len()+t.pendingScans.len()+t.leased.len()+t.leasedScans.len() == 0
}

// putCut adds or replaces a cut.
func (s *State) putCut(job string, id uint64, c *Cut) {
	if s.cuts[job] == nil {
		s.cuts[job] = map[uint64]*Cut{}
	}
	s.cuts[job][id] = c
}

// countCut adjusts a cut's counts of outstanding and abandoned tasks. It does nothing if the cut
// does not exist.
func (s *State) countCut(job string, id uint64, tasks, lost int) {
	if cut := s.cuts[job][id]; cut != nil {
		cut = clone(cut)
		cut.Tasks += tasks
		cut.Lost += lost
		s.putCut(job, id, cut)
	}
}

// dropCut removes a cut.
func (s *State) dropCut(job string, id uint64) {
	delete(s.cuts[job], id)
	if len(s.cuts[job]) == 0 {
		delete(s.cuts, job)
	}
}

// clone returns a shallow copy of v. Slices, maps and pointers in the copy are shared with v, so
// they must be replaced and not modified.
func clone[T any](v *T) *T {
	c := *v
	return &c
}

// cloneMap returns a copy of m that can be written to even if m is nil.
func cloneMap[K comparable, V any](m map[K]V) map[K]V {
	if m == nil {
		return map[K]V{}
	}
	return maps.Clone(m)
}

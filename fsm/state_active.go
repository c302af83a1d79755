package fsm

import (
	"maps"
	"slices"
)

// Active returns the jobs that need the leader's attention now or later, ordered by ID. These are
// jobs that are running, pending, suspended, watching or being finished, have a retry or another pass
// coming, or have segment lists to compact. Finished jobs therefore cost the leader nothing.
func (s *State) Active() []*Job {
	jobs := make([]*Job, len(s.active))
	for i, id := range s.active {
		jobs[i] = s.jobs[id]
	}
	return jobs
}

// CountActive returns the number of jobs that Active would return.
func (s *State) CountActive() int { return len(s.active) }

func (j *Job) active() bool {
	pending := j.State == Pending && (j.Child == nil || j.Child.State == BucketRunning)
	return pending || j.State == Running || j.Suspended() || j.State == Failed && j.RetryAt != 0 || j.Scheduled() ||
		j.Watching() || j.OpenAttempt() != nil || max(len(j.Audit), len(j.Failed), len(j.DeadLinks), len(j.Moved), len(j.Sightings)) > MaxSegments
}

// putJob adds a job, or replaces the job with the same ID.
func (s *State) putJob(job *Job) {
	old := s.jobs[job.ID]
	s.storeJob(job)
	s.trackFamily(old, job)
}

// storeJob is like putJob, but leaves the job's parent and children as they are.
func (s *State) storeJob(job *Job) {
	old := s.jobs[job.ID]
	dropStaleDiagnosis(old, job)
	markUntagged(old, job)
	s.markSaveDirs(old, job)
	s.updateJournal(old, job)
	s.noteMover(old)
	s.noteMover(job)
	s.jobs[job.ID] = job
	if job.Child != nil && (old == nil || old.Child != job.Child) {
		s.indexChild(job, true)
	}
	i, is := slices.BinarySearch(s.active, job.ID)
	switch {
	case is && !job.active():
		s.active = slices.Delete(s.active, i, i+1)
	case !is && job.active():
		s.active = slices.Insert(s.active, i, job.ID)
	}
	if old == nil || old.State != job.State || old.Pass != job.Pass || old.Revision != job.Revision || old.Places != job.Places ||
		old.Bucket != job.Bucket || old.feedEpoch() != job.feedEpoch() {
		s.lastChange.jobs = s.index
	}
}

// dropJob removes a job.
func (s *State) dropJob(id string) {
	if job := s.jobs[id]; job.Child != nil {
		s.indexChild(job, false)
	}
	s.noteMover(s.jobs[id])
	delete(s.jobs, id)
	if i, is := slices.BinarySearch(s.active, id); is {
		s.active = slices.Delete(s.active, i, i+1)
	}
	s.lastChange.jobs = s.index
}

// lastChange holds the Raft indexes of the latest changes that workers may need to be informed of.
type lastChange struct {
	jobs  uint64
	nodes map[string]uint64 // by node ID, for nodes that hold tasks
}

// JobsChangedAt returns the index of the last entry that added or removed a job, or changed its
// state, pass, spec, bucket, subscription or recorded directories.
func (s *State) JobsChangedAt() uint64 { return s.lastChange.jobs }

// TasksChangedAt returns the index of the last entry that changed a task leased to the node, or any
// parts that such a task has delegated. It returns 0 if the node holds no tasks.
func (s *State) TasksChangedAt(node string) uint64 { return s.lastChange.nodes[node] }

// markChanged records that a task has changed, so that its lease holder is notified. For a parts
// task, it also marks the node that owns the upload.
func (s *State) markChanged(t *Task) {
	if t.Leased() {
		s.lastChange.nodes[t.Node] = s.index
	}
	if t.Parts == nil {
		return
	}
	if owner := s.tasks[t.Parts.Owner]; owner != nil && owner.Leased() {
		s.lastChange.nodes[owner.Node] = s.index
	}
}

// DrainingNodes returns the sorted IDs of the draining nodes.
func (s *State) DrainingNodes() []string { return slices.Sorted(maps.Keys(s.draining)) }

package fsm

import (
	"cmp"
	"slices"
)

// A job does not delete under the destination of a neighbor, which is a job that copies other objects there
// (Guard.Shared). From level 6, it makes an exception for its own unchanged copies, if the records of all
// neighbors show that they never had the key.

// Sharing holds the records that decide which keys in Guard.Shared a job may delete.
type Sharing struct {
	// Index is the Raft index of the state that it describes.
	Index uint64 `json:"index,omitempty" level:"6"`
	// Own holds the records of the job and of its predecessors.
	Own       []Filling  `json:"own,omitempty" level:"6"`
	Neighbors []Neighbor `json:"neighbors,omitempty" level:"6"`
}

// Neighbor is one of the jobs that Guard.Shared comes from.
type Neighbor struct {
	// Keys holds the keys under its destination.
	Keys Spans `json:"keys,omitempty" level:"6"`
	// Copies holds its records. If the job copies a single object, Copies.Prefix is the key of that object.
	Copies Filling `json:"copies,omitzero" level:"6"`
	Single bool    `json:"single,omitempty" level:"6"`
	// Complete is set if the job has finished, and Copies names every key that it has copied or found equal.
	Complete bool `json:"complete,omitempty" level:"6"`
}

// Segments returns the number of segments that s refers to directly. s may be nil.
func (s *Sharing) Segments() (n int) {
	if s == nil {
		return 0
	}
	for i := range s.Own {
		n += len(s.Own[i].Records)
	}
	for i := range s.Neighbors {
		n += len(s.Neighbors[i].Copies.Records)
	}
	return n
}

// hasNeighbor reports whether another job copies other objects to the job's destination.
func (j *Job) hasNeighbor() bool { return j.Guard != nil && j.Guard.Shared != nil }

// sharesDeletions reports whether a job selects objects to delete, and has a neighbor.
func (j *Job) sharesDeletions() bool {
	if !j.hasNeighbor() {
		return false
	}
	return j.Limits.Delete.Apply || objectOf(objectOf(j.Spec)["delete"])["mode"] != nil
}

// SharingFor returns the Job.Sharing for an assignment, or nil if the job needs none.
func (s *State) SharingFor(job *Job) *Sharing {
	job = cmp.Or(s.jobs[job.Owner], job)
	if s.level < 6 || !job.writes() || !job.sharesDeletions() {
		return nil
	}
	own := &job.Ends.Destination
	sharing := &Sharing{Index: s.index, Own: []Filling{{Records: s.ownCopies(job), Own: true}}}
	var predecessors []Filling
	for d := range s.destinations.overlapping(own) {
		shared := min(len(own.Path), len(d.At.Path))
		for i := range d.Writers {
			w := &d.Writers[i]
			if w.is(job.ID) {
				continue
			}
			var g Guard
			g.addWriter(job, d, w, s.level)
			records, complete := s.copiesOf(w)
			copies := Filling{Prefix: d.At.Path[shared:], Within: own.Path[shared:], Records: records}
			switch single := !isDirectory(d.At.Path); {
			case g.Shared != nil:
				sharing.Neighbors = append(sharing.Neighbors, Neighbor{g.Shared, copies, single, complete})
			case !single && job.Ends.duplicates(&w.Source, &d.At):
				copies.Own = true
				predecessors = append(predecessors, copies)
			}
		}
	}
	slices.Reverse(predecessors) // The entries of a record are in the order of their first passes.
	sharing.Own = append(sharing.Own, predecessors[:min(len(predecessors), maxPredecessors)]...)
	return sharing
}

// ownCopies returns the records of a job that can name an object whose source is gone. Only a watching job
// copies and deletes a key in the same pass.
func (s *State) ownCopies(job *Job) []Segment {
	if follower := s.jobs[FollowerID(job.ID)]; follower != nil {
		return slices.Concat(job.knownCopies(), follower.Audit)
	}
	return slices.Concat(job.Ledger.Segments(), job.ChangeRecords)
}

// knownCopies returns all records that a job has, oldest first.
func (j *Job) knownCopies() []Segment { return slices.Concat(j.Ledger.Segments(), j.records()) }

// copiesOf returns the records of an entry's job, and the value of Neighbor.Complete.
func (s *State) copiesOf(w *Writer) (records []Segment, complete bool) {
	if w.Left != 0 {
		return w.Copies, w.Copies != nil
	}
	job := s.jobs[w.Job]
	return job.knownCopies(), s.knowsAllCopies(job) && !w.Moves // The key of a moved object leaves the ledger.
}

// knowsAllCopies reports whether a job has finished, and its knownCopies lack no key.
func (s *State) knowsAllCopies(job *Job) bool {
	switch {
	case job.State != Succeeded && job.State != Waiting:
		return false
	case s.jobs[job.Root()].Watching(): // It may copy any key at any time.
		return false
	case job.LacksKeys, s.jobs[job.Root()].LacksKeys:
		return false
	}
	return true
}

// copiesToLeave returns the Writer.Copies for the entry w of a job that expires.
func (s *State) copiesToLeave(job *Job, w *Writer) []Segment {
	if s.level < 6 {
		return nil
	}
	if others, _ := s.OtherWriters(job); others == nil { // Most jobs must free their records when they expire.
		return nil
	}
	if records, complete := s.copiesOf(w); complete {
		return records
	}
	return nil
}

// revokeSharedDeletions is called when a job has begun a pass. Its neighbors may be deleting objects because
// it had finished, so their tasks must get a new Sharing.
func (s *State) revokeSharedDeletions(job *Job) {
	if s.level < 6 || !job.writes() {
		return
	}
	for d := range s.destinations.overlapping(&job.Ends.Destination) {
		for i := range d.Writers {
			w := &d.Writers[i]
			if w.Left != 0 || w.Job == job.ID || !s.jobs[w.Job].sharesDeletions() {
				continue
			}
			if other := s.jobs[w.Job]; other.Deleting != 0 {
				s.releaseAll(other)
			}
			if follower := s.jobs[FollowerID(w.Job)]; follower != nil {
				s.releaseAll(follower)
			}
		}
	}
}

package fsm

import (
	"cmp"
	"slices"
	"strings"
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
	return j.Limits.Delete.Apply || j.hasDeleteMode()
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
	return job.knownCopies(), s.contestOf(w) == ""
}

// Contest is the reason why the records of a neighbor cannot show that it does not need a key.
type Contest string

// The values of Contest.
const (
	ContestUnfinished Contest = "unfinished"
	ContestWatching   Contest = "watching"   // it may copy any key at any time
	ContestLacksKeys  Contest = "lacks_keys" // its records do not name every key that it has had
	ContestExpired    Contest = "expired"    // the cluster has removed it, and kept no records
)

// Contender is a neighbor that keeps a job from deleting its own copies.
type Contender struct {
	Job   string  `json:"job,omitempty" level:"6"` // the ID of the submitted job
	Cause Contest `json:"cause,omitempty" level:"6"`
	// Destination is the ID of the record that has the neighbor's entry.
	Destination string `json:"destination,omitempty" level:"6"`
}

// contestOf returns the Contest of an entry's job, or "" if it has none.
func (s *State) contestOf(w *Writer) Contest {
	if w.Left != 0 {
		if w.Copies == nil {
			return ContestExpired
		}
		return ""
	}
	job := s.jobs[w.Job]
	switch root := s.jobs[job.Root()]; {
	case root.Watching():
		return ContestWatching
	case job.LacksKeys, root.LacksKeys:
		return ContestLacksKeys
	case w.Moves: // The key of a moved object leaves the ledger.
		return ContestLacksKeys
	case job.State != Succeeded && job.State != Waiting:
		return ContestUnfinished
	}
	return ""
}

// contenderOf returns a neighbor of a job that has a Contest, or nil. It prefers one for which waiting does not
// help.
func (s *State) contenderOf(job *Job) (found *Contender) {
	for _, c := range s.Contenders(job) {
		found = &c
		if c.Cause != ContestUnfinished {
			break
		}
	}
	return found
}

// Contenders returns the neighbors of a job that have a Contest now. The job must have Ends.
func (s *State) Contenders(job *Job) (all []Contender) {
	for d := range s.destinations.overlapping(&job.Ends.Destination) {
		for i := range d.Writers {
			w := &d.Writers[i]
			if w.is(job.ID) || !isDirectory(d.At.Path) { // A job that copies a single object needs only its key.
				continue
			}
			var g Guard
			g.addWriter(job, d, w, s.level)
			cause := s.contestOf(w)
			if g.Shared == nil || cause == "" {
				continue
			}
			root, _, _ := strings.Cut(w.Job, ChildSeparator)
			all = append(all, Contender{Job: root, Cause: cause, Destination: d.ID()})
		}
	}
	return all
}

// noteContender sets Job.Contender if an advance has contested objects. The caller must own job, and store it
// afterwards.
func (s *State) noteContender(job *Job, c *AdvanceTask) {
	writer := cmp.Or(s.jobs[job.Owner], job)
	if c.Counts.Contested <= 0 || !writer.writes() {
		return
	}
	job.Contender = s.contenderOf(writer)
	if job.Parent != "" {
		root := clone(s.jobs[job.Root()])
		root.Contender = job.Contender
		s.storeJob(root)
	}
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

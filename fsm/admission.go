package fsm

import (
	"bytes"
	"cmp"
	"maps"
	"reflect"
	"slices"
)

// A task may write only while it holds a lease, and every assignment carries the job's spec and its
// Guard. To put a change of either into effect, Apply therefore only has to revoke the leases.

// maxSpans is the maximum length of the lists in a Guard. A longer list is replaced by all keys.
const maxSpans = 1024

// Guard holds the restrictions that the records of destinations put on a job. It is immutable.
type Guard struct {
	// Since is the time of the earliest cutover in Protected, by the leader's clock.
	Since int64 `json:"since,omitempty" level:"3"`
	// Protected holds the keys under which the job changes no object that was written since then.
	Protected Spans `json:"protected,omitempty" level:"3"`
	// Shared holds the keys that the job does not delete, because other jobs copy to them.
	Shared Spans `json:"shared,omitempty" level:"3"`
	// Moved is set if another job has moved objects from the same source to the same destination.
	Moved bool `json:"moved,omitempty" level:"3"`
}

// Equal reports whether two guards, which may be nil, are the same.
func (g *Guard) Equal(h *Guard) bool { return reflect.DeepEqual(g, h) }

// ProtectedSince returns g.Since, or 0 if g is nil.
func (g *Guard) ProtectedSince() int64 { return cmp.Or(g, &Guard{}).Since }

// KeepReason returns why the job must not delete a key that another job may have written, or "".
func (g *Guard) KeepReason(key string) string {
	if other := cmp.Or(g, &Guard{}).Shared.JobOf(key); other != "" {
		return "job " + other + " also copies to this location"
	}
	return ""
}

// Span is the set of keys with a prefix, and the job that a restriction on them comes from.
type Span struct {
	Prefix []byte `json:"prefix,omitempty" level:"3"` // relative to the restricted job's destination
	Job    string `json:"job,omitempty" level:"3"`
}

// Spans is a set of keys.
type Spans []Span

// JobOf returns the job of the first span that contains a key, or "" if none does.
func (list Spans) JobOf(key string) string {
	for _, s := range list {
		if len(key) >= len(s.Prefix) && key[:len(s.Prefix)] == string(s.Prefix) {
			return s.Job
		}
	}
	return ""
}

func (list Spans) with(prefix []byte, job string) Spans {
	switch {
	case list.JobOf(string(prefix)) != "":
		return list
	case len(prefix) == 0 || len(list) == maxSpans:
		return Spans{{Job: job}}
	}
	return append(list, Span{prefix, job})
}

// guardOf returns the restrictions on the job with the given ID and ends, or nil if there are none.
func (list destinations) guardOf(job string, own *Ends) *Guard {
	var g Guard
	for d := range list.overlapping(&own.Destination) {
		prefix := d.At.Path[min(len(own.Destination.Path), len(d.At.Path)):]
		for i := range d.Writers {
			w := &d.Writers[i]
			if w.Protected != 0 {
				g.Since, g.Protected = min(cmp.Or(g.Since, w.Protected), w.Protected), g.Protected.with(prefix, w.Job)
			}
			if w.is(job) || w.Disowned {
				continue
			}
			same := own.duplicates(&w.Source, &d.At)
			if !same || w.Moves { // The source no longer shows which objects a move has put here.
				g.Shared, g.Moved = g.Shared.with(prefix, w.Job), g.Moved || same
			}
		}
	}
	if g.Protected == nil && g.Shared == nil {
		return nil
	}
	return &g
}

// duplicates reports whether another job, whose destination overlaps e's, puts the same source objects
// there. A job that copies only a directory within e's source counts as different, because that is
// how users give a directory other options.
func (e *Ends) duplicates(source, destination *Location) bool {
	if !e.Source.sameStorage(source) {
		return false
	}
	if below, ok := bytes.CutPrefix(e.Destination.Path, destination.Path); ok {
		return bytes.Equal(e.Source.Path, slices.Concat(source.Path, below))
	}
	below := destination.Path[len(e.Destination.Path):]
	return !bytes.HasSuffix(below, []byte("/")) && bytes.Equal(source.Path, slices.Concat(e.Source.Path, below))
}

// GuardAmong returns the Guard that a job would have among the jobs with the given ends, by ID. It
// ignores nil ends. It serves the levels below 3, which have no records.
func GuardAmong(job string, ends map[string]*Ends) *Guard {
	var list destinations
	if ends[job] == nil {
		return nil
	}
	for _, id := range slices.Sorted(maps.Keys(ends)) {
		if ends[id] == nil {
			continue
		}
		at := &ends[id].Destination
		list = list.with(at, append(list.writersAt(at), Writer{Job: id, Source: ends[id].Source}))
	}
	return list.guardOf(job, ends[job])
}

// admitAround updates the jobs that a change to the record of a location may affect.
func (s *State) admitAround(at *Location) {
	for d := range s.destinations.overlapping(at) {
		for _, w := range d.Writers {
			if w.Left == 0 {
				s.admit(s.jobs[w.Job])
			}
		}
	}
}

// admit brings a job's Guard up to date, and revokes the leases that were granted under the old one.
func (s *State) admit(old *Job) {
	guard := s.destinations.guardOf(old.ID, old.Ends)
	if guard.Equal(old.Guard) {
		return
	}
	job := clone(old)
	job.Guard = guard
	s.storeJob(job)
	s.updateWriter(job, func(w *Writer) {
		if guard.ProtectedSince() == 0 {
			w.Filled = nil
		} else if w.Filled == nil {
			w.Filled = job.records()
		}
	})
	affected := []*Job{job}
	if follower := s.jobs[FollowerID(job.ID)]; follower != nil {
		follower = clone(follower)
		follower.Guard = guard
		s.storeJob(follower)
		affected = append(affected, follower)
	}
	for _, j := range affected {
		if guard.ProtectedSince() != 0 || j.appliesDeletions() { // Otherwise no task can violate the guard.
			s.releaseAll(j)
		}
	}
}

// revokeChanges is called when the spec of a follower has changed. Unlike a pass, a follower runs
// while its job is edited. Its tasks start again with the new spec, and must ask again before they
// delete anything.
func (s *State) revokeChanges(follower *Job) {
	s.releaseAll(follower)
	for _, t := range slices.Collect(s.TasksOf(follower.ID)) {
		if t.Changes != nil && t.Changes.MayDelete {
			t = clone(t)
			t.Changes = clone(t.Changes)
			t.Changes.MayDelete = false
			s.putTask(t)
		}
	}
}

// OtherWriters returns the sorted IDs of the submitted jobs, other than job, whose destinations overlap
// its own. It also returns one of them that is writing now, or "".
func (s *State) OtherWriters(job *Job) (ids []string, busy string) {
	for _, own := range s.family(job) {
		if !own.writes() {
			continue
		}
		for d := range s.destinations.overlapping(&own.Ends.Destination) {
			for _, w := range d.Writers {
				other := s.jobs[w.Job]
				if w.Left != 0 || other.Root() == job.Root() {
					continue
				}
				ids = union(ids, []string{other.Root()}, maxOtherWriters)
				if other.State == Running || s.TaskCounts(FollowerID(other.ID)).Leased > 0 {
					busy = other.Root()
				}
			}
		}
	}
	return ids, busy
}

// maxOtherWriters is the maximum number of jobs that OtherWriters names.
const maxOtherWriters = 20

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
	// Moved is set if another job has moved objects to the destination. Below level 4, that job must
	// also have the same source.
	Moved bool `json:"moved,omitempty" level:"3"`

	// MovedRevision changes when the moved objects do, apart from those under Shared.
	MovedRevision uint64 `json:"moved_revision,omitempty" level:"4"`
	// Retired is set if the job reads from a source that a cutover in Protected has replaced. It then
	// deletes nothing there.
	Retired bool `json:"retired,omitempty" level:"4"`
	// Attempted is the earliest Writer.Attempted, or 0.
	Attempted int64 `json:"attempted,omitempty" level:"4"`
	// Accounted is the job's own Writer.Accounted, or a later Writer.Wrote of a job with the same source.
	Accounted int64 `json:"accounted,omitempty" level:"4"`
	// Selected holds the keys that the job does not delete for being excluded, because another job copies
	// the same source there with its own filters.
	Selected Spans `json:"selected,omitempty" level:"4"`

	// Earlier is set if Protected binds the job only because it wrote there before the cutovers.
	Earlier bool `json:"earlier,omitempty" level:"5"`
	// Moving holds the keys that the job does not delete, because a move is at work there. MovingSince is
	// the earliest Writer.BusySince of those moves, or 0.
	Moving      Spans `json:"moving,omitempty" level:"5"`
	MovingSince int64 `json:"moving_since,omitempty" level:"5"`
	// MovedAsOf is the Raft index from which a replica knows the moved objects that are not under Moving.
	MovedAsOf uint64 `json:"moved_as_of,omitempty" level:"5"`
}

// Equal reports whether two guards, which may be nil, are the same.
func (g *Guard) Equal(h *Guard) bool { return reflect.DeepEqual(g, h) }

// ProtectedSince returns g.Since, or 0 if g is nil.
func (g *Guard) ProtectedSince() int64 { return cmp.Or(g, &Guard{}).Since }

// ProtectsAll reports whether cutovers protect every key of the job or, if prefixes are given, every key
// below them. g may be nil.
func (g *Guard) ProtectsAll(prefixes ...[]byte) bool {
	return g != nil && !slices.ContainsFunc(Paths(prefixes).OrAll(), func(p []byte) bool {
		return !slices.ContainsFunc(g.Protected, func(s Span) bool { return bytes.HasPrefix(p, s.Prefix) && s.Except == nil })
	})
}

// KeepReason returns why the job must not delete a key that another job may have written, or "".
func (g *Guard) KeepReason(key string) string { return cmp.Or(g, &Guard{}).Shared.KeepReason(key) }

// KeepReason returns why a key is not deleted if it is in the list, and otherwise "".
func (list Spans) KeepReason(key string) string {
	if other := list.JobOf(key); other != "" {
		return "job " + other + " also copies to this location"
	}
	return ""
}

// Span is the set of keys with a prefix, and the job that a restriction on them comes from.
type Span struct {
	Prefix []byte `json:"prefix,omitempty" level:"3"` // relative to the restricted job's destination
	Job    string `json:"job,omitempty" level:"3"`
	Except Paths  `json:"except,omitempty" level:"4"` // also relative to that destination
}

// Spans is a set of keys.
type Spans []Span

// JobOf returns the job of the first span that contains a key, or "" if none does.
func (list Spans) JobOf(key string) string {
	for _, s := range list {
		if len(key) >= len(s.Prefix) && key[:len(s.Prefix)] == string(s.Prefix) && !s.Except.Contains(key) {
			return s.Job
		}
	}
	return ""
}

func (list Spans) with(span Span) Spans {
	covers := func(s Span) bool { return s.Except == nil && bytes.HasPrefix(span.Prefix, s.Prefix) }
	switch {
	case slices.ContainsFunc(list, covers):
		return list
	case len(span.Prefix) == 0 && span.Except == nil || len(list) == maxSpans:
		return Spans{{Job: span.Job}}
	}
	return append(list, span)
}

// spanOf returns the keys of a job with the destination own that are in the record d, and not in the given
// parts of it. ok is false if there are none.
func spanOf(own *Location, d *Destination, job string, except Paths) (span Span, ok bool) {
	shared := min(len(own.Path), len(d.At.Path))
	span = Span{Prefix: d.At.Path[shared:], Job: job}
	within := own.Path[shared:]
	for _, part := range except {
		if rest, below := bytes.CutPrefix(part, within); below {
			span.Except = append(span.Except, slices.Concat(span.Prefix, rest))
		}
	}
	return span, !except.Contains(string(within))
}

// guardOf returns the restrictions on a job that has been located, or nil if there are none.
func (list destinations) guardOf(job *Job, level int) *Guard {
	var g Guard
	var wrote int64
	own := job.Ends
	for d := range list.overlapping(&own.Destination) {
		for i := range d.Writers {
			w := &d.Writers[i]
			g.addSwitch(job, d, w, level)
			g.Attempted = earliest(g.Attempted, w.Attempted)
			if w.is(job.ID) {
				g.Accounted = w.Accounted
				continue
			}
			g.addWriter(job, d, w, level)
			if own.Source.Overlaps(&w.Source) {
				wrote = max(wrote, w.Wrote)
			}
		}
	}
	if g.Accounted != 0 {
		g.Accounted = max(g.Accounted, wrote)
	}
	if g.Equal(&Guard{}) {
		return nil
	}
	return &g
}

// addWriter adds the restrictions that come from the objects of another job, whose entry in d is w.
func (g *Guard) addWriter(job *Job, d *Destination, w *Writer, level int) {
	all, _ := spanOf(&job.Ends.Destination, d, w.Job, nil)
	same := job.Ends.duplicates(&w.Source, &d.At)
	switch {
	case w.Disowned: // An operator has given up its objects.
	case level >= 5 && w.namesAllMoved(): // addMoves protects exactly the moved objects.
	case level >= 5 && !same:
		parts, whole := w.handedOver(job, &d.At)
		if rest, ok := spanOf(&job.Ends.Destination, d, w.Job, parts); ok && !whole {
			g.Shared = g.Shared.with(rest)
		}
	case !same:
		g.Shared = g.Shared.with(all)
	case level >= 4 && job.deletesExcluded():
		g.Selected = g.Selected.with(all)
	}
	if level >= 5 {
		g.addMoves(job, d, w)
		return
	}
	moved, ok := spanOf(&job.Ends.Destination, d, w.Job, w.ReleasedMoves)
	switch {
	case !ok || !w.Moves:
	case !w.Disowned || w.Moving: // Neither the source nor the records show all objects that it has put here.
		g.Shared, g.Moved = g.Shared.with(moved), g.Moved || same || level >= 4
	case w.NamesMoved():
		g.Moved, g.MovedRevision = true, g.MovedRevision+w.Left+uint64(len(w.ReleasedMoves))
	}
}

// earliest returns the earlier of two times, of which 0 means none.
func earliest(a, b int64) int64 { return min(cmp.Or(a, b), cmp.Or(b, a)) }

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
	return list.guardOf(&Job{ID: job, Ends: ends[job]}, 0)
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
	guard := s.destinations.guardOf(old, s.level)
	if guard.Equal(old.Guard) {
		return
	}
	job := clone(old)
	job.Guard = guard
	s.storeJob(job)
	s.updateWriter(job, func(w *Writer) {
		if !job.remembersCopies() {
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

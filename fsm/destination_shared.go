package fsm

import (
	"maps"
	"math"
	"slices"
)

// Each local job has a state of its own. The jobs of one state directory exchange the entries of their
// records through package internal/job/destinations, so that the rules of a cluster apply to them too.

// Digests holds a digest of each field of an entry. It is immutable.
type Digests map[string]uint64

// LoadDestinations brings the records of a local job's state up to date with the record that it shares
// with other jobs.
type LoadDestinations struct {
	Entries []LoadedEntry `json:"entries,omitempty" level:"4"`
}

// LoadedEntry is the change to one entry.
type LoadedEntry struct {
	// ID is the entry's name in the shared record.
	ID string `json:"id,omitempty" level:"4"`
	// Seen describes the entry as the job has now seen it there. It is nil if the entry is not shared.
	Seen Digests `json:"seen,omitempty" level:"4"`
	// Writer, if not nil, replaces the entry of the record at At that has the same Writer.ID or, if that
	// is "", the same Job and Left. In the latter case, the entry keeps its Filled and Moved. An entry
	// that does not matter is removed.
	Writer *Writer  `json:"writer,omitempty" level:"4"`
	At     Location `json:"at,omitzero" level:"4"`
}

// SeenEntries returns the LoadedEntry.Seen of each shared entry, by ID. The caller must not modify it.
func (s *State) SeenEntries() map[string]Digests { return s.seenEntries }

func (s *State) loadDestinations(c LoadDestinations) error {
	for _, e := range c.Entries {
		if e.Writer == nil {
			continue
		}
		for _, seg := range e.Writer.Segments() {
			if err := checkSegment(&seg); err != nil {
				return err
			}
		}
	}
	seen := map[string]Digests{}
	maps.Copy(seen, s.seenEntries)
	for _, e := range c.Entries {
		delete(seen, e.ID)
		if len(e.Seen) > 0 {
			seen[e.ID] = e.Seen
		}
		if e.Writer != nil {
			s.destinations = e.Apply(s.destinations, s.index)
			s.admitAround(&e.At)
		}
	}
	s.seenEntries = seen
	return nil
}

// Apply returns the ordered records with e.Writer, which must not be nil. Another job's entry becomes
// one that has left at the given index. It is disowned, so that an earlier copy does not keep a sync
// from deleting.
func (e *LoadedEntry) Apply(records []*Destination, index uint64) []*Destination {
	w, writers := *e.Writer, destinations(records).writersAt(&e.At)
	i := slices.IndexFunc(writers, func(v Writer) bool {
		if w.ID != "" {
			return v.ID == w.ID
		}
		return v.ID == "" && v.Job == w.Job && v.Left == w.Left
	})
	if w.ID != "" {
		w.Left, w.Disowned = index, true
	} else if i >= 0 {
		w.Filled, w.Sightings = writers[i].Filled, writers[i].Sightings
		if w.Moves {
			w.Moved, w.Unsettled = writers[i].Moved, writers[i].Unsettled
		}
	}
	switch {
	case i >= 0:
		writers[i] = w
	case w.ID != "":
		writers = append(writers, w)
	}
	return destinations(records).with(&e.At, writers)
}

// Preview returns the job as a pass between the given ends would get it in an assignment, as far as the
// ordered records decide that: with its Guard and Filled, and with only new findings in Carried.
func Preview(records []*Destination, job *Job, ends *Ends) *Job {
	job = clone(job)
	if job.arrivesAt(ends) {
		job.Arrived = math.MaxInt64
	}
	job.Ends, job.Carried = ends, nil
	s := newState()
	s.level, s.destinations = MaxLevel, records
	s.jobs[job.ID] = job
	job.Guard = s.destinations.guardOf(job, s.level)
	job.Filled, job.AfterAttempt = s.filledFor(job, job.records()), job.followsAttempt()
	job.SwitchVersions = s.SwitchVersionsFor(job)
	s.adoptFindings(job)
	return job
}

package moved

import (
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/transfer/record"
)

// clockSlack is how much earlier than its record a copy is assumed to be stored, if the record lacks that time.
const clockSlack = 2 * time.Second

// fate is what is known about a moved object. Without evidence, the object stays protected.
type fate struct {
	moved   time.Time // the At of the move's record, which identifies it
	stored  time.Time // when the destination stored the object; zero if unknown
	settled bool      // false if the move was interrupted, and may yet rely on whichever object has the key
	left    time.Time // the object had left the destination by then; zero if that is not known
	held    bool      // see transfer.MovedObjects.Held
}

// hasLeft reports whether an object that was stored at the given time is another one than the moved object.
// An older one may be back: a disk was not mounted, a version was restored, or a remote had a wrong address.
func (f fate) hasLeft(stored time.Time) bool {
	if f.left.IsZero() || record.SameTime(stored, f.stored) {
		return false
	}
	return stored.After(f.left) || record.SameTime(stored, f.left)
}

// afterDeparture returns f after another move has taken an object from the key at the given time.
func (f fate) afterDeparture(at time.Time) fate {
	if f.settled && f.left.IsZero() && at.After(f.moved) {
		f.left = at
	}
	return f
}

// afterSighting returns f after the sighting in r.
func (f fate) afterSighting(r *record.Record) fate {
	switch {
	case !r.MovedAt.Equal(f.moved): // It is about an earlier object with the key.
	case r.Sighting != record.SightingGone:
		f.held = r.Sighting == record.SightingHeld
	case f.settled:
		created := r.StoredAt
		if created.IsZero() {
			created = r.At.Add(-clockSlack)
		}
		if f.left.IsZero() || created.Before(f.left) {
			f.left = created
		}
	}
	return f
}

// isNews reports whether a sighting has to be recorded.
func (f fate) isNews(s record.Sighting) bool {
	switch s {
	case record.SightingGone:
		return f.settled
	case record.SightingHeld:
		return !f.held && f.left.IsZero()
	}
	return f.held
}

// sightings implements transfer.MovedObjects.
type sightings struct {
	set *set
	// mirrors is set if the job's source may have the moved objects themselves, so that its copies take their place.
	mirrors bool
	// recent holds the fate of each key that has been sighted since the set was loaded. It is nil for a
	// pass, which sees each key once.
	recent *sync.Map
}

func (s *sightings) fateOf(key string) (f fate, found bool) {
	if s.recent != nil {
		if f, ok := s.recent.Load(key); ok {
			return f.(fate), true
		}
	}
	return s.set.fateOf(key)
}

// HasLeft implements transfer.MovedObjects.
func (s *sightings) HasLeft(key string, stored time.Time) bool {
	f, _ := s.fateOf(key)
	return f.hasLeft(stored)
}

// Held implements transfer.MovedObjects.
func (s *sightings) Held(key string) bool {
	f, _ := s.fateOf(key)
	return f.held
}

// Sight implements transfer.MovedObjects.
func (s *sightings) Sight(r *record.Record, seen record.Sighting) bool {
	if s.mirrors && seen == record.SightingGone {
		seen = record.SightingHeld
	}
	f, found := s.fateOf(r.RawKey())
	if !found || !f.isNews(seen) {
		return false
	}
	r.Sighting, r.MovedAt = seen, f.moved
	if s.recent != nil {
		s.recent.Store(r.RawKey(), f.afterSighting(r))
	}
	return true
}

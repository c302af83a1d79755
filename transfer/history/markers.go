package history

import (
	"context"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// A source can lose a version from the middle of its history: it is deleted by ID, or it is the null
// version and is replaced. The markers around it then hide nothing at the source, but a surplus version
// separates their copies. Such a marker must be neither written again nor reported as surplus.

// maxUnplaced limits the length of aligner.unplaced.
const maxUnplaced = 1000

// findOldestMarker returns the index of the destination entry that has the ID of the source's oldest
// marker, or limit if no entry before that index has.
func (a *aligner) findOldestMarker(ctx context.Context, limit int64) (at int64, err error) {
	for d, err := range a.dst.Oldest(ctx) {
		if err != nil || at == limit {
			return at, err
		}
		if d.Marker && sameID(a.oldest, &d) {
			break
		}
		at++
	}
	return at, nil
}

// postpone adds a source marker to a.unplaced.
func (a *aligner) postpone(s *store.Version) error {
	a.unplaced = append(a.unplaced, s)
	if len(a.unplaced) < maxUnplaced {
		return nil
	}
	return a.omitUnplaced()
}

// place logs d as the copy of the oldest marker in a.unplaced.
func (a *aligner) place(d *store.Version) error {
	s := a.unplaced[0]
	a.unplaced = a.unplaced[1:]
	err := a.add(newEntry(record.EntryPresent, s, d))
	a.tail.diverged = d.Latest // It may also be another client's deletion, which only the records can show.
	return err
}

// omitUnplaced logs the markers in a.unplaced as omitted.
func (a *aligner) omitUnplaced() error {
	for _, s := range a.unplaced {
		if err := a.add(newEntry(record.EntryOmitted, s, nil)); err != nil {
			return err
		}
	}
	a.unplaced = a.unplaced[:0]
	return nil
}

// omitPassedMarkers ends the pairing. It omits the markers that hide nothing at the source, and are older
// than the destination's current version. If they were appended, they would be out of order.
func (a *aligner) omitPassedMarkers(ctx context.Context, src *cursor) error {
	if err := a.omitUnplaced(); err != nil {
		return err
	}
	for ; src.entry != nil && a.isPassed(src.entry); src.next() {
		withheld, err := a.withholds(ctx, src.entry)
		if withheld || err != nil {
			return err
		}
		if err := a.add(newEntry(record.EntryOmitted, src.entry, nil)); err != nil {
			return err
		}
	}
	return nil
}

// isPassed reports whether the destination has ignored the marker s, and has stored a version since.
func (a *aligner) isPassed(s *store.Version) bool {
	if a.first == nil { // The next replay would pair s with the copy of the current marker.
		return false
	}
	return a.mayLack(s) && a.tail.visible && a.lead(&a.dst.Latest, s) <= 0
}

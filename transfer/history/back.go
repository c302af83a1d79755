package history

import (
	"context"
	"errors"
	"time"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/versions"
)

// A migration deletes no version, so the new server keeps those that were erased at the old one before the
// switch. A job that goes back withholds them: the replay treats them as no part of the source's history.

// Switch looks up entries in the records of the switch that a job reverses.
type Switch interface {
	// Find returns what the records show about an entry of the source, which is the new server.
	// written is the result of versions.Written.
	Find(ctx context.Context, src *store.Version, written time.Time) (AtSwitch, error)
	// WasCopied reports whether the new server has had a copy of an entry of the destination.
	WasCopied(ctx context.Context, dst *store.Version) (bool, error)
}

// AtSwitch describes an entry of the new server at the time of the switch. It is zero for a later entry, and
// for one that the records lack.
type AtSwitch struct {
	Original string // the ID of the old server's entry that it is a copy of
	Lacked   bool   // the old server had no such entry
	Repeated bool   // despite Lacked, the old server had its content; see record.CauseRepeated
}

// ErrErasedIsCurrent means that a key cannot go back without a version that must be withheld.
var ErrErasedIsCurrent = errors.New("its current version is one that the destination already lacked at the switch, " +
	"and may have been erased there; delete the object at the source, or upload it there again if you want to keep it")

func (r *Replay) atSwitch(ctx context.Context, s *store.Version) (AtSwitch, error) {
	if r.Switch == nil {
		return AtSwitch{}, nil
	}
	return r.Switch.Find(ctx, s, versions.Written(s))
}

// withholds reports whether the source entry s is left out. The current entry is not, because that would
// show applications another object.
func (r *Replay) withholds(ctx context.Context, s *store.Version) (bool, error) {
	if s.Marker && r.withholdsMarkers {
		return true, nil
	}
	if s.Latest {
		return false, nil
	}
	was, err := r.atSwitch(ctx, s)
	return was.Lacked, err
}

// isCopyOf reports whether the records of the switch show that the source entry s is a copy of d.
func (r *Replay) isCopyOf(ctx context.Context, s, d *store.Version) (bool, error) {
	was, err := r.atSwitch(ctx, s)
	return was.Original == d.ID && d.ID != store.NullVersion, err
}

// checkCurrent returns ErrErasedIsCurrent if the source's current entry, which is pending, must not be copied.
func (r *Replay) checkCurrent(ctx context.Context) error {
	if r.src.Latest.Marker {
		return nil
	}
	was, err := r.atSwitch(ctx, &r.src.Latest)
	if err == nil && was.Lacked && !was.Repeated {
		return ErrErasedIsCurrent
	}
	return err
}

// settleWithheld completes the alignment of a history of which entries may be withheld. p describes the other
// pending entries.
func (r *Replay) settleWithheld(ctx context.Context, p Pending, withheldAny bool) (Pending, error) {
	hidesNothing := p.Versions == 0 && !r.tail.visible
	if withheldAny && hidesNothing { // The markers would only bring back the name of an erased object.
		r.withholdsMarkers, p.Markers = true, 0
	}
	if !p.Any() {
		return p, r.takePending(ctx, func(*store.Version) error { return nil })
	}
	if p.Optional {
		return p, nil
	}
	return p, r.checkCurrent(ctx)
}

// takePending is like EachPending, and logs the entries between them that are withheld.
func (r *Replay) takePending(ctx context.Context, visit func(*store.Version) error) error {
	return r.eachUnlogged(ctx, visit, r.withhold)
}

func (r *Replay) withhold(s *store.Version) error {
	return r.add(newEntry(record.EntryWithheld, s, nil))
}

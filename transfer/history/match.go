package history

import (
	"context"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/versions"
)

// clockNoise is the possible error of Replay.Skew, which comes from two Date headers.
const clockNoise = 2 * time.Second

// matches reports whether d may stand for s. Usually d is a copy of s. If it is the older one, it may be
// the original, from which an earlier migration has copied s. Equal content is not enough then, because a
// key may have several such versions with different metadata.
func (a *aligner) matches(ctx context.Context, s, d *store.Version) (bool, error) {
	// The time of a directory marker may be that of a real directory, which changes with its files.
	older := !sameID(s, d) && !isDirectory(a.key) && a.lead(d, s) > 0
	// An original would have the same ID too, unless its copy was appended again.
	lacksID := older && a.tail.sameIDs && s.ID != store.NullVersion
	if lacksID {
		isCopy, err := a.isCopyOf(ctx, s, d)
		if !isCopy {
			return false, err
		}
	}
	switch {
	case s.Marker != d.Marker, s.Size != d.Size:
		return false, nil
	case s.Marker, a.equal == [2]string{s.ID, d.ID}:
		return true, nil
	case older && versions.Written(s).After(a.Seen.Add(clockNoise)) && !a.writtenAfter(d, a.Seen): // s is a new write
		return false, nil
	}
	if err := a.step(ctx); err != nil {
		return false, err
	}
	by, difference, err := a.Engine.Compare(ctx, s, d, false)
	if difference != "" && mayBeDamagedCopy(s, d) {
		a.mismatch = fmt.Sprintf("it has %s where the source has %s (%s)", describe(d), describe(s), difference)
	}
	same := err == nil && difference == ""
	if same && older {
		same, err = a.sameMetadata(ctx, s, d)
	}
	if same {
		a.equal, a.equalBy = [2]string{s.ID, d.ID}, by
	}
	return same, err
}

// mayBeDamagedCopy reports whether d, whose content differs from that of s, may still be its copy.
func mayBeDamagedCopy(s, d *store.Version) bool {
	_, known, _ := s.Sums.Match(d.Sums)
	return sameID(s, d) || s.ETag == d.ETag || !known
}

// mayBeCurrent reports whether the destination's current entry d, which matches the source's current entry
// s, may stay current. It may not if an older copy shows that a new one would have the right metadata.
func (a *aligner) mayBeCurrent(ctx context.Context, s, d *store.Version) (bool, error) {
	if a.superseded == nil || s.Marker || sameID(s, d) {
		return true, nil
	}
	same, err := a.sameMetadata(ctx, s, d)
	if same || err != nil {
		return same, err
	}
	better, err := a.sameMetadata(ctx, s, a.superseded)
	return !better, err
}

func sameID(s, d *store.Version) bool { return s.ID == d.ID && s.ID != store.NullVersion }

func (r *Replay) sameMetadata(ctx context.Context, s, d *store.Version) (bool, error) {
	difference, err := r.Engine.CompareMetadata(ctx, s, d)
	return difference == "" && err == nil, err
}

// lead returns how long before the source entry s the destination entry d was written. The result
// is not positive if d may be the later one.
func (a *aligner) lead(d, s *store.Version) time.Duration {
	from, to := versions.Written(s).Truncate(time.Millisecond), versions.Written(d)
	// versitygw, which lists versions in whole seconds, gives a null entry a new time when it stops
	// being current.
	supersededNull := s.ID == store.NullVersion && !s.Latest
	redated := supersededNull && (s.Marker || s.ModTime.Nanosecond() == 0)
	if redated || from.IsZero() || to.IsZero() {
		return 0
	}
	lead := from.Sub(to)
	if to.Nanosecond() == 0 { // the time may have been truncated
		lead -= time.Second
	}
	// If the destination's clock is ahead, its entry may still have a time from the source's.
	if a.Skew < -clockNoise {
		lead += a.Skew
	}
	return lead
}

// writtenAfter reports whether the destination entry d was written after a time by the source's clock.
func (r *Replay) writtenAfter(d *store.Version, at time.Time) bool {
	if r.Skew.Abs() > clockNoise {
		at = at.Add(r.Skew)
	}
	return versions.Written(d).After(at)
}

package history

import (
	"context"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/versions"
)

// clockNoise is the possible error of Replay.Skew, which comes from two Date headers.
const clockNoise = 2 * time.Second

// compare returns the reason why d is not a copy of s, or "" if it is one. Equal content is not
// enough, because a key may have several such versions with different metadata and locks.
func (a *aligner) compare(ctx context.Context, s, d *store.Version) (difference string, err error) {
	var lead time.Duration
	if s.ID != d.ID || s.ID == store.NullVersion {
		lead = a.lead(d, s)
	}
	switch {
	case s.Marker != d.Marker:
		return "only one is a delete marker", nil
	case d.ID == store.NullVersion && s.ID != d.ID && a.wasReplaced(d):
		return "only one is a null version", nil
	case isDirectory(a.key): // its time may be that of a real directory, which changes with its files
		lead = 0
	case lead > clockNoise, lead > 0 && s.ID == store.NullVersion && !d.Latest:
		return "it was written before the source's entry", nil
	}
	if s.Marker || a.equal == [2]string{s.ID, d.ID} {
		return "", nil
	}
	if err := a.step(ctx); err != nil {
		return "", err
	}
	by, difference, err := a.Engine.Compare(ctx, s, d, false)
	if err == nil && difference == "" && lead > 0 {
		difference, err = a.Engine.CompareMetadata(ctx, s, d)
	}
	if err == nil && difference == "" {
		a.equal, a.equalBy = [2]string{s.ID, d.ID}, by
	}
	return difference, err
}

// lead returns how long before the source entry s the destination entry d was written. The result
// is not positive if d may be the later one.
func (a *aligner) lead(d, s *store.Version) time.Duration {
	from, to := versions.Written(s).Truncate(time.Millisecond), versions.Written(d)
	// versitygw, which lists versions in whole seconds, gives a null entry a new time when it stops
	// being current.
	redated := s.ID == store.NullVersion && !s.Latest && (s.Marker || s.ModTime.Nanosecond() == 0)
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

// wasReplaced reports whether d may be the copy of a null version that the source has replaced. The
// source's present null entry must then be the newer one.
func (a *aligner) wasReplaced(d *store.Version) bool {
	if a.null == nil {
		return false
	}
	latest := versions.Written(a.null)
	if latest.Nanosecond() == 0 { // the time may have been truncated
		latest = latest.Add(time.Second)
	}
	if a.Skew > clockNoise {
		latest = latest.Add(a.Skew)
	}
	return versions.Written(d).Before(latest)
}

package filter

import (
	"cmp"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Age is a limit on modification times: either a duration before the start of the pass, or a fixed
// time. The zero value means no limit.
type Age struct {
	Duration time.Duration
	At       time.Time
}

func (a Age) isSet() bool { return a.Duration != 0 || !a.At.IsZero() }

// cutoff returns the modification time of an object that has exactly this age at the given time.
func (a Age) cutoff(now time.Time) time.Time {
	if a.Duration == 0 {
		return a.At
	}
	return now.Add(-a.Duration)
}

// agesAt returns the time at which ages are measured.
func (f *Filter) agesAt() time.Time {
	if f.Now != nil {
		return f.Now()
	}
	return f.PassStart
}

// ageReason is like Reason, but considers only MinAge and MaxAge.
func (f *Filter) ageReason(mtime time.Time) string {
	if f.MaxAge.isSet() && mtime.Before(f.MaxAge.cutoff(f.agesAt())) {
		return "above the maximum age: modified before " + f.MaxAge.cutoff(f.agesAt()).UTC().Format(time.RFC3339)
	}
	return f.minAgeReason(mtime)
}

func (f *Filter) minAgeReason(mtime time.Time) string {
	if f.TooYoung(mtime, f.agesAt()) {
		return "below the minimum age: modified after " + f.MinAge.cutoff(f.agesAt()).UTC().Format(time.RFC3339)
	}
	return ""
}

// TooYoung reports whether MinAge excludes an object with this modification time from a pass that
// began at start. Such an object becomes selected without changing, so a later pass must not assume
// that the earlier one has copied it.
func (f *Filter) TooYoung(mtime, start time.Time) bool {
	return f != nil && f.MinAge.isSet() && mtime.After(f.MinAge.cutoff(start))
}

// LimitReason is like Reason, but considers only MinAge, MaxAge, MaxSize and NoDirMarkers.
func (f *Filter) LimitReason(o *store.Object) string {
	if f.NoDirMarkers && o.Kind == store.KindDir {
		return "directory marker"
	}
	return cmp.Or(f.maxSizeReason(o), f.ageReason(o.ModTime))
}

func (f *Filter) maxSizeReason(o *store.Object) string {
	if f.MaxSize != nil && o.Size > *f.MaxSize {
		return fmt.Sprintf("above the maximum size of %d B", *f.MaxSize)
	}
	return ""
}

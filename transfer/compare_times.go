package transfer

import (
	"context"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Times are compared at the precision that each side stores. The digits of a time do not show that
// precision: on a file system with nanoseconds, 10:00:00 is not 10:00:00.9.

// coarsestTime is the precision of FAT.
const coarsestTime = 2 * time.Second

// slowCopy is the rate, in bytes per second, that is assumed to estimate when a copy began.
const slowCopy = 1 << 20

// compareTimes compares the listed modification times. An object store lists only the time of the
// upload, so where one side is a store, different times leave the decision to the recorded ones.
func compareTimes(job *Job, src, dst *store.Object) Verdict {
	if src.ModTime.IsZero() {
		return Undecided
	}
	unit := job.listedUnit(src)
	if !job.Destination.Abilities().ExactModTime {
		unit = unitOf(job.Destination)
	}
	equal := hasTime(job.Destination, dst, src.ModTime, unit)
	switch {
	case equal && !job.copyMayBeOlder(src, dst):
		return Equal
	case job.Source.Abilities().ExactModTime && job.Destination.Abilities().ExactModTime:
		return Differs
	}
	return Undecided
}

// unitOf returns the precision at which a store's listings and responses agree about a time.
func unitOf(s interface{ Abilities() store.Abilities }) time.Duration {
	return max(s.Abilities().ModTimeUnit, 1)
}

// listedUnit returns the precision of a source object's ModTime. A listing may show milliseconds,
// which all count, but a Stat has only the whole seconds of Last-Modified.
func (job *Job) listedUnit(src *store.Object) time.Duration {
	if src.Meta == nil {
		return time.Nanosecond
	}
	return unitOf(job.Source)
}

// copiedTime reports whether dst has the time that a copy writes: its own on a disk, and the one in
// its metadata elsewhere. unit is the precision of want.
func (job *Job) copiedTime(dst *store.Object, want time.Time, unit time.Duration) bool {
	if job.Destination.Abilities().ExactModTime {
		return hasTime(job.Destination, dst, want, unit)
	}
	have, ok := recordedTime(dst.Meta)
	return ok && sameTime(have, want, unit)
}

// hasTime reports whether the ModTime of o is want, or what its store s makes of want.
func hasTime(s store.Source, o *store.Object, want time.Time, unit time.Duration) bool {
	if !o.Written.IsZero() {
		// A ctime cannot be set, so its digits show the precision of the file system. This also
		// works on read-only file systems, and on others that are mounted below the root.
		unit = max(unit, min(stepOf(o.ModTime), stepOf(o.Written)))
	}
	if sameTime(want, o.ModTime, unit) {
		return true
	}
	keeper, ok := s.(store.TimeKeeper)
	if !ok || store.UsualTime(want) && want.Sub(o.ModTime).Abs() > coarsestTime {
		return false
	}
	return keeper.KeptTime(want).Equal(o.ModTime)
}

// sameTime compares two times at a precision.
func sameTime(a, b time.Time, unit time.Duration) bool {
	return a.Truncate(unit).Equal(b.Truncate(unit))
}

// sameDigits reports whether two times agree as far as both have digits. They may then be the same
// time, recorded by a tool that drops the rest, or two times within one second.
func sameDigits(a, b time.Time) bool { return sameTime(a, b, max(stepOf(a), stepOf(b))) }

// stepOf returns the coarsest common precision that can represent t.
func stepOf(t time.Time) time.Duration {
	for _, step := range []time.Duration{time.Second, time.Millisecond, time.Microsecond, 100} {
		if t.Nanosecond()%int(step) == 0 {
			return step
		}
	}
	return time.Nanosecond
}

// copyMayBeOlder reports whether dst may be a copy of an earlier version of an object in a bucket,
// although the times are equal. That is so if the object may have been uploaded after the copy
// began: within the same second, or with the same recorded time. A pass with the same selection and
// rule that began after the upload has settled the question for all later ones.
func (job *Job) copyMayBeOlder(src, dst *store.Object) bool {
	from := job.Source.Abilities()
	if job.Compare == "mtime" || src.ETag == "" || from.ExactModTime || from.Scheme == store.ListScheme {
		return false
	}
	unit := max(stepOf(src.ModTime), time.Millisecond)
	uploaded := src.ModTime.Add(min(unit, unitOf(job.Source))) // at the latest
	copying := time.Duration(src.Size/slowCopy) * time.Second
	later, known := job.writtenSince(dst, uploaded.Add(skewNoise+copying))
	if later || !known {
		return false
	}
	start, _ := job.Carried.window(src.Key, job.PrevStart, job.PrevEnd)
	if start.Before(uploaded) { // also if there is no previous pass
		return true
	}
	if job.List == nil && !job.Filter.selectsArrivals() {
		return false
	}
	// The previous pass may not have selected this key. Only a copy that clearly predates the upload
	// is compared, because nothing would end the comparisons of one that followed it closely.
	followed, _ := job.writtenSince(dst, src.ModTime.Add(-skewNoise))
	return !followed
}

// compareTimeOrContent decides by the time that dst was copied with, and by content where that time
// is inconclusive. want is the source's time and unit its precision.
func (n *Node) compareTimeOrContent(
	ctx context.Context, job *Job, src, dst *store.Object, want time.Time, unit time.Duration, lease Lease,
) (Verdict, error) {
	equal := job.copiedTime(dst, want, unit)
	switch {
	case equal && !job.copyMayBeOlder(src, dst):
		return Equal, nil
	case !equal && !job.mayBeRounded(dst, want):
		return Differs, nil
	}
	equal, _, err := n.sameBytes(ctx, job, src, dst, lease)
	if err != nil && (ctx.Err() != nil || isEnd(err)) {
		return Undecided, err
	}
	return equalIf(equal && err == nil), nil // what cannot be read is copied
}

// mayBeRounded reports whether the time in dst's metadata may be want as another tool recorded it,
// and comparing content is cheaper than a copy. It is cheaper only where later passes trust the
// listings. Other jobs copy the object once, which records the exact time.
func (job *Job) mayBeRounded(dst *store.Object, want time.Time) bool {
	have, ok := recordedTime(dst.Meta)
	return ok && sameDigits(have, want) && job.Compare != "mtime" && !job.Update && job.List == nil
}

package transfer

import (
	"context"
	"time"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// slowCopy is a pessimistic copy rate in bytes per second, used to estimate when a copy began.
const slowCopy = 1 << 20

// compareTimes compares the listed modification times. An object store lists only the upload time.
// If either store is an object store, different times are therefore inconclusive, and the times
// recorded in the metadata must be compared.
func compareTimes(job *Job, src, dst *store.Object) compare.Result {
	if src.ModTime.IsZero() {
		return compare.Undecided
	}
	unit := job.listedUnit(src)
	if !job.Destination.Abilities().KeepsModTime() {
		unit = compare.UnitOf(job.Destination)
	}
	equal := compare.HasTime(job.Destination, dst, src.ModTime, unit)
	switch {
	case equal && !job.copyMayBeOlder(src, dst):
		return compare.Equal
	case job.Source.Abilities().KeepsModTime() && job.Destination.Abilities().KeepsModTime():
		return compare.Differs
	}
	return compare.Undecided
}

// listedUnit returns the precision of a source object's ModTime. Every digit of a listed time is
// significant, but Stat returns only the whole seconds of Last-Modified. The copies of a watching
// job may have their time from a Stat.
func (job *Job) listedUnit(src *store.Object) time.Duration {
	if src.Meta == nil && !job.Watched {
		return time.Nanosecond
	}
	return compare.UnitOf(job.Source)
}

// copiedTime reports whether dst has the modification time that a copy would have set, which is the
// file's time on a file system and the time in the metadata elsewhere. unit is the precision of
// want.
func (job *Job) copiedTime(dst *store.Object, want time.Time, unit time.Duration) bool {
	if job.Destination.Abilities().KeepsModTime() {
		return compare.HasTime(job.Destination, dst, want, unit)
	}
	have, ok := compare.RecordedTime(dst.Meta)
	return ok && compare.SameTime(have, want, unit)
}

// copyMayBeOlder reports whether dst may be a copy of an earlier version of a bucket object even
// though their times are equal. This can happen if the object was uploaded after the copy began,
// either within the same second or with the same recorded time. Once a pass with the same filter
// and comparison rule has started after the upload, later passes no longer need to check.
func (job *Job) copyMayBeOlder(src, dst *store.Object) bool {
	from := job.Source.Abilities()
	if job.Compare == "mtime" || src.ETag == "" || from.VersionsByTime() || from.Scheme == store.ListScheme {
		return false
	}
	unit := max(compare.StepOf(src.ModTime), time.Millisecond)
	// the latest possible upload time
	uploaded := src.ModTime.Add(min(unit, compare.UnitOf(job.Source)))
	copying := time.Duration(src.Size/slowCopy) * time.Second
	later, known := job.writtenSince(dst, uploaded.Add(skewNoise+copying))
	if later || !known {
		return false
	}
	start, _ := job.Carried.Window(src.Key, job.PrevStart, job.PrevEnd)
	// The first condition is also true if there was no previous pass.
	if start.Before(uploaded) || job.Filter.TooYoung(src.ModTime, start) {
		return true
	}
	if job.List == nil && !job.Filter.SelectsArrivals() {
		return false
	}
	// The previous pass may not have selected this key. Compare the content only if the copy
	// clearly predates the upload. Otherwise a copy made just after the upload would be compared
	// again in every pass.
	followed, _ := job.writtenSince(dst, src.ModTime.Add(-skewNoise))
	return !followed
}

// compareTimeOrContent compares the modification time that dst was copied with, and falls back to
// comparing content if that is inconclusive. want is the source's time and unit is its precision.
func (e *taskEnv) compareTimeOrContent(ctx context.Context, src, dst *store.Object, want time.Time, unit time.Duration) (compare.Result, error) {
	equal := e.job.copiedTime(dst, want, unit)
	switch {
	case equal && !e.job.copyMayBeOlder(src, dst):
		return compare.Equal, nil
	case !equal && !e.job.mayBeRounded(dst, want):
		return compare.Differs, nil
	}
	return e.compareContent(ctx, src, dst)
}

// compareContent compares two objects of the same size by reading one or both of them.
func (e *taskEnv) compareContent(ctx context.Context, src, dst *store.Object) (compare.Result, error) {
	equal, _, err := e.contents().sameBytes(ctx, src, dst)
	if err != nil && (ctx.Err() != nil || request.IsAborted(err)) {
		return compare.Undecided, err
	}
	return compare.EqualIf(equal && err == nil), nil // if the comparison fails, copy the object
}

// mayBeRounded reports whether the time in dst's metadata may be want as rounded by another tool,
// and whether comparing content is cheaper than copying. Comparing is cheaper only if later passes
// can then trust the listings. Other jobs copy the object once, which records the exact time.
func (job *Job) mayBeRounded(dst *store.Object, want time.Time) bool {
	have, ok := compare.RecordedTime(dst.Meta)
	return ok && compare.SameDigits(have, want) && job.Compare != "mtime" && !job.Update && job.List == nil
}

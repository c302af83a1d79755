package transfer

import (
	"context"
	"time"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// sourceWindow allows for inaccurate store clocks. A source object is assumed to predate the
// previous pass only if it was modified at least this long before that pass began.
const sourceWindow = 300 * time.Second

// compare decides from the listings whether a key must be copied. It overrules compareListed for a
// key that failed in an earlier pass, or whose copy may never have been verified.
func (t *taskRun) compare(src, dst *store.Object) compare.Result {
	if t.job.Histories != nil {
		return compare.Undecided // every history gets a replay, which records its entries
	}
	if t.job.wouldEmptyMarker(src, dst) {
		return compare.Equal
	}
	v := compareListed(t.job, src, dst)
	if v == compare.Equal && (t.job.comparesXattrs(src) || t.job.comparesHeaders(src, dst)) {
		v = compare.Undecided
	}
	switch {
	case t.job.Type != TypeCopy || dst == nil || src.Kind == store.KindDir:
	case t.job.Carried.Failed(src.Key), t.job.Carried.Differs(src.Key), t.job.mayConflict(src, dst):
		return compare.Differs
	case v == compare.Equal && t.mayBeUnverified(src.Key, dst):
		if equal, known, _ := src.Sums.Match(dst.Sums); !known || !equal {
			return compare.Undecided
		}
	}
	return v
}

// compareListed compares the two listing entries for one key. dst is nil if the destination does
// not have the key.
func compareListed(job *Job, src, dst *store.Object) compare.Result {
	if dst == nil {
		return compare.Absent
	}
	if job.isFilledMarker(src) { // one pass copies it to report the loss; for a verify job it always differs
		return compare.EqualIf(job.Type != TypeVerify && !job.PrevStart.IsZero() && src.ModTime.Before(job.PrevStart.Add(skewNoise)))
	}
	if src.Kind != dst.Kind && (src.Kind == store.KindDir || dst.Kind == store.KindDir) {
		return compare.Differs
	}
	if src.Kind == store.KindDir {
		return compare.Equal
	}
	links := src.Kind == store.KindSymlink || dst.Kind == store.KindSymlink
	switch {
	case job.Type == TypeVerify && links: // links are always compared by target
		return compare.Links(src, dst)
	case job.Type == TypeVerify:
		return compareVerified(job, src, dst)
	}
	switch {
	case job.Compare == "always":
		return compare.Differs
	case job.skipsExisting():
		return compare.Equal
	}
	if links {
		return compare.Links(src, dst)
	}
	if src.Size != dst.Size {
		return compare.Differs
	}
	switch job.Compare {
	case "size":
		return compare.Equal
	case "mtime":
		return compareTimes(job, src, dst)
	case "etag", "checksum":
		if equal, known, _ := src.Sums.Match(dst.Sums); known {
			return compare.EqualIf(equal)
		}
		return compare.Undecided
	}
	return compareDefault(job, src, dst)
}

// compareVerified compares two listing entries for a verify job, which ignores modification times
// and relies only on content.
func compareVerified(job *Job, src, dst *store.Object) compare.Result {
	if job.Verify == verifyNone {
		return compare.Equal
	}
	if src.Size != dst.Size {
		return compare.Differs
	}
	switch how := job.verifyMode(src.Key); {
	case how == verifySize:
		return compare.Equal
	case how == verifyHeaders:
		return compare.Undecided
	case how == verifyReread && (src.Size > 0 || src.Kind != dst.Kind):
		return compare.Undecided
	case how == verifyReread:
		return compare.Equal
	}
	if equal, known, _ := job.matchProven(src, dst); known {
		return compare.EqualIf(equal)
	}
	if job.sampling() && (src.Sums.MD5 == "" || dst.Sums.MD5 == "") {
		// A sampling job reads only the sampled keys, so this key counts as equal.
		return compare.Equal
	}
	return compare.Undecided // the checksums may be missing, or may be ETags that are not MD5s
}

// compareDefault implements the default comparison rule, which docs/reference/comparison.md
// describes.
func compareDefault(job *Job, src, dst *store.Object) compare.Result {
	if equal, known, _ := src.Sums.Match(dst.Sums); known {
		return compare.EqualIf(equal)
	}
	if job.Destination.Abilities().KeepsModTime() {
		return compareTimes(job, src, dst)
	}
	if src.Sums.MD5 != "" && dst.Sums.MD5 != "" {
		// The checksums differ, but a listed ETag may not be an MD5, so a Stat has to decide.
		return compare.Undecided
	}
	// An object that the previous pass kept has not changed since, but still differs from the source.
	if !job.mayKeep() && job.untouched(src, dst) {
		return compare.Equal
	}
	return compare.Undecided
}

// sourceSince returns the time from which a change at the source may have been missed by the
// previous pass. It returns the zero time if there was no previous pass or the filter uses change
// times.
func (job *Job) sourceSince() time.Time {
	if job.PrevStart.IsZero() || job.Filter.SelectsArrivals() {
		return time.Time{}
	}
	return job.PrevStart.Add(-sourceWindow)
}

// untouched reports whether the listed times show that a key has not changed since the previous
// pass. That requires that the source object predates that pass, and that the destination object
// was written after the source object but before that pass ended. A file that was moved into place
// can keep an old modification time, so its change time is checked as well.
func (job *Job) untouched(src, dst *store.Object) bool {
	start, end := job.Carried.Window(src.Key, job.PrevStart, job.PrevEnd)
	// the job's key list may have changed
	if start.IsZero() || src.ModTime.IsZero() || job.List != nil || job.Filter.SelectsArrivals() {
		return false
	}
	if job.Filter.TooYoung(src.ModTime, start) { // that pass did not look at the object
		return false
	}
	if job.isDoubted(dst) {
		return false
	}
	if !src.ModTime.Before(start.Add(-sourceWindow)) || dst.ModTime.Before(src.ModTime.Add(job.Skew)) {
		return false
	}
	if !src.Written.Before(start.Add(-sourceWindow)) && !job.arrivedBefore(start, src, dst) {
		return false
	}
	return end.IsZero() || dst.ModTime.Before(job.foreignWritesFrom(end))
}

// foreignWritesFrom returns the time, by the destination's clock, after which an object may have
// been written by another client rather than by the previous pass. Its argument is the end of that
// pass, by the source's clock. If the listed time of that pass's last write is known, the result is
// accurate to the second.
func (job *Job) foreignWritesFrom(end time.Time) time.Time {
	ended := end.Add(job.Skew)
	from := ended.Add(-clockSlack)
	if last := job.PrevWrote; end.Equal(job.PrevEnd) && last.After(from) && last.Before(ended.Add(clockSlack)) {
		return last
	}
	return from
}

// arrivedBefore reports whether a file was moved into place before the given start of a pass, and
// has been copied since, as shown by a newer destination object. Without this check, the next pass
// would stat every file in a tree that was unpacked and then copied immediately.
func (job *Job) arrivedBefore(start time.Time, src, dst *store.Object) bool {
	return src.Written.Before(start.Add(-clockSlack)) && !dst.ModTime.Before(src.Written.Add(job.Skew))
}

// compareByStat calls compareContentByStat, and then compares the headers if they may be out of date.
func (t *taskRun) compareByStat(ctx context.Context, src, dst *store.Object) (compare.Result, contentCheck, *store.Object, error) {
	v, check, now, err := t.compareContentByStat(ctx, src, dst)
	if err == nil && v == compare.Equal && t.job.checksExisting(src) {
		v, now, err = t.compareRequested(ctx, src, now, &check)
	}
	if err == nil && v == compare.Equal && t.job.mayHaveNewHeaders(src, now) {
		v, err = t.compareHeaders(ctx, src, now, &check)
	}
	return v, check, now, err
}

// compareContentByStat decides a comparison that the listings left undecided, with at most one Stat of
// each store. It returns the current destination object, or nil if that no longer exists. Unless
// there is an error, the result is never Undecided: when in doubt, the object is copied. If the
// object's earlier write was never verified, or the job hashes files, the second result describes
// the check that decided the comparison. Otherwise that result is zero.
func (t *taskRun) compareContentByStat(
	ctx context.Context, src, dst *store.Object,
) (v compare.Result, check contentCheck, now *store.Object, err error) {
	found := *dst
	// A changed key, or one from a key list, has just been looked up, so it needs no second request.
	if t.job.List == nil && !t.job.Follower || dst.Meta == nil {
		found, err = t.requests.Destination().Stat(ctx, dst.Key)
	}
	if store.ClassOf(err) == store.NotFound {
		return compare.Absent, check, nil, nil
	}
	if store.IsDenied(err) && t.job.Type == TypeCopy {
		return t.compareDenied(ctx, src, dst, err)
	}
	if err != nil {
		return compare.Undecided, check, dst, err
	}
	if t.job.comparesXattrs(src) {
		if reason, err := t.xattrDifference(ctx, src, &found); reason != "" || err != nil {
			return compare.Differs, contentCheck{note: reason}, &found, err
		}
	}
	onlyProperties := t.job.comparesXattrs(src) || t.job.comparesHeaders(src, &found)
	if onlyProperties && compareListed(t.job, src, &found) == compare.Equal && !t.mayBeUnverified(src.Key, &found) {
		return compare.Equal, check, &found, nil
	}
	if t.job.hashesFiles() && t.job.holdsOtherType(src, &found) {
		return compare.Differs, check, &found, nil
	}
	hashes := t.job.hashesFiles() && found.Kind == store.KindObject
	if src.Kind == store.KindObject && (hashes || t.mayBeUnverified(src.Key, &found)) {
		v, check, err = t.compareUnverified(ctx, src, &found)
		return v, check, &found, err
	}
	v, err = t.compareObjects(ctx, src, &found)
	return v, check, &found, err
}

func (e *taskEnv) compareObjects(ctx context.Context, src, dst *store.Object) (compare.Result, error) {
	if src.Kind == store.KindSymlink || dst.Kind == store.KindSymlink {
		return e.compareLinkStats(ctx, src, dst)
	}
	if src.Size != dst.Size {
		return compare.Differs, nil
	}
	unit := e.job.listedUnit(src)
	// some sources report no time
	byTime := e.job.Compare != "etag" && e.job.Compare != "checksum" && !src.ModTime.IsZero()
	if equal, known, _ := src.Sums.Match(dst.Sums); known {
		return compare.EqualIf(equal), nil
	}
	// If two MD5s differ and one comes from a listing, it may not be a real MD5. Matching times
	// must not override the difference, so the source is statted.
	differ := src.Sums.MD5 != "" && dst.Sums.MD5 != ""
	fromDisk := e.job.Source.Abilities().KeepsModTime()
	if byTime && !differ && (fromDisk || e.job.copiedTime(dst, src.ModTime, unit)) {
		return e.compareTimeOrContent(ctx, src, dst, src.ModTime, unit)
	}
	if fromDisk {
		return compare.Differs, nil
	}
	full, err := e.statSource(ctx, src)
	if err != nil {
		return compare.Undecided, err
	}
	if equal, known, _ := full.Sums.Match(dst.Sums); known {
		return compare.EqualIf(equal && full.Size == dst.Size), nil
	}
	if full.Size != dst.Size {
		return compare.Differs, nil
	}
	if _, timed := compare.RecordedTime(dst.Meta); !byTime || !timed && !e.job.Destination.Abilities().KeepsModTime() {
		return e.compareUntimed(ctx, &full, dst)
	}
	if compare.SameTime(full.ModTime, src.ModTime, compare.UnitOf(e.job.Source)) {
		full.ModTime = src.ModTime // the time in the listing may be more precise
	}
	want, recorded := compare.RecordedTime(full.Meta)
	if recorded {
		unit = time.Nanosecond
	} else {
		want = full.ModTime
	}
	return e.compareTimeOrContent(ctx, &full, dst, want, unit)
}

// compareUntimed compares two objects of the same size that have neither a common checksum nor a time
// to compare. Such an object is copied, which records its time, unless KMS has hidden the checksums. A
// copy cannot always foresee that, so it might be repeated in every pass.
func (e *taskEnv) compareUntimed(ctx context.Context, src, dst *store.Object) (compare.Result, error) {
	if hasOwnKey(src) || hasOwnKey(dst) {
		return e.compareContent(ctx, src, dst)
	}
	// A store stops taking ETags for MD5s once it has seen KMS, but equal ones still prove equal content.
	equal, _, _ := store.SumsOfETag(src.ETag).Match(store.SumsOfETag(dst.ETag))
	return compare.EqualIf(equal && e.job.Source.Abilities().Scheme != store.ListScheme), nil
}

// hashesFiles reports whether the job compares checksums and has a file system on one side. A file
// system stores no checksums, so they have to be computed.
func (job *Job) hashesFiles() bool {
	return job.Type == TypeCopy && job.Compare == "checksum" && (job.Source.Abilities().HasCheapReads() || job.Destination.Abilities().HasCheapReads())
}

// holdsOtherType reports whether src is a regular object and dst, which comes from a Stat, is a
// special file or represents a link where the source has a file. Their contents may still be equal.
func (job *Job) holdsOtherType(src, dst *store.Object) bool {
	if src.Kind != store.KindObject {
		return false
	}
	return dst.Kind == store.KindSkipped || representsLink(dst) && job.Source.Abilities().HasDirectories()
}

// representsLink reports whether the metadata of o marks it as a symbolic link in an object store.
func representsLink(o *store.Object) bool {
	return o.Meta != nil && o.Meta.User[store.KindKey] == store.KindValueSymlink
}

// compareLinkStats compares a symbolic link with another link, or with the object that represents a
// link in an object store.
func (e *taskEnv) compareLinkStats(ctx context.Context, src, dst *store.Object) (compare.Result, error) {
	if src.Kind == store.KindSymlink {
		return compare.EqualIf(compare.SameLink(src, dst)), nil
	}
	full, err := e.statSource(ctx, src)
	if err != nil {
		return compare.Undecided, err
	}
	return compare.EqualIf(compare.SameLink(&full, dst)), nil
}

// statSource stats the source object o and returns the result under o's destination key.
func (e *taskEnv) statSource(ctx context.Context, o *store.Object) (store.Object, error) {
	now, err := e.requests.Source().Stat(ctx, o.Name())
	if o.Origin != "" {
		now.Key, now.Origin = o.Key, o.Origin
	}
	return now, err
}

package transfer

import (
	"context"
	"time"

	"github.com/bucketbrigade/brigade/transfer/access"
	"github.com/bucketbrigade/brigade/transfer/backlog"
	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/internal/verify"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// sourceWindow allows for inaccurate store clocks. A source object is assumed to predate the
// previous pass only if it was modified at least this long before that pass began.
const sourceWindow = 300 * time.Second

// scanEntry is one key that a scan has read, with its listing entries. src is nil if only the
// destination has the key.
type scanEntry struct {
	src     *store.Object
	dst     *store.Object
	verdict compare.Result
	reason  string // why the filter or the lister excluded the key; "" if neither did
	size    int64  // for an Unseen key, the size in the list; see keylist.Entry.Size
	// attributes is zero unless the verdict is Equal, and an earlier pass has compared the attributes of the
	// same two files.
	attributes record.EqualAttributes
}

// isSettled reports whether the listings show that an equal key's properties need no refresh either.
func (l *scanEntry) isSettled(t *taskRun) bool {
	return l.attributes.Scope != "" || t.hasListedTags(l.src, l.dst, l.verdict)
}

// classifyNext is classify for the pair that j has just returned. It leaves a new key undecided if
// the listings cannot rule out that the key would hide others, so that only those keys cost a request.
func (t *taskRun) classifyNext(j *listing.Joiner, p listing.Pair) scanEntry {
	l := t.classify(p)
	if l.verdict == compare.Absent && t.mayHideKeys(j, p.Src.Key) {
		l.verdict, l.dst = compare.Undecided, &store.Object{Key: p.Src.Key}
	}
	return l
}

// mayHideKeys reports whether the listings leave open that writing a new key would hide keys below it.
func (t *taskRun) mayHideKeys(j *listing.Joiner, key string) bool {
	switch {
	case !t.mustKeepChildren(), j.Dst == nil:
		return false
	case t.job.keepsExtras() && j.Dst.MayHaveKeysBelow(key):
		return true
	}
	return t.job.selectsNested() && j.Src.MayHaveKeysBelow(key)
}

// classify filters a key that the source lists, and compares it with the destination's entry.
func (t *taskRun) classify(p listing.Pair) scanEntry {
	l := scanEntry{src: p.Src, dst: p.Dst}
	if p.Src.Err != nil {
		// An unreadable directory such as lost+found is not an error if all of it is excluded.
		if reason := t.job.Filter.FolderReason(p.Src.Key); reason != "" {
			p.Src.Kind, p.Src.Reason, p.Src.Err = store.KindSkipped, reason, nil
		}
	}
	if p.Src.Err != nil {
		l.reason = "unreadable"
	} else {
		l.reason = t.job.excludeReason(p.Src)
	}
	if l.reason == "" && t.job.Destination != nil {
		l.verdict = t.objects.compareListed(p.Src, p.Dst, "")
		if l.verdict == compare.Equal {
			l.attributes = t.unchangedAttributes(p.Src, p.Dst)
		}
	}
	return l
}

// excludeReason returns why a source object must not be copied, or "" if it may be.
func (job *Job) excludeReason(o *store.Object) string {
	// called even for skipped entries, to mark matching patterns as used
	reason := job.Filter.SourceReason(o)
	if o.Kind == store.KindSkipped {
		return o.Reason
	}
	if reason == "" {
		return job.rules().RootMarkerReason(o)
	}
	return reason
}

// compareListed implements objectHandler. It overrules compareByRule for a key that failed earlier,
// or whose copy may never have been verified.
func (h *copyHandler) compareListed(src, dst *store.Object, failedClass string) compare.Result {
	if dst == nil {
		return compare.Absent
	}
	if h.job.wouldEmptyMarker(src, dst) {
		return compare.Equal
	}
	v := h.withProperties(h.compareByRule(src, dst), src, dst)
	switch {
	case src.Kind == store.KindDir:
		return v
	case h.mustReplace(src, dst), h.retriesCopy(v, src, dst, failedClass):
		return compare.Differs
	case v == compare.Equal && h.needsContentCheck(src, dst):
		return compare.Undecided
	}
	return v
}

// mustReplace reports whether a key goes to the copy whatever the comparison rule says.
func (h *copyHandler) mustReplace(src, dst *store.Object) bool {
	switch {
	case h.job.Carried.Failed(src.Key): // An earlier pass may have left a corrupt copy.
		return true
	case h.job.Carried.Differs(src.Key): // A verify job has found a difference.
		return true
	case h.mayConflict(src, dst): // The copy examines the object, and reports the conflict.
		return true
	}
	return h.policy.renewsStamps && h.job.hasOldStamp(src, dst)
}

// retriesCopy reports whether a key that has failed in this pass is copied again. A retry skips it only
// if the checksums match, and the copy was not found to be corrupt. v is the result of the comparison rule.
func (h *copyHandler) retriesCopy(v compare.Result, src, dst *store.Object, failedClass string) bool {
	failed := h.task.Retry || failedClass != ""
	switch {
	case !failed, !h.job.distrusts(failedClass):
		return false
	case failedClass == string(store.Mismatch):
		return true
	}
	return v != compare.Equal || !hasEqualSums(src, dst)
}

// needsContentCheck reports whether the listings are too weak a proof for two objects that seem equal.
func (h *copyHandler) needsContentCheck(src, dst *store.Object) bool {
	if !hasEqualSums(src, dst) && h.mayBeUnverified(src, dst) {
		return true
	}
	return h.lacksProof(src, dst) || h.awaitsSighting(dst)
}

// hasEqualSums reports whether a common checksum shows that two objects are equal.
func hasEqualSums(src, dst *store.Object) bool {
	equal, _, _ := src.Sums.Match(dst.Sums)
	return equal
}

// withProperties returns v, or Undecided if v is Equal but the properties of the two objects still
// have to be compared.
func (e *taskEnv) withProperties(v compare.Result, src, dst *store.Object) compare.Result {
	if v == compare.Equal && (e.examinesProperties(src, dst) || e.mayBeTooOpen(src, dst)) {
		return compare.Undecided
	}
	return v
}

// examinesProperties reports whether two objects need requests although their content is equal.
func (e *taskEnv) examinesProperties(src, dst *store.Object) bool {
	return e.comparesAttributes(src, dst) || e.comparesHeaders(src, dst) || e.mayBeAbandonedCopy(src, dst)
}

// compareByRule implements objectHandler.
func (h *copyHandler) compareByRule(src, dst *store.Object) compare.Result {
	job := h.job
	switch {
	case job.rules().IsFilledMarker(src): // one pass copies it to report the loss
		return compare.EqualIf(!job.PrevStart.IsZero() && src.ModTime.Before(job.PrevStart.Add(skewNoise)))
	case src.Kind == store.KindDir || dst.Kind == store.KindDir:
		return compare.EqualIf(src.Kind == dst.Kind)
	case job.Compare == "always":
		return compare.Differs
	case h.policy.skipsExisting:
		return compare.Equal
	case src.Kind == store.KindSymlink || dst.Kind == store.KindSymlink:
		return compare.Links(src, dst)
	case src.Size != dst.Size:
		return compare.Differs
	}
	switch job.Compare {
	case "size":
		return compare.Equal
	case "aws":
		if job.awsKeeps(src, dst) {
			return compare.Equal
		}
	case "mtime":
		return h.compareTimes(src, dst)
	case "etag", "checksum":
		if equal, known, _ := src.Sums.Match(dst.Sums); known {
			return compare.EqualIf(equal)
		}
		return compare.Undecided
	}
	v := h.compareDefault(src, dst)
	if v == compare.Undecided && h.provenEarlier(src, dst) {
		return compare.Equal
	}
	return v
}

// awsKeeps reports whether "aws s3 sync" would leave dst alone, given that its size is that of src.
// The rule for downloads is reversed: only a file that is newer than its object is replaced. See
// compare_time in aws-cli's customizations/s3/syncstrategy/base.py.
func (job *Job) awsKeeps(src, dst *store.Object) bool {
	if job.hasDirectories() && !job.Source.Abilities().HasDirectories() {
		return !dst.ModTime.After(src.ModTime)
	}
	return !dst.ModTime.Before(src.ModTime)
}

// compareDefault implements the default comparison rule, which docs/reference/comparison.md
// describes.
func (e *taskEnv) compareDefault(src, dst *store.Object) compare.Result {
	if equal, known, _ := src.Sums.Match(dst.Sums); known {
		return compare.EqualIf(equal)
	}
	if e.job.Destination.Abilities().KeepsModTime() {
		return e.compareTimes(src, dst)
	}
	if src.Sums.MD5 != "" && dst.Sums.MD5 != "" {
		// The checksums differ, but a listed ETag may not be an MD5, so a Stat has to decide.
		return compare.Undecided
	}
	// An object that the previous pass kept has not changed since, but still differs from the source.
	if !e.policy.mayKeep && e.job.untouched(src, dst) && e.changeSinceRecord(src, dst) == Unchanged {
		return compare.Equal
	}
	return compare.Undecided
}

// untouched reports whether the listed times show that a key has not changed since the previous
// pass. That requires that the source object predates that pass, and that the destination object
// was written after the source object but before that pass ended. A file that was moved into place
// can keep an old modification time, so its change time is checked as well. Times alone prove nothing;
// see changeSinceRecord.
func (job *Job) untouched(src, dst *store.Object) bool {
	start, end := job.Carried.Window(src.Key, job.PrevStart, job.PrevEnd)
	cutoff := start.Add(-sourceWindow)
	switch {
	case start.IsZero(), src.ModTime.IsZero(): // There are no times to compare.
		return false
	case job.selectionVaries(), job.Filter.TooYoung(src.ModTime, start): // That pass may have left the key out.
		return false
	case job.isDoubted(dst):
		return false
	case !src.ModTime.Before(cutoff): // The source may have changed since.
		return false
	case dst.ModTime.Before(src.ModTime.Add(job.Skew)) && !job.isOfUpload(src, dst): // The copy is older.
		return false
	case !src.Written.Before(cutoff) && !job.arrivedBefore(start, src, dst): // An old file was moved into place.
		return false
	}
	return end.IsZero() || dst.ModTime.Before(job.foreignWritesFrom(end))
}

// selectionVaries reports whether two passes with the same options may select different unchanged keys.
func (job *Job) selectionVaries() bool {
	return job.List != nil || job.Filter.SelectsArrivals()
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

// comparesXattrs reports whether the attributes of two otherwise equal objects must be compared.
func (e *taskEnv) comparesXattrs(src *store.Object) bool {
	return e.policy.comparesProperties && e.job.rules().ComparesXattrs(src)
}

// comparesHeaders reports whether the headers of two objects with equal content must be compared.
func (e *taskEnv) comparesHeaders(src, dst *store.Object) bool {
	return e.checksExisting(src) || e.mayHaveNewHeaders(src, dst) || e.completesCopy(src)
}

// mayHaveNewHeaders reports whether the job refreshes headers, and those of either object may have changed.
func (e *taskEnv) mayHaveNewHeaders(src, dst *store.Object) bool {
	switch {
	case e.refreshesFolder(src):
		return e.job.hasOldStamp(src, dst) || e.folderMayDiffer(src, dst)
	case !e.policy.refreshesHeaders || src.Kind != store.KindObject:
		return false
	case e.job.PropertiesDue, e.job.writtenSinceLastPass(src), e.lacksHeaderEvidence(src, dst):
		return true
	case e.differsFromRecord(src, dst): // An older version may have become current.
		return true
	}
	sinceCopy := !src.ModTime.Before(dst.ModTime.Add(-e.job.Skew - clockSlack))
	if e.job.Same.Stamps && hasStamp(src, dst) {
		sinceCopy = e.job.PrevStart.IsZero() && !e.job.isOfUpload(src, dst)
	} else if e.policy.provesCopies && e.changedSinceRecorded(src, dst) {
		return true // A rehearsal may have written the same content to the destination, with other headers.
	}
	return sinceCopy && !e.provenEarlier(src, dst)
}

// writtenSinceLastPass reports whether src may have been written since the previous pass began. A write
// during a copy is older than the copy, but not older than the pass that made it.
func (job *Job) writtenSinceLastPass(src *store.Object) bool {
	return !job.PrevStart.IsZero() && !src.ModTime.Before(job.PrevStart.Add(-clockSlack))
}

// checksExisting reports whether an existing copy of src must have the requested values. With
// "compare: missing", the object may not be a copy at all.
func (e *taskEnv) checksExisting(src *store.Object) bool {
	want := e.job.rules().RequestedFor(src)
	if want == nil || want.OnlyCopied && want.Lock == (store.VersionLock{}) {
		return false
	}
	return e.job.Histories == nil && e.policy.comparesProperties
}

// rewritesExisting reports whether an existing copy of src must have more than the requested lock.
func (e *taskEnv) rewritesExisting(src *store.Object) bool {
	return e.checksExisting(src) && !e.job.Requested.OnlyCopied
}

// compareByStat calls compareContentByStat, and then compares the headers if they may be out of date.
func (t *taskRun) compareByStat(ctx context.Context, src, dst *store.Object) (compare.Result, contentCheck, *store.Object, error) {
	if t.refreshesFolder(src) {
		return t.compareFolders(ctx, src)
	}
	v, check, now, err := t.compareContentByStat(ctx, src, dst)
	mayDifferOnlyInTime := v == compare.Differs && check.by == "" && check.note == ""
	if err == nil && mayDifferOnlyInTime && t.job.Compare == "rclone" {
		v, check, err = t.compareTouched(ctx, src, now)
	}
	if err == nil && v == compare.Equal && t.rewritesExisting(src) {
		v, now, err = t.compareRequested(ctx, src, now, &check)
	}
	if err == nil && v == compare.Equal && t.mayHaveNewHeaders(src, now) {
		v, err = t.compareHeaders(ctx, src, now, &check)
	}
	if err == nil && v == compare.Equal && t.completesCopy(src) {
		v, err = t.compareComplete(ctx, src, now, &check)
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
	if check, proven := t.proveRecovered(ctx, src, dst); proven {
		return compare.Equal, check, dst, nil
	}
	found := *dst
	if !t.policy.looksUpKeys || dst.Meta == nil {
		found, err = t.requests.Destination().Stat(ctx, dst.Key)
	}
	if store.ClassOf(err) == store.NotFound {
		return compare.Absent, check, nil, nil
	}
	if store.IsDenied(err) && t.policy.comparesDenied {
		return t.compareDenied(ctx, src, dst, err)
	}
	if err != nil {
		return compare.Undecided, check, dst, err
	}
	if t.policy.renewsStamps && t.job.hasOldStamp(src, &found) {
		return compare.Differs, check, &found, nil
	}
	if t.comparesXattrs(src) {
		reason, err := t.xattrDifference(ctx, src, &found)
		if err != nil || reason != "" && !t.keepsSwitchedRights(src) {
			return compare.Differs, contentCheck{note: reason}, &found, err
		}
	}
	unverified := t.mayBeUnverified(src, &found)
	if !unverified && t.provesContent(src, &found) && !t.provenEarlier(src, &found) {
		v, check, err = t.compareAndProve(ctx, src, &found)
		return v, check, &found, err
	}
	if !unverified && t.listingsMaySuffice(src, &found) && t.objects.compareByRule(src, &found) == compare.Equal {
		return compare.Equal, check, &found, nil
	}
	if t.policy.hashesFiles && t.job.stores().HoldsOtherType(src, &found) {
		return compare.Differs, check, &found, nil
	}
	hashes := t.policy.hashesFiles && found.Kind == store.KindObject
	if src.Kind == store.KindObject && (hashes || unverified) {
		v, check, err = t.compareUnverified(ctx, src, &found)
		return v, check, &found, err
	}
	v, err = t.compareObjects(ctx, src, &found)
	return v, check, &found, err
}

// listingsMaySuffice reports whether a key may be undecided although the comparison rule finds it equal. A
// list cut does not record why a key is undecided.
func (t *taskRun) listingsMaySuffice(src, dst *store.Object) bool {
	switch {
	case t.examinesProperties(src, dst), t.job.RecordMD5: // Only properties are needed.
		return true
	case t.restricter != nil && dst.Rights.Known: // The copy may only have to be restricted.
		return true
	case dst.Kind == store.KindDir && t.job.hasDirectories(): // Its time changes with its entries.
		return true
	case t.job.Compare == "default" && t.provenEarlier(src, dst):
		return true
	}
	return t.awaitsSighting(dst)
}

func (e *taskEnv) compareObjects(ctx context.Context, src, dst *store.Object) (compare.Result, error) {
	if src.Kind == store.KindSymlink || dst.Kind == store.KindSymlink {
		return e.compareLinkStats(ctx, src, dst)
	}
	if src.Size != dst.Size {
		return compare.Differs, nil
	}
	unit := e.listedUnit(src)
	// some sources report no time
	byTime := e.job.Compare != "etag" && e.job.Compare != "checksum" && !src.ModTime.IsZero()
	if equal, known, _ := src.Sums.Match(dst.Sums); known {
		return compare.EqualIf(equal), nil
	}
	// If two MD5s differ and one comes from a listing, it may not be a real MD5. Matching times
	// must not override the difference, so the source is statted.
	differ := src.Sums.MD5 != "" && dst.Sums.MD5 != ""
	fromDisk := e.job.Source.Abilities().KeepsModTime()
	timesDecide := byTime && !differ
	if timesDecide && (fromDisk || e.job.rules().CopiedTime(dst, src.ModTime, unit)) {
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
	want, recorded := e.job.rules().RecordedSourceTime(&full)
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
	if properties.HasOwnKey(src) || properties.HasOwnKey(dst) {
		return e.compareContent(ctx, src, dst)
	}
	// A store stops taking ETags for MD5s once it has seen KMS, but equal ones still prove equal content.
	equal, _, _ := store.SumsOfETag(src.ETag).Match(store.SumsOfETag(dst.ETag))
	return compare.EqualIf(equal && e.job.Source.Abilities().Scheme != store.ListScheme), nil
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
	return proof.StatSource(ctx, e.requests, o)
}

// sourceErr marks err as coming from the source, and isSourceErr finds that mark.
func sourceErr(err error) error { return handler.FromSource(err) }

func isSourceErr(err error) bool { return handler.IsFromSource(err) }

// compareTimes compares the listed modification times. An object store lists only the upload time.
// If either store is an object store, different times are therefore inconclusive, and the times
// recorded in the metadata must be compared.
func (e *taskEnv) compareTimes(src, dst *store.Object) compare.Result {
	if src.ModTime.IsZero() {
		return compare.Undecided
	}
	unit := e.listedUnit(src)
	if !e.job.Destination.Abilities().KeepsModTime() {
		unit = compare.UnitOf(e.job.Destination)
	}
	equal := compare.HasTime(e.job.Destination, dst, src.ModTime, unit)
	switch {
	case equal && !e.copyMayBeOlder(src, dst):
		return compare.Equal
	case e.job.Source.Abilities().KeepsModTime() && e.job.Destination.Abilities().KeepsModTime():
		return compare.Differs
	}
	return compare.Undecided
}

// listedUnit returns the precision of a source object's ModTime. Every digit of a listed time is
// significant, but Stat returns only the whole seconds of Last-Modified.
func (e *taskEnv) listedUnit(src *store.Object) time.Duration {
	if src.Meta == nil && !e.policy.timesFromStat {
		return time.Nanosecond
	}
	return compare.UnitOf(e.job.Source)
}

// copyMayBeOlder reports whether dst may be a copy of an earlier version of a bucket object even
// though their times are equal. This can happen if the object was uploaded after the copy began,
// either within the same second or with the same recorded time. Once a pass with the same filter
// and comparison rule has started after the upload, later passes no longer need to check. For a URL, only
// the record of the previous pass can show that the object is another one.
func (e *taskEnv) copyMayBeOlder(src, dst *store.Object) bool {
	job, from := e.job, e.job.Source.Abilities()
	switch {
	case job.Compare == "mtime", job.Compare == "rclone": // These rules trust equal times.
		return false
	case from.Scheme == store.ListScheme: // The time may be that of many files.
		return e.changeSinceRecord(src, dst) == SourceReplaced
	case src.ETag == "", from.VersionsByTime(): // The time is not that of an upload.
		return false
	case job.isOfUpload(src, dst):
		return false
	case e.changeSinceRecord(src, dst) == SourceReplaced: // Its time may be old, or the copy's ctime new.
		return true
	}
	unit := max(compare.StepOf(src.ModTime), time.Millisecond)
	// the latest possible upload time
	uploaded := src.ModTime.Add(min(unit, compare.UnitOf(job.Source)))
	copying := proof.CopyTime(src)
	later, known := job.writtenSince(dst, uploaded.Add(skewNoise+copying))
	if later || !known {
		return false
	}
	start, _ := job.Carried.Window(src.Key, job.PrevStart, job.PrevEnd)
	// The first condition is also true if there was no previous pass.
	if start.Before(uploaded) || job.Filter.TooYoung(src.ModTime, start) {
		return true
	}
	if !job.selectionVaries() {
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
	equal := e.job.rules().CopiedTime(dst, want, unit)
	switch {
	case equal && !e.copyMayBeOlder(src, dst):
		return compare.Equal, nil
	case !equal && !e.job.mayBeRounded(dst, want):
		return compare.Differs, nil
	}
	return e.compareContent(ctx, src, dst)
}

// compareContent compares two objects of the same size by reading one or both of them.
func (e *taskEnv) compareContent(ctx context.Context, src, dst *store.Object) (compare.Result, error) {
	if e.policy.defersContent {
		return compare.Undecided, nil
	}
	equal, _, err := e.contents().SameBytes(ctx, src, dst)
	if err != nil && (ctx.Err() != nil || request.IsAborted(err)) {
		return compare.Undecided, err
	}
	return compare.EqualIf(equal && err == nil), nil // if the comparison fails, copy the object
}

// mayBeRounded reports whether the time in dst's metadata may be want as rounded by another tool,
// and whether comparing content is cheaper than copying. Comparing is cheaper only if later passes
// can then trust the listings. Other jobs copy the object once, which records the exact time.
func (job *Job) mayBeRounded(dst *store.Object, want time.Time) bool {
	if job.Compare == "mtime" || job.Update || job.List != nil {
		return false
	}
	have, ok := compare.RecordedTime(dst.Meta)
	return ok && compare.SameDigits(have, want)
}

// Size and modification time identify a destination object only if its write was verified. An
// object that was corrupted on the way can have the right size, and its modification time is the
// one that Brigade set. The following functions compare such objects by content.

// distrusts reports whether the destination object can no longer be trusted after its key failed
// with the given class. With "compare: missing", existing objects are accepted as they are, unless
// a mismatch shows that this job may have written the object.
func (job *Job) distrusts(class string) bool {
	return job.Compare != "missing" || class == string(store.Mismatch)
}

// mayBeUnverified reports whether this job may have written a destination object without verifying
// it afterward. The times cannot rule that out for the last copies of the previous pass, but their records can.
func (t *taskRun) mayBeUnverified(src, dst *store.Object) bool {
	if !t.task.Takeover && t.job.Carried == nil {
		return false // the common case
	}
	if !t.policy.doubtsWrites || dst.Kind != store.KindObject {
		return false
	}
	since, doubted := t.job.Carried.Since(src.Key)
	if t.task.Takeover && !doubted {
		since, doubted = t.startTime(), true
	}
	return doubted && t.job.mayHaveWrittenSince(src, dst, since) && !t.provenEarlier(src, dst)
}

// mayHaveWrittenSince reports whether the job may have stored dst, the copy of src, at or after a time on
// the source's clock.
func (job *Job) mayHaveWrittenSince(src, dst *store.Object, since time.Time) bool {
	written, known := job.writtenSince(dst, since.Add(-clockSlack))
	return written || !known || job.mayHaveStamped(src, dst)
}

// clockSlack is the allowed error in the clock offset between the source and the destination, which
// is measured when a pass begins. Stores report their time in whole seconds, and the response takes
// a round trip.
const clockSlack = 10 * time.Second

// writtenSince is like proof.Stores.WrittenSince, for a time on the source's clock.
func (job *Job) writtenSince(dst *store.Object, since time.Time) (written, known bool) {
	return job.stores().WrittenSince(dst, since.Add(job.Skew))
}

// compareUnverified compares the content of an object whose write may never have been verified, or
// whose job hashes files. It uses a checksum that both stores report, or else reads the content. It
// also returns the check that decided the result. If the content cannot be read, the object is
// copied again.
func (t *taskRun) compareUnverified(ctx context.Context, src, dst *store.Object) (v compare.Result, check contentCheck, err error) {
	if src.Size != dst.Size {
		return compare.Differs, check, nil
	}
	if equal, known, by := src.Sums.Match(dst.Sums); known {
		return compare.EqualIf(equal), contentCheck{by: by}, nil
	}
	full, err := t.statSource(ctx, src)
	if err != nil {
		return compare.Undecided, check, err
	}
	if full.Size != dst.Size {
		return compare.Differs, check, nil
	}
	if t.policy.hashesFiles && proof.RepresentsLink(&full) && isPlainObject(dst) {
		return compare.Differs, check, nil // the copy of a link is a link, not a file that holds its target
	}
	if equal, known, by := full.Sums.Match(dst.Sums); known {
		return compare.EqualIf(equal), contentCheck{by: by}, nil
	}
	equal, read, err := t.contents().CompareBytes(ctx, &full, dst)
	switch {
	case err == nil:
		return compare.EqualIf(equal), contentCheck{by: read.By, sums: read.Sums}, nil
	case ctx.Err() != nil || request.IsAborted(err):
		return compare.Undecided, check, err
	}
	return compare.Differs, check, nil
}

// isPlainObject reports whether o is neither a directory, nor a link, nor an object that represents a link.
func isPlainObject(o *store.Object) bool {
	return o.Kind == store.KindObject && !proof.RepresentsLink(o)
}

// copiedAgain is the reason recorded for a key that was copied because it failed in an earlier
// pass.
const copiedAgain = "failed in the previous pass"

// LoadBacklog reads the work that earlier passes of a job left undone. See [backlog.Load].
func LoadBacklog(ctx context.Context, spool Spool, job *Job, undone []backlog.Entry, unread func(error)) (*backlog.Backlog, error) {
	return backlog.Load(ctx, spool, backlog.Options{FromList: job.List != nil, Distrusts: job.distrusts}, undone, unread)
}

// compareDenied is compareByStat for a destination object whose Stat failed with the error denied.
func (t *taskRun) compareDenied(ctx context.Context, src, dst *store.Object, denied error) (compare.Result, contentCheck, *store.Object, error) {
	if dst.Size < 0 { // a list cut has only the ETag
		listed, err := t.job.learned.Access.Find(ctx, t.requests.Destination(), dst.Key, denied)
		if store.ClassOf(err) == store.NotFound {
			return compare.Absent, contentCheck{}, nil, nil
		}
		if err != nil {
			return compare.Undecided, contentCheck{}, dst, err
		}
		dst = &listed
	}
	t.job.learned.Access.WarnOnce(t.engine.Log, t.job.ID, denied)
	if t.policy.skipsExisting { // nothing shows that this job wrote the object
		return compare.Equal, contentCheck{}, dst, nil
	}
	full, err := t.statSource(ctx, src)
	if err != nil {
		return compare.Undecided, contentCheck{}, dst, sourceErr(err)
	}
	unverified := t.mayBeUnverified(src, dst) || t.differsFromRecord(src, dst)
	how := access.Comparison{
		Skew: t.job.Skew, Rule: t.job.Compare, Unverified: unverified, Hash: t.contents().ReadSource,
	}
	v, err := how.Compare(ctx, &full, dst)
	if ctx.Err() == nil && !request.IsAborted(err) {
		err = nil // the copy reports a source that cannot be read
	}
	if v.Result != compare.Equal {
		return v.Result, contentCheck{note: v.Reason}, dst, err
	}
	check := contentCheck{by: v.By, sums: v.Sums, note: record.ReasonListedChecksum}
	if v.By == "" {
		check.note = record.ReasonListedTime
	}
	return compare.Equal, check, dst, nil
}

// errNotLookedUp is the result of looking up a key at a destination that may only be written.
var errNotLookedUp = &store.Error{Op: "stat", Class: store.NotFound}

// lookUp returns the destination object at key. If it cannot be read, the result is its listing
// entry, which may be a few seconds old unless fresh is set. A job with WriteOnly, which overwrites
// every object, finds none.
func (e *taskEnv) lookUp(ctx context.Context, key string, fresh bool) (store.Object, error) {
	switch {
	case e.job.WriteOnly:
		return store.Object{}, errNotLookedUp
	case fresh:
		return listing.Stat(ctx, e.requests.Destination(), key)
	}
	return e.job.learned.Access.Stat(ctx, e.requests.Destination(), key)
}

// contentCheck describes a comparison of the content of two objects.
type contentCheck struct {
	by   string          // the name of the check that decided the result
	sums store.Checksums // the checksums of the data that was read; zero if none was
	note string          // the reason to record if a denied request weakened the comparison; otherwise ""

	staleHeaders bool                // the content is equal, but the headers differ as note describes
	rewrite      *properties.Rewrite // set if the content is equal, but the object lacks a requested value
	headers      *headerFindings     // nil unless the headers were compared and are current
}

// stores returns the job's stores in the form that package proof needs.
func (job *Job) stores() proof.Stores {
	return proof.Stores{Source: job.Source, Destination: job.Destination}
}

// verifyRules returns the rules of a verify job.
func (job *Job) verifyRules() verify.Rules {
	return verify.Rules{Stores: job.stores(), Mode: job.Verify, Nonce: job.Nonce, Pass: job.Pass}
}

// contents returns a reader that compares objects by their content.
func (e *taskEnv) contents() proof.Reader {
	return proof.Reader{
		Stores: e.job.stores(), Requests: e.requests, Lease: e.lease, Memory: e.requests.Memory(), Tuning: &e.engine.Tuning,
		PartSize: e.job.PartSize, Hint: &e.job.learned.PartSize, WithMD5: e.job.RecordMD5,
	}
}

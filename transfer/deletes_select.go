package transfer

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/filter"
	"github.com/bucketbrigade/brigade/transfer/internal/overlap"
	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/escape"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// Deletes configures how a job handles objects that exist only at the destination. A pass first
// finds all such objects. The state machine then checks the totals, and only then creates the tasks
// that delete them.
type Deletes struct {
	Apply bool // if false, the pass only reports what it would delete
	// Trash is the destination directory, ending in "/", that deleted objects are moved to. It is
	// "" if the job has no trash.
	Trash string
	// Excluded also deletes the destination objects that the job's filter excludes.
	Excluded bool
	// PruneDirs removes the destination directories that deleting has emptied.
	PruneDirs bool
	// AllowEmpty lets the job delete although the source has no objects.
	AllowEmpty bool
	// Others returns the reason why this job must not delete key, for example because another job
	// copies to it, or "" if there is no such reason. It may be nil.
	Others func(key string) string
	// Sharing exempts the job's own copies from Others. It is nil if it exempts none, or if Others is nil.
	Sharing Sharing
	// Selected is like Others, but applies only to the keys that the job's filter excludes.
	Selected func(key string) string
	// Moved is like Others, for the keys that a move has brought there.
	Moved func(key string) string
	// Moving reports whether a move that is at work may rely on key. It may be nil. MovingSince is when
	// that work began, by the source's clock, or zero if that is unknown.
	Moving      func(key string) bool
	MovingSince time.Time
	// Unversioned reports whether a source that shows a point in time keeps no versions of key. It may
	// be nil.
	Unversioned func(key string) bool

	overlaps overlap.Cache[mount.Result]
}

// applied reports whether the job actually deletes objects.
func (d *Deletes) applied() bool { return d != nil && d.Apply }

// staysFor is the prefix of the reason recorded for a destination-only object that is not deleted.
var staysFor = record.CodeNotSelected.Text()

// reasonApplications is why an object that an application has created is not deleted.
const reasonApplications = "it was written since the cutover"

// maxExtraStats is the number of destination-only objects that a scan examines concurrently.
const maxExtraStats = 16

// extraRecord settles a key that exists only at the destination, and records whether the job should
// delete it. The argument found is the reason to keep the object that statExtra returned, or "" if
// there is none.
func (t *taskRun) extraRecord(o *store.Object, found string) *keyResult {
	s := &keyResult{Record: t.record(o), Counts: Counts{Extra: 1}}
	s.Record.Outcome = record.Extra
	t.job.sight(s, record.SightingDropped)
	if !o.Deleted && t.followsCutover(o) || found == reasonApplications { // A new delete marker may hide old versions.
		s.Counts.ExtraNew = 1
	}
	if !t.job.selectsDeletions() {
		return s
	}
	why := cmp.Or(found, t.keepReason(o))
	s.Record.Former = t.job.Deletes.former(o)
	if why == record.ReasonConflict && t.job.Deletes.Apply {
		s.Record.Reason, s.Counts.Conflicts, s.Counts.ExtraConflicts = why, 1, 1
		return s
	}
	if why != "" {
		s.Record.Reason = staysFor + why
		if t.job.Deletes.Apply && filter.IsGuess(why) {
			s.Counts.Kept = 1
		}
		if why == reasonMoving && t.job.withholds(o) {
			s.Counts.Withheld = 1
		}
		if t.failsToEmpty(o) {
			s.Record.Reason, s.Counts.Undeleted = staysFor+reasonUnreadableDir, 1
		}
		t.job.Deletes.countContested(&s.Counts, o, why)
		return s
	}
	s.Record.Reason, s.Counts.ToDelete = record.ReasonToDelete, 1
	t.job.noteLinked(&s.Record, o)
	if t.job.deletesExcluded() && t.job.Filter.SkipsKey(o.Key) {
		s.Record.Reason = record.ReasonExcludedToDelete
	} else if t.isOwnCopy(o) {
		s.Record.OwnCopy, s.Counts.OwnToDelete = true, 1
	}
	return s
}

// isOwnCopy reports whether the job is a migration, and dst is an unchanged copy from its source.
func (e *taskEnv) isOwnCopy(dst *store.Object) bool {
	if !e.job.KeepNewer {
		return false
	}
	trustsEqual := e.job.Compare == "default" && !e.job.Carried.Differs(dst.Key)
	author := e.writerOf(dst)
	if author == AuthorAlike && e.job.mayHaveRelinked(dst) {
		author = AuthorEqual
	}
	return countsAsOwn(author, dst.Kind, trustsEqual)
}

// mayHaveRelinked reports whether the job itself may have changed the ctime of a file since it recorded
// it, by adding or removing another name of that file.
func (job *Job) mayHaveRelinked(dst *store.Object) bool {
	switch {
	case !job.KeepsHardLinks():
		return false
	case dst.Features&store.FeatureHardLink != 0:
		return true
	case job.PrevStart.IsZero():
		return false
	}
	// The file has lost its last other name, if it had one, during this pass or the previous one.
	thisPass, afterPrevious := job.writtenInPasses(dst)
	sincePrevious, _ := job.writtenSince(dst, job.PrevStart.Add(-arrivalSlack))
	return thisPass || sincePrevious && !afterPrevious
}

// countsAsOwn reports whether an object with the given author counts as the job's copy. A job only finds
// its copies equal once it has lost their records, as after a kill or at a server's new address.
func countsAsOwn(author Author, kind store.Kind, trustsEqual bool) bool {
	if kind == store.KindDir { // Its time may be that of a real directory.
		return author != AuthorUnknown
	}
	return author == AuthorJob || author == AuthorEqual && trustsEqual
}

// noteLinked adds the ctime of a hard-linked file to the record that selects it for deletion, for
// use by statUnchanged.
func (job *Job) noteLinked(r *record.Record, o *store.Object) {
	if job.Keep.HardLinks && o.Features&store.FeatureHardLink != 0 {
		r.StoredAt = storedAt(o)
	}
}

// isExtra reports whether p is a key that exists only at the destination. Most directories,
// backups and temporary objects do not count. A verify job treats such a key as a difference, so it
// also ignores keys that its patterns, its time and age limits or its maximum size exclude.
func (job *Job) isExtra(p listing.Pair) bool {
	if p.Src != nil {
		return false
	}
	if p.Dst.Kind == store.KindDir && !job.isStaleFolder(p) && !job.mayHideExtras(p.Dst) {
		return false
	}
	if job.isBackup(p.Dst.Key) || store.IsTemporary(p.Dst.Key) {
		return false
	}
	if p.Dst.Key == "" && p.Dst.Size == 0 { // the destination's own marker, in a listing of histories
		return false
	}
	if p.Dst.Deleted && job.ignoresDeletedKey(p.Dst) {
		return false
	}
	if job.MovedHere != nil && job.MovedHere(p.Dst) {
		return false
	}
	if job.isBelowSkippedMount(p.Dst.Key) || job.excusesLink(p.Dst) {
		return false
	}
	return job.Type != TypeVerify || isWithinCheck(job.Filter, p.Dst)
}

// ignoresDeletedKey reports whether a history that ends with a delete marker counts as absent.
func (job *Job) ignoresDeletedKey(dst *store.Object) bool {
	// A pass of a copy job reports a deleted key whose versions hold data, which can be read by ID.
	if job.Type == TypeCopy && !job.Follower && dst.Size > 0 {
		return false
	}
	return job.Histories.IgnoresDeleted
}

// isWithinCheck reports whether a verify job with the filter f, which may be nil, covers a
// destination-only object.
func isWithinCheck(f *filter.Filter, dst *store.Object) bool {
	if f == nil {
		return true
	}
	return f.PatternReason(dst.Key) == "" && f.UntilReason(dst) == "" && f.LimitReason(dst) == ""
}

// selectsDeletions reports whether a pass selects objects to delete, in plan or apply mode.
func (job *Job) selectsDeletions() bool { return job.Deletes != nil && job.Type == TypeCopy }

// filtersByRecordedTime reports whether the filter depends on a time that the destination's
// listing does not show. A bucket lists the upload time and keeps the mtime in metadata.
func (job *Job) filtersByRecordedTime() bool {
	return job.protectingFilter().LimitsTime() && !job.Destination.Abilities().KeepsModTime()
}

// needsStat reports whether the listing entry of a destination-only object is not enough to settle it.
func (e *taskEnv) needsStat(o *store.Object) bool {
	if e.keptByCutover(o) {
		return true
	}
	return e.job.selectsDeletions() && e.job.filtersByRecordedTime() && e.keepReason(o) == ""
}

// keptByCutover reports whether the job would carry a deletion from the old source but for a cutover.
func (e *taskEnv) keptByCutover(o *store.Object) bool {
	if !e.job.Retired || !e.job.Deletes.applied() {
		return false
	}
	return e.protectsKey(o.Key) && e.job.scopeReason(o) == ""
}

// keepReasonByRecordedTime returns the reason why the job's time filter protects o from deletion,
// or "" if it does not. The object must come from Stat, so that it includes the time recorded in
// its metadata.
func (job *Job) keepReasonByRecordedTime(o *store.Object) string {
	if !job.filtersByRecordedTime() {
		return ""
	}
	mtime, ok := compare.RecordedTime(o.Meta)
	if !ok {
		return "it has no recorded modification time to compare with the job's time filter"
	}
	return job.protectingFilter().TimeProtectReason(mtime)
}

// statExtra reads the modification time recorded in a destination-only object's metadata, or the
// records from before a cutover. It returns the reason to keep the object, or "" if they give none. It
// sends a request only if needsStat or isForeignLink is true. An object that cannot be examined is kept.
// statExtra returns an error only if the task must end.
func (t *taskRun) statExtra(ctx context.Context, o *store.Object) (string, error) {
	if t.isApplicationsKey(ctx, o) {
		return reasonApplications, nil
	}
	if t.isForeignLink(o) {
		if why, err := t.foreignLinkReason(ctx, o); why != "" || err != nil {
			return why, err
		}
	}
	if !t.needsStat(o) {
		return "", nil
	}
	if t.keptByCutover(o) { // An object that no job put there is an application's; see keepReason.
		if err := t.checkFilled(ctx, o.Key); !errors.Is(err, errConflict) {
			return "", err
		}
		return record.ReasonConflict, nil
	}
	now, err := t.statDestination(ctx, o.Key)
	switch {
	case ctx.Err() != nil:
		return "", context.Cause(ctx)
	case request.IsAborted(err):
		return "", err
	case err != nil:
		return "cannot read its recorded modification time: " + err.Error(), nil
	case now == nil:
		return "it was removed after it was listed", nil
	}
	return t.job.keepReasonByRecordedTime(now), nil
}

// statExtras calls statExtra concurrently for the destination-only objects among the entries, and
// stores each result in the entry's reason field.
func (t *taskRun) statExtras(ctx context.Context, stretch []scanEntry) error {
	if !t.job.selectsDeletions() {
		return nil
	}
	examinesAll := t.job.filtersByRecordedTime() || t.policy.protected
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var workers sync.WaitGroup
	inFlight := make(chan struct{}, maxExtraStats)
	for i := range stretch {
		if stretch[i].src != nil || ctx.Err() != nil {
			continue
		}
		if !examinesAll && stretch[i].dst.Kind != store.KindSymlink {
			continue
		}
		inFlight <- struct{}{}
		workers.Go(func() {
			defer func() { <-inFlight }()
			err := store.CatchPanic(func() (err error) {
				stretch[i].reason, err = t.statExtra(ctx, stretch[i].dst)
				return err
			})
			if err != nil {
				cancel(err)
			}
		})
	}
	workers.Wait()
	return context.Cause(ctx)
}

// settleExtra settles one destination-only object. It stats the object first if the time filter
// requires that.
func (t *taskRun) settleExtra(ctx context.Context, o *store.Object) (*keyResult, error) {
	byTime, err := t.statExtra(ctx, o)
	if err != nil {
		return nil, err
	}
	return t.extraRecord(o, byTime), nil
}

// arrivalSlack is how far a write's timestamp may lag behind its true time. File systems use a
// clock that ticks every few milliseconds, and a store's clock is measured over the network.
const arrivalSlack = 200 * time.Millisecond

const reasonRecent = "it was written during this pass or just before it began"

// keepReason returns the reason why a destination-only object must not be deleted, or "" if there
// is none. It uses only the object's listing entry, and sends no requests.
func (e *taskEnv) keepReason(o *store.Object) string {
	if why := e.job.scopeReason(o); why != "" {
		return why
	}
	if e.isRetired(o.Key) {
		return reasonRetired
	}
	if e.preserves(o) {
		return e.preservedReason(o)
	}
	switch written, known := e.job.writtenSince(o, e.job.recentSince()); {
	case e.job.Follower: // an object may be created and deleted within a second
	case !known:
		return "the destination does not report when it was written"
	case written && !e.isOwnCopy(o):
		return reasonRecent
	}
	if e.job.Deletes.waitsForMove(o.Key) {
		return reasonMoving
	}
	return ""
}

// preservedReason returns the reason to keep an object that another client may have written during a
// migration or after its cutover.
func (e *taskEnv) preservedReason(o *store.Object) string {
	switch afterCutover := e.protectsKey(o.Key); {
	case !afterCutover && e.mayBeFollowersCopy(o):
		return reasonRecent
	case !afterCutover, e.job.reportsKept():
		return record.ReasonConflict
	case e.followsCutover(o):
		return reasonApplications
	}
	return "the destination belongs to applications since the cutover"
}

// scopeReason returns why a destination-only object is not the job's to delete, or "".
func (job *Job) scopeReason(o *store.Object) string {
	switch a := job.Source.Abilities(); {
	case job.List != nil || job.SingleKey != nil:
		return "the job covers only part of the source"
	case !a.CanSeek():
		return "the source does not list keys in order, so its listing may be incomplete"
	case o.Deleted && job.Histories != nil:
		return "it already has a delete marker, and Brigade does not delete its versions"
	case errors.Is(o.Err, escape.ErrConflict):
		return o.Err.Error()
	case o.Err != nil || o.Kind == store.KindSkipped:
		return "it is unreadable or not a regular object"
	case o.Kind == store.KindSymlink && !job.Same.AllKinds:
		return reasonLink
	case a.HasDirectories() && proof.IsMarkerWithContent(o): // a file system does not list its directories
		return "it is a directory marker"
	case job.Histories != nil && (!job.Histories.DestinationState.Enabled || job.Histories.Unversioned(o.Key)):
		return "the destination does not add versions of it, so deleting it would destroy one"
	case job.Deletes != nil && job.Deletes.Unversioned != nil && job.Deletes.Unversioned(o.Key):
		return "the source keeps no versions of it, so it may have existed at the chosen time"
	}
	if why := job.protectingFilter().ProtectReason(o); why != "" {
		return why
	}
	if why := job.mountReason(o.Key); why != "" {
		return why
	}
	if job.deletesExcluded() && job.Deletes.Selected != nil && job.Filter.ProtectReason(o) != "" {
		if why := job.Deletes.Selected(o.Key); why != "" {
			return why
		}
	}
	if job.Deletes != nil && job.Deletes.Moved != nil {
		if why := job.Deletes.Moved(o.Key); why != "" && !job.movedHasLeft(o) {
			return why
		}
	}
	why, _ := job.Deletes.sharedReason(o)
	return why
}

// recentSince returns the time, by the source's clock, from which an object is too new for the pass
// to delete. A watching job writes until its pass begins, and may never run another pass, so an
// object of doubtful age counts as old.
func (job *Job) recentSince() time.Time {
	if job.Watched {
		return job.PassStart.Add(clockSlack)
	}
	return job.PassStart.Add(-arrivalSlack)
}

// With Deletes.Excluded, a source object that the filter rejects is treated as if it did not exist.
// Its key gets two records: the source object is filtered, and its copy is an extra that is deleted
// under the same limits and checks as any other.

// deletesExcluded reports whether the job deletes the destination objects that its filter excludes.
func (job *Job) deletesExcluded() bool { return job.selectsDeletions() && job.Deletes.Excluded }

// protectingFilter returns the filter outside of which no destination object may be deleted.
func (job *Job) protectingFilter() *filter.Filter {
	if job.deletesExcluded() {
		return job.Filter.Scope()
	}
	return job.Filter
}

// disowns reports whether the copy of the source object src is unwanted. An entry that the source
// skips or cannot read, such as a symbolic link, has no size or age to judge, so its copy stays.
func (job *Job) disowns(src *store.Object) bool {
	if src.Err != nil || src.Kind == store.KindSkipped {
		return false
	}
	return job.deletesExcluded() && job.Filter.Rejects(src)
}

// isExcludedCopy reports whether dst is an unwanted copy of src. The argument dst may be nil.
func (job *Job) isExcludedCopy(src, dst *store.Object) bool {
	if dst == nil || !job.disowns(src) {
		return false
	}
	return dst.Kind != store.KindDir && !job.isBackup(dst.Key)
}

// selectExcluded marks dst for deletion if it is an unwanted copy of src, whose result is done. If
// the copy has to stay, selectExcluded adds the reason to the record of src instead.
func (t *taskRun) selectExcluded(done *keyResult, src, dst *store.Object) {
	if !t.job.isExcludedCopy(src, dst) {
		switch {
		case dst == nil || !t.job.deletesExcluded():
		case t.job.Filter.ExcludesAmbiguously(src.Key):
			done.Record.Reason += "; its copy was " + staysFor + filter.AmbiguousExclude
		case t.job.Filter.Disputes(src):
			done.Record.Reason += "; its copy was " + staysFor + filter.Ambiguous
			if t.job.Deletes.Apply {
				done.Counts.Kept = 1
			}
		}
		return
	}
	if why := t.keepReason(dst); why != "" {
		done.Record.Reason += "; its copy was " + staysFor + why
		t.job.Deletes.countContested(&done.Counts, dst, why)
		return
	}
	r := t.record(dst)
	r.Outcome, r.Reason = record.Extra, record.ReasonExcludedToDelete
	t.job.noteLinked(&r, dst)
	done.Excluded, done.Counts.Extra, done.Counts.ToDelete = &r, 1, 1
}

// sourceKeepReason returns why the destination's copy of src, which exists at the source, must not
// be deleted, or "" if it may be. If the destination is the source under another name, the copy is
// the source object itself; only a probe can show that.
func (t *taskRun) sourceKeepReason(ctx context.Context, src *store.Object, mayProbe bool) (string, error) {
	if !t.job.disowns(src) {
		return record.CodeKeptAtSource.Text(), nil
	}
	if !mayProbe {
		return "", nil
	}
	same, err := t.containsSource(ctx, "")
	if same {
		return "it belongs to the source, which is the destination under a different name", nil
	}
	return "", err
}

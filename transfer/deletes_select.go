package transfer

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/escape"
)

// maxExtraStats is the number of destination-only objects that a scan or preview examines
// concurrently.
const maxExtraStats = 16

// extraRecord settles a key that exists only at the destination, and records whether the job should
// delete it. The argument found is the reason to keep the object that statExtra returned, or "" if
// there is none.
func (t *taskRun) extraRecord(o *store.Object, found string) *keyResult {
	s := &keyResult{Record: t.record(o), Counts: Counts{Extra: 1}}
	s.Record.Outcome = record.Extra
	if !o.Deleted && t.job.followsCutover(o) { // A new delete marker may hide old versions.
		s.Counts.ExtraNew = 1
	}
	if !t.job.selectsDeletions() {
		return s
	}
	if found == record.ReasonConflict {
		s.Record.Reason, s.Counts.Conflicts, s.Counts.ExtraConflicts = found, 1, 1
		return s
	}
	if why := cmp.Or(found, t.job.keepReason(o)); why != "" {
		s.Record.Reason = staysFor + why
		return s
	}
	s.Record.Reason, s.Counts.ToDelete = record.ReasonToDelete, 1
	t.job.noteLinked(&s.Record, o)
	if t.job.deletesExcluded() && t.job.Filter.SkipsKey(o.Key) {
		s.Record.Reason = record.ReasonExcludedToDelete
	}
	return s
}

// noteLinked adds the ctime of a hard-linked file to the record that selects it for deletion, for
// use by statUnchanged.
func (job *Job) noteLinked(r *record.Record, o *store.Object) {
	if job.Keep.HardLinks && o.Features&store.FeatureHardLink != 0 {
		r.StoredAt = storedAt(o)
	}
}

// selectsDeletions reports whether a pass selects objects to delete, in plan or apply mode.
func (job *Job) selectsDeletions() bool { return job.Deletes != nil && job.Type == TypeCopy }

// filtersByRecordedTime reports whether the filter depends on a time that the destination's
// listing does not show. A bucket lists the upload time and keeps the mtime in metadata.
func (job *Job) filtersByRecordedTime() bool {
	return job.protectingFilter().LimitsTime() && !job.Destination.Abilities().KeepsModTime()
}

// needsStat reports whether the listing entry of a destination-only object is not enough to settle it.
func (job *Job) needsStat(o *store.Object) bool {
	return job.selectsDeletions() && job.filtersByRecordedTime() && job.keepReason(o) == "" || job.keptByCutover(o)
}

// keptByCutover reports whether the job would delete a destination-only object but for a cutover.
func (job *Job) keptByCutover(o *store.Object) bool {
	return job.protects(o) && job.Deletes != nil && job.Deletes.Apply && job.scopeReason(o) == ""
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
// sends a request only if needsStat is true. An object that cannot be examined is kept. statExtra returns an error only if
// the task must end.
func (t *taskRun) statExtra(ctx context.Context, o *store.Object) (string, error) {
	if !t.job.needsStat(o) {
		return "", nil
	}
	if t.job.keptByCutover(o) { // An object that no job put there is an application's, and no conflict.
		err := t.job.checkFilled(ctx, o.Key)
		if errors.Is(err, errConflict) {
			return record.ReasonConflict, nil
		}
		return "", err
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
	if !t.job.selectsDeletions() || !t.job.filtersByRecordedTime() && !t.job.isProtected() {
		return nil
	}
	return forEachExtra(ctx, stretch, func(ctx context.Context, i int) (err error) {
		stretch[i].reason, err = t.statExtra(ctx, stretch[i].dst)
		return err
	})
}

// forEachExtra calls the function do concurrently with the index of each entry that exists only at
// the destination. It stops at the first error and returns it.
func forEachExtra(ctx context.Context, stretch []scanEntry, do func(ctx context.Context, i int) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var workers sync.WaitGroup
	inFlight := make(chan struct{}, maxExtraStats)
	for i := range stretch {
		if stretch[i].src != nil || ctx.Err() != nil {
			continue
		}
		inFlight <- struct{}{}
		workers.Go(func() {
			defer func() { <-inFlight }()
			if err := store.CatchPanic(func() error { return do(ctx, i) }); err != nil {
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

// countHeld returns 1 if a settled object existed at the destination before this pass, and 0
// otherwise. The limit delete.max_share is a fraction of the objects that existed before the pass.
// If newly copied objects counted too, a job with the wrong source could copy enough objects to be
// allowed to delete all the original ones.
func (job *Job) countHeld(dst *store.Object, v compare.Result, done *keyResult) int64 {
	switch {
	case job.Deletes == nil || done.Counts.Copied+done.Counts.Skipped == 0:
		return 0
	case done.Record.Recovered && done.Record.SavedIn() != "":
		// There is a backup, so the task's previous owner overwrote an existing object.
		return 1
	case dst == nil && v != compare.Equal && v != compare.Differs:
		// An entry of a list cut has no dst, but Equal or Differs still shows that the object
		// existed.
		return 0
	case dst != nil && job.writtenThisPass(dst):
		return 0
	}
	return 1
}

// arrivalSlack is how far a write's timestamp may lag behind its true time. File systems use a
// clock that ticks every few milliseconds, and a store's clock is measured over the network.
const arrivalSlack = 200 * time.Millisecond

// keepReason returns the reason why a destination-only object must not be deleted, or "" if there
// is none. It uses only the object's listing entry, and sends no requests.
func (job *Job) keepReason(o *store.Object) string {
	if why := job.scopeReason(o); why != "" {
		return why
	}
	switch written, known := job.writtenSince(o, job.recentSince()); {
	case job.followsCutover(o):
		return "it was written since the cutover"
	case job.protects(o):
		return "it may have been moved into place since the cutover"
	case job.Follower: // an object may be created and deleted within a second
	case !known:
		return "the destination does not report when it was written"
	case written:
		return "it was written during this pass or just before it began"
	}
	return ""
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
	case o.Kind == store.KindSymlink:
		return "it is a symbolic link"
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
	if job.Deletes != nil && job.Deletes.Moved != nil {
		if why := job.Deletes.Moved(o.Key); why != "" {
			return why
		}
	}
	if job.Deletes != nil && job.Deletes.Others != nil {
		return job.Deletes.Others(o.Key)
	}
	return ""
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

// arrivalsSince returns the time, by the destination's clock, from which new objects are protected
// from deletion. It is zero if the job does not delete.
func (job *Job) arrivalsSince() time.Time {
	if job.Deletes == nil {
		return time.Time{}
	}
	if job.isProtected() {
		return job.ProtectSince.Add(job.Skew - protectSlack)
	}
	if job.Follower {
		return job.PassStart.AddDate(100, 0, 0) // never
	}
	return job.recentSince().Add(job.Skew)
}

package transfer

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/escape"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// sourceCheckEvery is the number of deletions between two checks that the source is not empty.
const sourceCheckEvery = 1000

// deleteHandler deletes the objects that a pass found only at the destination.
type deleteHandler struct{}

// Traits implements handler.Handler.
func (deleteHandler) Traits() handler.Traits { return handler.Traits{NoContent: true} }

// NeedsWork implements handler.Handler.
func (deleteHandler) NeedsWork(compare.Result) bool { return true }

// SettleListed implements handler.Handler.
func (deleteHandler) SettleListed(_, _ *store.Object, _ compare.Result) *keyResult { return nil }

// Handle implements handler.Handler.
func (deleteHandler) Handle(ctx context.Context, k handler.Key) (*keyResult, error) {
	it, w := itemOf(k)
	if it.gone {
		return w.settleDeletedEarlier(ctx, it.dst, it.reason)
	}
	return w.remove(ctx, it.dst, it.reason, it.releasePermit)
}

// deleteList deletes the objects named in the task's segment.
func (t *taskRun) deleteList(ctx context.Context) error {
	lines, err := t.readList(ctx)
	if err == nil {
		err = t.checkKeepAll(ctx)
	}
	if err == nil && t.job.trash() != "" {
		err = t.removeTemp(ctx, lines)
	}
	if err != nil {
		return err
	}
	t.deletes = t.newDeleteBatcher()
	if t.deletes != nil && !t.job.Source.Abilities().HasDirectories() { // Looking up a file costs no request.
		t.apart = t.prober().PrefixesApart(ctx, lines.keys)
	}
	remaining := t.sweepForDeleted(lines.keys)
	defer remaining.Close()
	taken := 0
	p := t.newPipeline(true, t.newListSplitter(lines))
	if t.task.Spares == "" {
		p.recheck = t.checkSourceNotEmpty
	}
	return p.run(ctx, func(ctx context.Context) (item, bool, error) {
		if taken%sourceCheckEvery == 0 && p.recheck != nil {
			if err := p.recheck(ctx); err != nil {
				return item{}, false, err
			}
		}
		taken++
		it, ok, err := lines.take()
		if !ok || err != nil {
			return it, ok, err
		}
		it.gone, err = t.isDeletedAlready(ctx, remaining, it.key())
		return it, true, err
	})
}

func (t *taskRun) appliesDeletions() bool {
	return t.job.Deletes.applied() || t.job.Deletes != nil && t.task.Approved
}

// checkKeepAll checks for a reason to keep all of the task's objects, and stores it in task.Spares.
// The task still processes every line, in order to record the deletions made by its previous owner.
func (t *taskRun) checkKeepAll(ctx context.Context) error {
	if t.task.Spares == "" && !t.appliesDeletions() {
		t.task.Spares = "deletion has been turned off for this job"
	}
	if t.task.Spares == "" {
		how, err := t.sharesWithSource()
		t.task.Spares = how
		if err != nil || how != "" {
			return err
		}
	}
	if t.task.Spares == "" {
		within, err := t.prober().WithinSource(ctx)
		if within == mount.Same {
			t.task.Spares = "the destination is located inside the source, under a different name"
		}
		return err
	}
	return nil
}

// sharesWithSource describes how a deletion at the destination could also change the source. It
// returns "" if that is not possible.
func (t *taskRun) sharesWithSource() (string, error) {
	by, ok := t.job.Destination.(store.OverlapChecker)
	if !ok {
		return "", nil
	}
	return by.Shares(t.job.Source)
}

// deletionItem parses the record of an object that is to be deleted.
func deletionItem(line string) (item, error) {
	var r record.Record
	if err := json.Unmarshal([]byte(line), &r); err != nil {
		return item{}, fmt.Errorf("decode record: %w", err)
	}
	if !r.ToDelete() {
		return item{}, fmt.Errorf("the record of %q is not marked for deletion", r.Key)
	}
	listed := &store.Object{Key: r.RawKey(), Size: r.Size, ModTime: r.ModTime, ETag: r.Version}
	listed.Written, listed.Features = r.StoredAt, store.FeatureHardLink.If(!r.StoredAt.IsZero())
	return item{dst: listed, verdict: compare.Undecided, toDelete: true, reason: r.DeletionCause()}, nil
}

var errSourceEmpty = errors.New("the listing is now empty, so nothing will be deleted from the destination")

// checkSourceNotEmpty returns an error unless the source still lists at least one object. If the
// source is missing or contains only directories, the absence of a key proves nothing.
func (t *taskRun) checkSourceNotEmpty(ctx context.Context) error {
	p := listing.NewPager(t.requests.Source(), store.ListOptions{First: 1})
	defer p.Close()
	o, err := p.Peek(ctx)
	for err == nil && o != nil && isBareFolder(o) {
		p.Take()
		o, err = p.Peek(ctx)
	}
	if err == nil && o == nil {
		if t.job.Deletes != nil && t.job.Deletes.AllowEmpty {
			return nil
		}
		err = &store.Error{Op: "delete", Class: store.Misconfigured, Err: errSourceEmpty}
	}
	if err != nil {
		return fmt.Errorf("source: %w", err)
	}
	t.job.deleteChecks.noteSource(o)
	return nil
}

// isBareFolder reports whether o is a directory, or a folder marker without content.
func isBareFolder(o *store.Object) bool { return o.Kind == store.KindDir || proof.IsFolderKey(o) }

// remove deletes a destination-only object, unless the final checks find a reason to keep it. The
// argument cause says why the object was selected. waits is called before the object waits for a batch; it may
// be nil if the task has no batches.
func (w *keyWorker) remove(ctx context.Context, listed *store.Object, cause string, waits func()) (*keyResult, error) {
	asked := w.task.Takeover // the task's previous owner may have deleted it
	if proof.IsFolderKey(listed) && w.job.Same.AllKinds {
		asked = true // It may have been pruned after its last object.
	}
	w.noteDeletion(listed.Key)
	prunes := true
	saved, gone, why, err := w.toTrash(ctx, listed)
	if !gone && why == "" && err == nil {
		batch := w.deletes.accepts(listed)
		err = w.requests.Retry(ctx, func() error {
			if batch {
				k := w.tryBatch(ctx, listed, waits)
				batch, asked, prunes = k.IsThrottled(), asked || k.Sent, k.prunes || !k.Deleted
				if k.Deleted || store.Retryable(k.Err) {
					return k.Err
				}
			}
			now, reason, err := w.checkRemovable(ctx, listed)
			gone, why = now == nil, reason
			if gone || why != "" || err != nil {
				return err
			}
			if err := w.lease.Check(); err != nil {
				return err
			}
			asked = true
			return w.deleteOnce(ctx, listed)
		})
	}
	m := removal{cause: cause, saved: saved, why: why, gone: gone, asked: asked, err: err}
	return w.settleRemoval(ctx, listed, m, prunes)
}

// settleRemoval returns the result of m. If prunes is set, it first removes the directories that m has emptied.
func (w *keyWorker) settleRemoval(ctx context.Context, listed *store.Object, m removal, prunes bool) (*keyResult, error) {
	if prunes && m.deletedByJob() {
		m.cause, m.err = w.pruneAfter(ctx, listed.Key, m.cause)
	}
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	if request.IsAborted(m.err) {
		return nil, m.err
	}
	return w.removalResult(listed, m), nil
}

// deleteOnce deletes a destination object. A history only gets a delete marker: the source has lost
// all entries of its key, so there is no marker to copy.
func (t *taskRun) deleteOnce(ctx context.Context, listed *store.Object) error {
	if t.job.Histories != nil {
		return t.currentDestination().DeleteOnce(ctx, listed.Key, "")
	}
	if proof.IsFolderKey(listed) { // Its ETag shows nothing, and servers report several.
		return t.requests.Destination().DeleteOnce(ctx, listed.Key, "")
	}
	return t.requests.Destination().DeleteOnce(ctx, listed.Key, listed.ETag)
}

// removal describes an attempt to delete an object.
type removal struct {
	cause string // why the object was selected
	saved string // the trash directory that holds its copy; "" if there is none
	why   string // why a final check kept the object; "" if none did
	gone  bool   // the final check found that the object no longer existed
	asked bool   // this owner of the task or an earlier one may have sent the request
	err   error
}

// deletedByJob reports whether the object is gone, and the job may have deleted it.
func (m removal) deletedByJob() bool { return m.asked && m.why == "" && m.err == nil }

// foundNoExtra reports whether the final check showed that the destination holds nothing under the key
// that the source lacks. A deleted history still has its versions.
func (m removal) foundNoExtra(key string, isHistory bool) bool {
	switch {
	case m.err != nil:
		return false
	case m.gone:
		return !isHistory
	}
	return m.why == record.CodeKeptAtSource.Text() && !mayBeAlias(key)
}

// removalResult returns the record and counts for an attempt to delete an object.
func (w *keyWorker) removalResult(listed *store.Object, m removal) *keyResult {
	s := &keyResult{Record: w.record(listed)}
	r := &s.Record
	switch {
	case store.ClassOf(m.err) == store.Precondition:
		r.Outcome, r.Reason = record.Kept, record.CodeKeptChanged.Text()
	case m.err != nil:
		r.Outcome, r.Class, r.Reason = record.Kept, string(store.ClassOf(m.err)), "not deleted: "+m.err.Error()
		s.Counts.Undeleted = 1
	case m.gone && !m.asked && !w.policy.besideFollower: // A follower's deletion is the job's own.
		r.Outcome, r.Reason = record.Kept, "it was already deleted by another client"
	case m.gone && w.job.trashFor(listed) != "" && m.saved == "":
		r.Outcome, r.Reason = record.Deleted, m.cause+"; there is no copy in "+w.job.trash()+
			" because it was deleted before the job used that trash directory, or by another client"
		s.Counts.Deleted = 1
	case m.why != "":
		r.Outcome, r.Reason = record.Kept, m.why
		if m.why == reasonMoving {
			s.Counts.Withheld = 1
		}
		w.job.Deletes.countContested(&s.Counts, listed, m.why)
		if w.task.Spares != "" {
			s.Counts.Undeleted = 1
		} else if m.why == record.ReasonConflict { // The scan of a first pass lacks Job.Accounted.
			s.Counts.Conflicts, s.Counts.ExtraConflicts = 1, 1
		}
	default:
		r.Outcome, r.Reason = record.Deleted, record.WithSaved(m.cause, m.saved)
		s.Counts.Deleted = 1
	}
	// The follower has overtaken the listings. Such a key must not delay a public policy.
	overtaken := r.Outcome == record.Kept && m.foundNoExtra(listed.Key, w.job.Histories != nil)
	if overtaken && w.policy.besideFollower && !w.policy.protected { // After a cutover, the scan counts them.
		s.Counts.ExtraNew = 1
	}
	return s
}

// checkRemovable checks the source and the destination just before an object is deleted. It returns
// the current destination object, or nil if that no longer exists. It also returns the reason to
// keep the object, or "" if it may be deleted.
func (t *taskRun) checkRemovable(ctx context.Context, listed *store.Object) (now *store.Object, why string, err error) {
	return t.recheckExtra(ctx, listed, true)
}

// whyKept returns the reason that checkRemovable would give, but does not write a probe to check
// whether the source is inside the destination.
func (t *taskRun) whyKept(ctx context.Context, listed *store.Object) (why string, err error) {
	err = t.requests.Retry(ctx, func() (err error) {
		_, why, err = t.recheckExtra(ctx, listed, false)
		return err
	})
	return why, err
}

// recheckExtra implements checkRemovable and whyKept. It checks the destination a second time at
// the end, because the object may have changed while the source was being checked.
func (t *taskRun) recheckExtra(ctx context.Context, listed *store.Object, mayProbe bool) (now *store.Object, why string, err error) {
	now, why, err = t.statUnchanged(ctx, listed)
	if now == nil || why != "" || err != nil {
		return now, why, err
	}
	if why, err := t.outsideKeepReason(ctx, now, mayProbe); why != "" || err != nil {
		return now, why, err
	}
	return t.statUnchanged(ctx, listed)
}

// outsideKeepReason returns a reason to keep the destination object o that the object itself does
// not show, such as its presence at the source. It returns "" if there is none.
func (t *taskRun) outsideKeepReason(ctx context.Context, o *store.Object, mayProbe bool) (why string, err error) {
	if why, err := t.destinationKeepReason(ctx, o); why != "" || err != nil {
		return why, err
	}
	if mayProbe {
		own, err := t.belongsToSource(ctx, o)
		if err != nil {
			return "", err
		}
		if own {
			return "it belongs to the source, which is located inside the destination", nil
		}
	}
	if why, err := t.hiddenAtSource(ctx, o.Key); why != "" || err != nil {
		return why, err
	}
	if why, err := t.otherKeyReason(ctx, o.Key); why != "" || err != nil {
		return why, err
	}
	at, err := statOnce(ctx, t.requests.Source(), o.Key)
	if at != nil {
		why, err = t.sourceKeepReason(ctx, at, mayProbe)
	}
	if why == record.CodeKeptAtSource.Text() && t.isRenamed(o.Key) {
		why = ""
	}
	if why != "" || err != nil {
		return why, err
	}
	if unmounted, err := t.maybeUnmounted(ctx, o); unmounted || err != nil {
		return record.CodeKeptUnmounted.Text(), err
	}
	return "", nil
}

// isRenamed reports whether the source responds to key only because it ignores case, or from its cache. The object
// has then been renamed or deleted.
func (t *taskRun) isRenamed(key string) bool {
	names, ok := t.job.Source.(store.NameChecker)
	return ok && names.IsFormerName(key)
}

// maybeUnmounted reports whether the object's directory at the source is empty and was last
// modified before the object was written to the destination. If the source file had really been
// deleted, the directory would have been modified after the copy. The directory is therefore
// probably a mount point whose disk is not mounted on this node.
func (t *taskRun) maybeUnmounted(ctx context.Context, o *store.Object) (bool, error) {
	by, ok := t.job.Source.(store.EmptyFolderSource)
	if !ok {
		return false, nil
	}
	var since time.Time
	var empty bool
	err := t.requests.Source().Call(ctx, request.OpStat, func(ctx context.Context) (err error) {
		since, empty, err = by.EmptySince(ctx, o.Key)
		return err
	})
	if err != nil || !empty {
		return false, err
	}
	slack := time.Second
	if t.job.Watched {
		slack = clockSlack // a short-lived file is deleted at about the time of its copy
	}
	written, _ := t.job.writtenSince(o, since.Add(slack))
	return written, nil
}

// statUnchanged returns the current state of a listed destination object, or nil if it no longer
// exists. It also returns any reason to keep the object that can be found without a request to the
// source, such as a change since the listing.
func (t *taskRun) statUnchanged(ctx context.Context, listed *store.Object) (now *store.Object, why string, err error) {
	now, err = statOnce(ctx, t.requests.Destination(), listed.Key)
	if now == nil || now.Deleted || err != nil {
		return nil, "", err
	}
	return now, t.changeReason(now, listed), nil
}

// changeReason returns the reason to keep a listed object whose current state is now, or "".
func (t *taskRun) changeReason(now, listed *store.Object) (why string) {
	if t.task.Spares != "" {
		return t.task.Spares
	}
	if now.Kind == store.KindDir && proof.IsFolderKey(listed) { // Its time may change as the objects in it are deleted.
		now.ETag, now.ModTime = listed.ETag, listed.ModTime
	}
	if now.Size != listed.Size || now.ETag != listed.ETag || !t.job.hasListedTime(now, listed) {
		why = record.CodeKeptChanged.Text()
	} else if t.job.Keep.HardLinks && listed.Features&store.FeatureHardLink != 0 {
		// Deleting or replacing another name of the file has changed its ctime since the listing.
		now.Written = listed.Written
	}
	return cmp.Or(t.keepReason(now), t.job.keepReasonByRecordedTime(now), why)
}

// hasListedTime reports whether a destination object still has the time in its listing entry.
// "rclone serve s3" lists the time in an object's metadata, but responds to HEAD with that of the upload.
func (job *Job) hasListedTime(now, listed *store.Object) bool {
	if compare.SameTime(now.ModTime, listed.ModTime, compare.UnitOf(job.Destination)) {
		return true
	}
	if now.ETag == "" || !store.MayIgnoreHeaders(job.Destination) {
		return false
	}
	recorded, ok := compare.RecordedTime(now.Meta)
	return ok && recorded.Sub(listed.ModTime).Abs() < time.Millisecond
}

// destinationKeepReason asks the destination store for a reason not to delete o, such as a mount
// point in its path. It returns "" if there is none.
func (t *taskRun) destinationKeepReason(ctx context.Context, o *store.Object) (why string, err error) {
	by, ok := t.job.Destination.(store.DeleteChecker)
	if !ok {
		return "", nil
	}
	q := store.DeleteQuery{Since: t.passArrivals(), Partly: t.job.protectingFilter().MayExclude(), Own: t.isOwnCopy(o)}
	q.Copied = q.Own || t.hasRecordedCopy(o)
	err = t.requests.Destination().Call(ctx, request.OpStat, func(ctx context.Context) (err error) {
		why, err = by.Doubt(ctx, o.Key, q)
		return err
	})
	return why, err
}

// hasRecordedCopy reports whether an earlier pass has written the file dst, which has not changed since.
func (t *taskRun) hasRecordedCopy(dst *store.Object) bool {
	if t.ledger == nil {
		return false
	}
	_, _, sameCopy, copied := t.ledger.Changes(t.job.versionsRecord(dst, dst))
	return sameCopy && copied
}

// belongsToSource reports whether a destination object is really a source object. A second host
// name, a mount or a gateway can hide the fact that the source is a directory inside the
// destination. Every source object would then appear to exist only at the destination.
func (t *taskRun) belongsToSource(ctx context.Context, o *store.Object) (bool, error) {
	source := t.requests.Source()
	if t.job.Histories == nil { // The size of a history can be compared only with that of another.
		source = t.currentSource() // a view of an earlier time hides the newer source objects
	}
	for i := range len(o.Key) - 1 {
		if o.Key[i] != '/' || t.apart[o.Key[:i+1]] {
			continue
		}
		at, err := statOnce(ctx, source, o.Key[i+1:])
		// Permanent and Misconfigured mean that the key is not valid at the source.
		if class := store.ClassOf(err); err != nil && class != store.Permanent && class != store.Misconfigured {
			return false, err
		}
		if at == nil || at.Size != o.Size {
			continue
		}
		if own, err := t.containsSource(ctx, o.Key[:i+1]); own || err != nil {
			return own, err
		}
	}
	return false, nil
}

// hiddenAtSource returns a reason to suspect that key exists at the source even though the listing
// does not show it, or "" if there is no such reason. If one of the key's parent directories is a
// symbolic link at the source, the file may exist behind that link. A regular file in that position
// cannot hide any keys.
func (t *taskRun) hiddenAtSource(ctx context.Context, key string) (why string, err error) {
	if !t.job.Source.Abilities().HasDirectories() {
		return "", nil
	}
	for i := range len(key) {
		if key[i] != '/' {
			continue
		}
		above, err := statOnce(ctx, t.requests.Source(), key[:i])
		if err != nil {
			return "", err
		}
		if above != nil && above.Kind != store.KindObject {
			return fmt.Sprintf("%q is not a directory at the source, so the keys below it cannot be checked", strings.ToValidUTF8(key[:i], "?")), nil
		}
	}
	return "", nil
}

// otherKeyReason returns why the destination's file for key may belong to another key, or "".
func (t *taskRun) otherKeyReason(ctx context.Context, key string) (string, error) {
	disk, ok := t.job.Destination.(escape.Store)
	if !ok {
		return "", nil
	}
	return escape.OtherKeyReason(ctx, disk, key, t.requests.Source().StatOnce, t.requests.Destination().StatOnce)
}

// statOnce returns the current object at key, or nil if there is none. It does not retry.
func statOnce(ctx context.Context, s request.Store, key string) (*store.Object, error) {
	o, err := s.StatOnce(ctx, key)
	return existing(key, &o, err)
}

// existing converts the result of a Stat, so that a missing object is nil instead of an error.
func existing(key string, o *store.Object, err error) (*store.Object, error) {
	if store.ClassOf(err) == store.NotFound {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	o.Key = key
	return o, nil
}

// Pruning needs no coordination and no state. Every deletion is followed by an attempt to remove
// the object's parents, so whichever task deletes a directory's last object finds it empty. A key
// advances only after that attempt, so the task's next owner repeats it after a crash. A file system
// refuses to remove a directory that has gained an entry, and in a bucket only the marker is deleted.

// pruneAfter removes the directories that deleting key has emptied, if the job asks for that. It
// returns the reason for the key's record, to which it adds any failure, because the object itself
// was deleted. It returns an error only if the task must end.
func (t *taskRun) pruneAfter(ctx context.Context, key, reason string) (string, error) {
	if !t.appliesDeletions() || !t.job.Deletes.PruneDirs || t.task.Spares != "" {
		return reason, nil
	}
	err := t.pruneParents(ctx, key)
	if err == nil || ctx.Err() != nil || request.IsAborted(err) {
		return reason, err
	}
	t.engine.Log.Warn("failed to remove an emptied directory", "job", t.job.ID, "task", t.task.ID, "key", key, "error", err)
	return reason + "; an emptied directory above it was not removed: " + err.Error(), nil
}

// pruneParents removes the empty directories above key, from the innermost outward. It never
// removes the root of the destination.
func (t *taskRun) pruneParents(ctx context.Context, key string) error {
	for dir := parent(strings.TrimSuffix(key, "/")); dir != ""; dir = parent(strings.TrimSuffix(dir, "/")) {
		gone := false
		err := t.requests.Retry(ctx, func() (err error) {
			gone, err = t.pruneDirectory(ctx, dir)
			return err
		})
		// NotFound means that another worker removed the directory while it was being examined.
		if !gone && store.ClassOf(err) != store.NotFound {
			return err
		}
	}
	return nil
}

// pruneDirectory removes dir if it is empty and nothing protects it. It reports whether dir no
// longer exists, in which case its parent may be empty too.
func (t *taskRun) pruneDirectory(ctx context.Context, dir string) (gone bool, err error) {
	found, err := statOnce(ctx, t.requests.Destination(), dir)
	if found == nil || found.Kind != store.KindDir {
		return found == nil && err == nil, err
	}
	// The ctime of a real directory only shows the deletion that emptied it.
	if !t.job.hasDirectories() && t.preserves(found) {
		return false, nil
	}
	if empty, err := t.isEmptied(ctx, dir); !empty || err != nil {
		return false, err
	}
	if t.job.Deletes.isShared(found.Key) { // The other job may be about to write there.
		return false, nil
	}
	if why, err := t.directoryKeepReason(ctx, found); why != "" || err != nil {
		return false, err
	}
	if copied, err := t.copiesDirectory(ctx, dir); copied || err != nil {
		return false, err
	}
	if err := t.lease.Check(); err != nil {
		return false, err
	}
	err = t.requests.Destination().DeleteOnce(ctx, dir, "")
	return err == nil, err
}

// isEmptied reports whether a destination directory has no entries. It returns false for a bucket
// that cannot list one prefix cheaply. It ignores the time of a marker, because a store with real
// directories updates that time when an object is deleted.
func (t *taskRun) isEmptied(ctx context.Context, dir string) (empty bool, err error) {
	if disk, ok := t.job.Destination.(store.EmptyFolderSource); ok {
		// A listing would read and sort the whole directory after each deletion.
		err = t.requests.Destination().Call(ctx, request.OpStat, func(ctx context.Context) (err error) {
			_, empty, err = disk.EmptySince(ctx, dir+"entry")
			return err
		})
		return empty, err
	}
	if a := t.job.Destination.Abilities(); a.Order != store.OrderBytes || !a.ListsByKeys {
		return false, nil
	}
	p := listing.NewPager(t.requests.Destination(), store.ListOptions{From: store.Next(dir), To: store.EndOf(dir), First: 1})
	defer p.Close()
	next, err := p.Peek(ctx)
	return err == nil && (next == nil || !strings.HasPrefix(next.Key, dir)), err
}

// copiesDirectory reports whether dir exists at the source and the job copies empty directories, so
// that the destination should have it too.
func (t *taskRun) copiesDirectory(ctx context.Context, dir string) (bool, error) {
	if disk, ok := t.job.Source.(store.DirectoryLister); ok && !disk.ListsEmptyDirectories() {
		return false, nil
	}
	if t.job.deletesExcluded() && t.job.Filter.SkipsDirectory(strings.TrimSuffix(dir, "/")) {
		return false, nil
	}
	found, err := statOnce(ctx, t.requests.Source(), dir)
	if store.ClassOf(err) == store.Permanent && t.job.Source.Abilities().HasDirectories() {
		return true, nil // a file system returns this class for a directory that is not empty
	}
	return found != nil, err
}

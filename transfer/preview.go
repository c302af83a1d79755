package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/concurrency"
	"github.com/bucketbrigade/brigade/transfer/history"
	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/internal/verify"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Preview compares the listings of the source and the destination, and calls visit in key order for
// every source object and every destination-only key. It writes nothing.
func (e *Engine) Preview(ctx context.Context, job *Job, visit func(Preview) error) error {
	t := newTaskRun(e.detachedEnv(job, &Task{SourceDirs: &job.PreviewedDirs}, request.NoLease{}))
	t.predicts = true
	_, err := t.surveyDirs(ctx)
	if err == nil {
		job.PreviewedGoneDirs, err = t.findGoneDirs(ctx)
	}
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	p := t.newPreviewer(ctx, job.previewMoves(visit))
	defer p.workers.Wait()
	defer cancel()
	p.excluded = t.newExcludedCopyFinder()
	defer func() { job.PreviewedExcludedCopies = p.excluded.take() }()
	list := p.previewListings
	if job.List != nil {
		list = p.previewList
	}
	if err := list(ctx); err != nil {
		return err
	}
	return p.flush(0)
}

func (p *previewer) previewListings(ctx context.Context) error {
	job := p.job
	emptyDirs := &emptyDirCounter{filter: job.Filter}
	defer func() { job.PreviewedEmptyDirs = emptyDirs.count.Load() }()
	j := p.newJoiner(store.ListOptions{Whole: true, Since: job.sourceSince(), Observer: emptyDirs})
	defer j.Close()
	for {
		pair, ok, err := j.Next(ctx)
		if err != nil || !ok {
			return err
		}
		p.excluded.meetPair(pair)
		switch {
		case pair.Src == nil && !job.isExtra(pair):
		case pair.Src == nil:
			err = p.addExtra(ctx, pair.Dst, "")
		case job.isExcludedCopy(pair.Src, pair.Dst) && p.keepReason(pair.Dst) == "":
			if err = p.addSource(ctx, listing.Pair{Src: pair.Src}); err == nil {
				err = p.addExtra(ctx, pair.Dst, record.ReasonExcludedToDelete)
			}
		default:
			err = p.addSource(ctx, pair)
		}
		if err != nil {
			return err
		}
	}
}

// addSource previews a key that the source lists.
func (p *previewer) addSource(ctx context.Context, pair listing.Pair) error {
	l := p.classify(pair)
	p.job.meetSnapshot(&l)
	decided := l.reason != "" || p.job.Destination == nil || l.verdict == compare.Equal ||
		l.verdict == compare.Absent && !p.job.hasDirectories()
	return p.add(!decided, func() (Preview, error) { return p.preview(ctx, l) })
}

// Preview describes what a pass would do with one key.
type Preview struct {
	Key    string
	Size   int64
	Action string // "copy", "skip", "filter", "extra" or "list"
	Reason string

	Archived bool       // the object must be restored before it can be read
	Name     string     // the object's name at the source
	Tier     store.Tier // the tier of the source object's storage class
	Effort   Cost
	Refused  bool   // the copy would fail, usually because the destination cannot store the key
	Present  bool   // the key exists at both the source and the destination
	ToDelete bool   // a destination-only object that the job would delete, subject to its deletion limits
	OwnCopy  bool   // with ToDelete, the object is a migration's own unchanged copy
	SavedIn  string // the trash or backup directory that would receive the old object; "" for none

	ToMove  bool   // the job would delete the source object once its copy is proven
	Kept    string // if ToDelete or ToMove is set, why the final checks would keep the object; otherwise ""
	Blocked bool   // the copy is blocked only by a stale file or directory that the job may delete
	Fails   bool   // the pass would fail on this key because a store cannot be read

	// Unreadable is set for a dead link, and for any other entry of a list that would fail at the
	// source. The latter also has Refused.
	Unreadable *Unreadable
	// Existing is the size in bytes of the key's versions that need no copy. Size excludes them. It is
	// 0 unless a history would be copied in part.
	Existing int64
	// Markers is the number of the key's delete markers that would be copied.
	Markers int64
	// Entries is the length of the key's history at the source; 0 unless the job copies histories.
	Entries int64
}

// preview predicts the work on a source object that has been classified.
func (t *taskRun) preview(ctx context.Context, l scanEntry) (Preview, error) {
	src := l.src
	v := Preview{Key: src.Key, Size: src.Size, Action: "copy", Reason: l.reason, Archived: src.Archived, Name: src.Name(), Present: l.dst != nil}
	v.Tier = src.Class.Tier
	if v.Tier == store.TierUnknown && src.Meta != nil {
		v.Tier = src.Meta.Class.Tier
	}
	if l.reason != "" {
		v.Action, v.Fails = "filter", src.Err != nil
		return v, nil
	}
	if t.job.Destination == nil {
		v.Action = "list"
		return v, nil
	}
	if names, ok := t.job.Destination.(store.KeyChecker); ok && l.dst == nil && !t.traits.ReadOnly {
		if err := names.CheckKey(src.Key); err != nil {
			v.Refused, v.Reason = true, "rejected: "+err.Error()
			return v, nil
		}
	}
	return t.objects.preview(ctx, listing.Pair{Src: src, Dst: l.dst}, l.verdict, v)
}

// preview implements objectHandler.
func (h *copyHandler) preview(ctx context.Context, p listing.Pair, listed compare.Result, v Preview) (Preview, error) {
	byTime := !slices.Contains([]string{"always", "etag", "checksum"}, h.job.Compare)
	final, err := h.previewComparison(ctx, p, listed, byTime, &v)
	if err != nil || v.Fails || v.Action == "filter" {
		return v, err
	}
	v.Effort = h.costOf(p.Src, p.Dst, listed, final)
	if final == compare.Absent {
		if errors.Is(h.checkFilled(ctx, v.Key), errConflict) {
			v.Action, v.Reason, v.Effort = "filter", record.ReasonConflict, Cost{Reads: 1, Looks: 1}
			return v, nil
		}
		if err := h.checkRemoved(ctx, p.Src); errors.Is(err, history.ErrRemovedSince) {
			v.Reason, v.Refused = "rejected: "+err.Error(), true
			return v, nil
		}
		err = h.previewBlocked(ctx, &v)
	} else if final != compare.Equal {
		h.previewReplace(ctx, p, &v)
	}
	return v, err
}

// preview implements objectHandler.
func (h verifyHandler) preview(ctx context.Context, p listing.Pair, listed compare.Result, v Preview) (Preview, error) {
	final, err := h.run.previewComparison(ctx, p, listed, false, &v)
	if err != nil || v.Fails || v.Action == "filter" {
		return v, err
	}
	if listed == compare.Undecided {
		v.Effort = h.run.verifyCost(p.Src)
	}
	if final != compare.Absent && final != compare.Equal {
		h.run.previewReplace(ctx, p, &v)
	}
	return v, nil
}

// previewComparison completes the comparison of the listings, and describes its result in v. It sets
// v.Fails if an object cannot be examined, and filters one that has been deleted since it was listed.
// byTime is true if the job's rule compares times.
func (t *taskRun) previewComparison(
	ctx context.Context, p listing.Pair, verdict compare.Result, byTime bool, v *Preview,
) (_ compare.Result, err error) {
	var check contentCheck
	if verdict == compare.Undecided {
		if verdict, check, _, err = t.compareByStat(ctx, p.Src, p.Dst); err != nil {
			if store.ClassOf(err) == store.NotFound && t.hasVanished(ctx, p.Src) {
				v.Action, v.Reason = "filter", handler.ErrVanished.Error()
				return verdict, nil
			}
			if err = listing.AsObjectError(ctx, t.requests.Destination(), err); !listing.IsObjectError(err) {
				return verdict, err
			}
			v.Reason, v.Fails = "comparison failed: "+err.Error(), true
			return verdict, nil
		}
	}
	switch verdict {
	case compare.Equal:
		v.Action = "skip"
	case compare.Absent:
		v.Reason = "not at the destination"
		if t.job.WriteOnly {
			v.Reason = "the destination denies listing, so any existing object is overwritten"
		} else if t.job.rules().IsFilledMarker(p.Src) {
			v.Reason = verify.MarkerDiffers
		}
	default:
		v.Reason = verify.DifferenceReason(p.Src, p.Dst)
		if v.Reason == verify.TimeDiffers && !byTime {
			v.Reason = "no common checksum shows that the source and destination are equal"
			if t.policy.hashesFiles {
				v.Reason = "the content differs or cannot be read"
			}
		}
		v.Reason = cmp.Or(check.note, v.Reason)
		if t.job.Carried.Failed(p.Src.Key) {
			v.Reason = copiedAgain
		}
		if t.job.Carried.Differs(p.Src.Key) {
			v.Reason = "a check found that it differs"
		}
	}
	return verdict, nil
}

// hasVanished reports whether a listed object no longer exists at the source.
func (t *taskRun) hasVanished(ctx context.Context, src *store.Object) bool {
	_, err := t.statSource(ctx, src)
	return store.ClassOf(err) == store.NotFound
}

// previewReplace adjusts the preview of a copy that would overwrite an object, to account for
// kept objects and backups.
func (t *taskRun) previewReplace(ctx context.Context, p listing.Pair, v *Preview) {
	var err error
	if t.policy.mayKeep {
		v.Effort.Reads++ // count the request that checkKept makes
		var now *store.Object
		if now, err = t.statDestination(ctx, p.Src.Key); now != nil {
			err = t.checkKept(ctx, p.Src, now, "")
		}
	}
	if err == nil && t.job.Histories == nil {
		err = t.previewConflict(ctx, p)
	}
	switch {
	case errors.Is(err, errConflict):
		v.Action, v.Reason = "filter", record.ReasonConflict
	case keptError(err) != nil:
		v.Action, v.Reason = "filter", keptError(err).Error()
	case errors.Is(err, errNewerEqual):
		v.Action, v.Reason = "skip", ""
	case err != nil:
		v.Reason = "comparison failed: " + err.Error()
	case t.job.replacesOwnTarget(p.Src):
		v.Fails, v.Reason = true, reasonOwnTarget
	case t.checkReplacesMoved(ctx, p.Src, p.Dst) != nil:
		v.Fails, v.Reason = true, t.job.checkOnlyCopy(p.Dst).Error()
	case t.job.BackupDir != "" && !t.previewSuperseded(ctx, p):
		v.SavedIn = t.job.BackupDir
		t.addBackupCost(&v.Effort, p.Dst)
	}
	if v.Action != "copy" {
		v.Effort = Cost{Reads: 1, Looks: 1}
	}
}

// previewConflict returns errConflict if a pass would keep p.Dst although it differs from p.Src, and
// errNewerEqual if the pass would find a protected object equal.
func (t *taskRun) previewConflict(ctx context.Context, p listing.Pair) error {
	if !t.protects(p.Dst) {
		return t.checkForeign(ctx, p.Src, p.Dst, "")
	}
	if same, _ := t.contents().SameContent(ctx, p.Src, p.Dst); same {
		return errNewerEqual
	}
	return errConflict
}

// previewSuperseded is isSuperseded for two listing entries.
func (t *taskRun) previewSuperseded(ctx context.Context, p listing.Pair) bool {
	if !t.completesCopy(p.Src) && (t.job.Move == nil || !t.job.Keep.Xattrs) {
		return false
	}
	now, _ := t.statDestination(ctx, p.Src.Key)
	return now != nil && t.isSuperseded(ctx, p.Src, now)
}

// previewer previews the keys of one job. Like the pipeline of a task, it examines keys concurrently and
// reports them in order.
type previewer struct {
	*taskRun
	visit    func(Preview) error
	pending  []*pendingPreview // the keys that have not been visited, in order
	inFlight chan struct{}     // a semaphore for the keys that need requests
	workers  sync.WaitGroup
	excluded *excludedCopyFinder // may be nil

	// allKept returns why a deletion task would keep every object, or "". The result is computed
	// once.
	allKept func() (string, error)
	batches *deleteBatcher // nil if a pass would delete objects individually
	batched atomic.Int64   // the number of objects that a pass would delete in batches
}

// pendingPreview is the result for one key.
type pendingPreview struct {
	Preview
	err  error
	done chan struct{} // closed once the other fields are set
}

func (t *taskRun) newPreviewer(ctx context.Context, visit func(Preview) error) *previewer {
	p := &previewer{taskRun: t, visit: visit, batches: t.newDeleteBatcher()}
	p.inFlight = make(chan struct{}, max(1, min(t.engine.concurrency, concurrency.Initial)))
	p.allKept = sync.OnceValues(func() (string, error) {
		if how, err := t.sharesWithSource(); how != "" || err != nil {
			return how, err
		}
		err := t.checkSourceNotEmpty(ctx)
		if store.ClassOf(err) == store.Misconfigured {
			return err.Error(), nil
		}
		return "", err
	})
	return p
}

// add queues the next key, and visits those that are done. It calls examine in a goroutine of its own if
// that may send requests.
func (p *previewer) add(requests bool, examine func() (Preview, error)) error {
	if !requests && len(p.pending) == 0 {
		v, err := examine()
		if err != nil {
			return err
		}
		return p.visit(v)
	}
	k := &pendingPreview{done: make(chan struct{})}
	p.pending = append(p.pending, k)
	run := func() {
		defer close(k.done)
		defer store.Recover(&k.err)
		k.Preview, k.err = examine()
	}
	if requests {
		p.inFlight <- struct{}{}
		p.workers.Go(func() {
			run()
			<-p.inFlight
		})
	} else {
		run()
	}
	return p.flush(maxPendingKeys)
}

// flush visits the keys that are done, and waits for others until at most limit are pending.
func (p *previewer) flush(limit int) error {
	for len(p.pending) > 0 {
		k := p.pending[0]
		select {
		case <-k.done:
		default:
			if len(p.pending) <= limit {
				return nil
			}
			<-k.done
		}
		p.pending = p.pending[1:]
		if k.err != nil {
			return k.err
		}
		if err := p.visit(k.Preview); err != nil {
			return err
		}
	}
	return nil
}

// addExtra previews a destination-only object. reason is set if it is the copy of an excluded object.
func (p *previewer) addExtra(ctx context.Context, o *store.Object, reason string) error {
	return p.add(p.job.selectsDeletions(), func() (Preview, error) {
		if !p.job.selectsDeletions() {
			return Preview{Key: o.Key, Size: o.Size, Action: "extra", Reason: "not at the source"}, nil
		}
		v, err := p.previewExtra(ctx, o)
		if v.ToDelete && reason != "" {
			v.Reason, v.OwnCopy = reason, false
		}
		return v, err
	})
}

// previewExtra decides whether a pass would select a destination-only object for deletion, and then
// runs the checks that precede the deletion.
func (p *previewer) previewExtra(ctx context.Context, o *store.Object) (Preview, error) {
	done, err := p.settleExtra(ctx, o)
	if err != nil {
		return Preview{}, err
	}
	v := Preview{Key: o.Key, Size: o.Size, Action: "extra", Reason: cmp.Or(done.Record.Reason, "not at the source")}
	if !done.Record.ToDelete() {
		return v, nil
	}
	v.ToDelete, v.SavedIn, v.Effort = true, p.job.trash(), p.deleteCost(o)
	v.OwnCopy = done.Record.OwnCopy
	v.Kept, err = p.allKept()
	if v.Kept == "" && err == nil {
		v.Kept, err = p.whyKept(ctx, o)
	}
	if err != nil && !request.IsAborted(err) { // a pass keeps an object that it cannot check
		v.Kept, err = "not deleted: "+err.Error(), nil
	}
	return v, err
}

// previewBlocked updates v if a file or directory at the destination blocks its key.
func (t *taskRun) previewBlocked(ctx context.Context, v *Preview) error {
	if !t.job.hasDirectories() || t.isBelowMissingDir(ctx, v.Key) {
		return nil
	}
	in, err := t.findObstacle(ctx, v.Key)
	if request.IsAborted(err) {
		return err
	}
	if err != nil || in.path == "" {
		return nil
	}
	v.Blocked = in.stays == ""
	if v.Blocked && t.job.Deletes.applied() {
		v.Reason = "replaces a file or directory that must be deleted first"
		return nil
	}
	v.Refused = true
	v.Reason = fmt.Sprintf("rejected: %q is in the way, and %s", in.path, cmp.Or(in.stays, "delete.mode is plan"))
	return nil
}

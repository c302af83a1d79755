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
	"github.com/bucketbrigade/brigade/transfer/internal/verify"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Preview compares the listings of the source and the destination, and calls visit for every source
// object and every destination-only key. It writes nothing.
func (e *Engine) Preview(ctx context.Context, job *Job, visit func(Preview) error) error {
	t := newTaskRun(e.detachedEnv(job, &Task{}, request.NoLease{}))
	visit = job.previewMoves(visit)
	if job.List != nil {
		return t.previewList(ctx, visit)
	}
	emptyDirs := &emptyDirCounter{filter: job.Filter}
	defer func() { job.PreviewedEmptyDirs = emptyDirs.count.Load() }()
	j := t.newJoiner(store.ListOptions{Whole: true, Since: job.sourceSince(), Observer: emptyDirs})
	defer j.Close()
	previews := t.newPreviewer(ctx)
	var stretch []scanEntry
	for {
		p, ok, err := j.Next(ctx)
		switch {
		case err != nil:
		case !ok:
			return previews.previewStretch(ctx, stretch, visit)
		case p.Src == nil && !job.isExtra(p):
		case p.Src != nil && job.isExcludedCopy(p.Src, p.Dst) && t.keepReason(p.Dst) == "":
			stretch = append(stretch, scanEntry{src: p.Src}, scanEntry{dst: p.Dst, reason: record.ReasonExcludedToDelete})
		case job.selectsDeletions():
			stretch = append(stretch, scanEntry{src: p.Src, dst: p.Dst})
		case p.Src == nil:
			err = visit(Preview{Key: p.Dst.Key, Size: p.Dst.Size, Action: "extra", Reason: "not at the source"})
		default:
			err = t.preview(ctx, p, visit)
		}
		if len(stretch) >= stretchKeys {
			err = previews.previewStretch(ctx, stretch, visit)
			stretch = stretch[:0]
		}
		if err != nil {
			return err
		}
	}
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
	Refused  bool   // the copy would fail because the destination cannot store the key
	Present  bool   // the key exists at both the source and the destination
	ToDelete bool   // a destination-only object that the job would delete, subject to its deletion limits
	SavedIn  string // the trash or backup directory that would receive the old object; "" for none

	ToMove  bool   // the job would delete the source object once its copy is proven
	Kept    string // if ToDelete or ToMove is set, why the final checks would keep the object; otherwise ""
	Blocked bool   // the copy is blocked only by a stale file or directory that the job may delete
	Fails   bool   // the pass would fail on this key because a store cannot be read

	// Existing is the size in bytes of the key's versions that need no copy. Size excludes them. It is
	// 0 unless a history would be copied in part.
	Existing int64
	// Markers is the number of the key's delete markers that would be copied.
	Markers int64
}

func (t *taskRun) preview(ctx context.Context, p listing.Pair, visit func(Preview) error) error {
	l := t.classify(p)
	v := Preview{Key: p.Src.Key, Size: p.Src.Size, Action: "copy", Reason: l.reason, Archived: p.Src.Archived, Name: p.Src.Name(), Present: p.Dst != nil}
	v.Tier = p.Src.Class.Tier
	if v.Tier == store.TierUnknown && p.Src.Meta != nil {
		v.Tier = p.Src.Meta.Class.Tier
	}
	if l.reason != "" {
		v.Action, v.Fails = "filter", p.Src.Err != nil
		return visit(v)
	}
	if t.job.Destination == nil {
		v.Action = "list"
		return visit(v)
	}
	if names, ok := t.job.Destination.(store.KeyChecker); ok && p.Dst == nil && !t.traits.ReadOnly {
		if err := names.CheckKey(p.Src.Key); err != nil {
			v.Refused, v.Reason = true, "rejected: "+err.Error()
			return visit(v)
		}
	}
	v, err := t.objects.preview(ctx, p, l.verdict, v)
	if err != nil {
		return err
	}
	return visit(v)
}

// preview implements objectHandler.
func (h *copyHandler) preview(ctx context.Context, p listing.Pair, listed compare.Result, v Preview) (Preview, error) {
	byTime := !slices.Contains([]string{"always", "etag", "checksum"}, h.job.Compare)
	final, err := h.previewComparison(ctx, p, listed, byTime, &v)
	if err != nil || v.Fails || v.Action == "filter" {
		return v, err
	}
	v.Effort = h.costOf(p.Src, listed, final)
	if final == compare.Absent {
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
				v.Action, v.Reason = "filter", errVanished.Error()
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
		} else if t.job.isFilledMarker(p.Src) {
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
	switch {
	case keptError(err) != nil:
		v.Action, v.Reason = "filter", keptError(err).Error()
	case errors.Is(err, errNewerEqual):
		v.Action, v.Reason = "skip", ""
	case err != nil:
		v.Reason = "comparison failed: " + err.Error()
	case t.job.replacesOwnTarget(p.Src):
		v.Fails, v.Reason = true, reasonOwnTarget
	case t.job.checkOnlyCopy(p.Dst) != nil:
		v.Fails, v.Reason = true, t.job.checkOnlyCopy(p.Dst).Error()
	case t.job.BackupDir != "" && !t.previewSuperseded(ctx, p):
		v.SavedIn = t.job.BackupDir
		t.addBackupCost(&v.Effort, p.Dst)
	}
	if v.Action != "copy" {
		v.Effort = Cost{Reads: 1, Looks: 1}
	}
}

// previewSuperseded is isSuperseded for two listing entries.
func (t *taskRun) previewSuperseded(ctx context.Context, p listing.Pair) bool {
	if !t.completesCopy(p.Src) && (t.job.Move == nil || !t.job.Keep.Xattrs) {
		return false
	}
	now, _ := t.statDestination(ctx, p.Src.Key)
	return now != nil && t.isSuperseded(ctx, p.Src, now)
}

// previewer previews the keys of one job.
type previewer struct {
	*taskRun
	// allKept returns why a deletion task would keep every object, or "". The result is computed
	// once.
	allKept func() (string, error)
	batches *deleteBatcher // nil if a pass would delete objects individually
	batched atomic.Int64   // the number of objects that a pass would delete in batches
}

func (t *taskRun) newPreviewer(ctx context.Context) *previewer {
	return &previewer{taskRun: t, batches: t.newDeleteBatcher(), allKept: sync.OnceValues(func() (string, error) {
		if how, err := t.sharesWithSource(); how != "" || err != nil {
			return how, err
		}
		err := t.checkSourceNotEmpty(ctx)
		if store.ClassOf(err) == store.Misconfigured {
			return err.Error(), nil
		}
		return "", err
	})}
}

// previewStretch previews a batch of consecutive keys in order. Destination-only objects may need
// several requests each, so they are examined in parallel first.
func (p *previewer) previewStretch(ctx context.Context, stretch []scanEntry, visit func(Preview) error) error {
	extras := make([]Preview, len(stretch))
	err := forEachExtra(ctx, stretch, func(ctx context.Context, i int) (err error) {
		extras[i], err = p.previewExtra(ctx, stretch[i].dst)
		if extras[i].ToDelete { // the entry has a reason if it is the copy of an excluded object
			extras[i].Reason = cmp.Or(stretch[i].reason, extras[i].Reason)
		}
		return err
	})
	for i := 0; i < len(stretch) && err == nil; i++ {
		if l := &stretch[i]; l.src == nil {
			err = visit(extras[i])
		} else {
			err = p.preview(ctx, listing.Pair{Src: l.src, Dst: l.dst}, visit)
		}
	}
	return err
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
	if !t.job.hasDirectories() {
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

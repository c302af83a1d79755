package transfer

import (
	"cmp"
	"context"
	"fmt"
	"sync"

	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// previewer previews the keys of one job.
type previewer struct {
	*taskRun
	// allKept returns why a deletion task would keep every object, or "". The result is computed
	// once.
	allKept func() (string, error)
}

func (t *taskRun) newPreviewer(ctx context.Context) *previewer {
	return &previewer{taskRun: t, allKept: sync.OnceValues(func() (string, error) {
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
	if t.job.Type != TypeCopy || !t.job.hasDirectories() {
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

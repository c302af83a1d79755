package transfer

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/internal/objectcopy"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// inheritBench is an upload of a file whose owners find parts [10, 30) handed out.
type inheritBench struct {
	*windowBench
	shares []Share
}

// newInheritBench stops the first owner after five parts, and its helper after the given number.
func newInheritBench(t *testing.T, helped int) *inheritBench {
	w := newWindowBench(t, memstore.NewDisk().Store)
	w.window(5)
	u, own := w.left()[0], w.latest
	w.src.Faults = nil
	w.openFor(helped)
	parts := &PartsOf{Key: "k", UploadID: u.ID, Version: u.Version, PartSize: u.PartSize, Size: windowObject}
	if err := w.n.Run(t.Context(), w.job, Task{Kind: Parts, Line: 10, EndLine: 30, Parts: parts}, w, w); err != nil && !errors.Is(err, ErrStopped) {
		t.Fatal(err)
	}
	w.latest = own
	return &inheritBench{w, []Share{{First: 10, End: 30, Waits: w.result == nil, Result: w.result}}}
}

func (b *inheritBench) Shares(string, string) ([]Share, <-chan struct{}) { return b.shares, nil }

func (b *inheritBench) ShareParts(context.Context, string, int64, int, int) error {
	return ErrSplitRefused
}

func (b *inheritBench) ReclaimParts(context.Context, string, int64, int, int) error {
	b.shares = nil
	return nil
}

// finishInWindows gives the upload a new owner after every three reads.
func (b *inheritBench) finishInWindows() {
	b.n.Slots.Overdraw(b.job.ID)
	defer b.n.Slots.Release(b.job.ID)
	res := Result{Err: ErrStopped}
	for i := 0; i < 100 && errors.Is(res.Err, ErrStopped); i++ {
		b.openFor(3)
		b.task.Uploads = b.left()
		b.task.Uploads[0].Checkpoint, b.task.Uploads[0].Shares = b.latest, b.shares
		env := b.env(b)
		env.committer = b
		req := objectcopy.Request{Source: new(b.src.Listed("k")), Sharer: &sharedUploads{Sharer: b}}
		res, _ = objectcopy.Copy(b.t.Context(), env.copyEnv(), req)
	}
	b.copied(res, b.src, b.dst, "k")
}

func TestInheritedShares(t *testing.T) {
	write := func(seed uint64) func(*inheritBench) {
		return func(b *inheritBench) {
			was := b.src.Listed("k")
			b.src.Set("k", content(windowObject, seed), func(o *store.Object) { o.ModTime, o.Written = was.ModTime, was.Written.Add(time.Hour) })
		}
	}
	const all = 1000
	for name, c := range map[string]struct {
		helped      int
		change      func(*inheritBench)
		reads, sent int // by the later owners; no reads means any number
	}{
		"finished":                 {all, func(*inheritBench) {}, 5, 5},
		"finished, file touched":   {all, write(1), 30, 5},
		"finished, file rewritten": {all, write(2), 0, 30},
		"finished, file swapped":   {all, (*inheritBench).swap, 0, 30},
		"pending":                  {12, func(*inheritBench) {}, 25, 13},
		"pending, file rewritten":  {12, write(2), 0, 30},
	} {
		t.Run(name, func(t *testing.T) {
			b := newInheritBench(t, c.helped)
			c.change(b)
			reads, sent := b.src.Count("open"), b.dst.Count("part")
			b.finishInWindows()
			reads, sent = b.src.Count("open")-reads, b.dst.Count("part")-sent
			if sent != c.sent || c.reads > 0 && reads != c.reads {
				t.Errorf("%d parts read and %d sent, want %d and %d", reads, sent, c.reads, c.sent)
			}
		})
	}
}

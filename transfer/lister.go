package transfer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// ListingNode is the node whose directory a job lists. A node asks it if its own mount of the source is
// only believed to have the same files.
type ListingNode interface {
	// Find returns the source's file at key as that node sees it now, or nil if there is none.
	Find(ctx context.Context, key string) (*store.Object, error)
}

// ErrOtherFiles ends a task whose node turns out to have other files than the ListingNode.
var ErrOtherFiles = errors.New("this node sees other files than the node that listed them")

// The ListingNode is asked up to listerTries times, listerPause apart, because FUSE clients usually cache
// a file's attributes for a second.
const (
	listerTries = 3
	listerPause = time.Second
)

// listerHandler wraps the handler of a job with a ListingNode. It accepts that a file has changed or
// vanished since the listing only if that node agrees.
type listerHandler struct{ handler.Handler }

// Handle implements handler.Handler.
func (h listerHandler) Handle(ctx context.Context, k handler.Key) (*keyResult, error) {
	it, w := itemOf(k)
	if it.src == nil {
		return h.Handler.Handle(ctx, k)
	}
	listed := *it.src
	if it.deferred == nil && it.listEntry == nil && w.seesOtherVersion(ctx, &listed) {
		isUnchanged := func(there *store.Object) bool { return there != nil && looksLike(there, &listed) }
		if done, err := w.askLister(ctx, &listed, isUnchanged); done != nil || err != nil {
			return done, err
		}
	}
	done, err := h.Handler.Handle(ctx, k)
	if err != nil || done.Record.Outcome != record.Vanished {
		return done, err
	}
	exists := func(there *store.Object) bool { return there != nil }
	if failed, err := w.askLister(ctx, &listed, exists); failed != nil || err != nil {
		return failed, err
	}
	return done, nil
}

// seesOtherVersion reports whether this node has another file than the listed one. It leaves errors to the
// copy.
func (w *keyWorker) seesOtherVersion(ctx context.Context, listed *store.Object) bool {
	now, err := w.statSource(ctx, listed)
	return err == nil && !looksLike(&now, listed)
}

// looksLike reports whether a file is the listed version, as far as a task's list describes that.
func looksLike(now, listed *store.Object) bool {
	if listed.Kind == store.KindDir { // Some mounts invent the times of directories.
		return now.Kind == store.KindDir
	}
	return now.Size == listed.Size && now.ModTime.Equal(listed.ModTime)
}

// askLister returns ErrOtherFiles if the ListingNode's file contradicts this node's, and a failed result
// if that node cannot be asked. Both results are nil if it agrees.
func (w *keyWorker) askLister(ctx context.Context, src *store.Object, contradicts func(*store.Object) bool) (*keyResult, error) {
	for try := 1; ; try++ {
		there, err := w.job.ListingNode.Find(ctx, src.Key)
		switch {
		case ctx.Err() != nil:
			return nil, context.Cause(ctx)
		case err != nil:
			reason := "this node does not find the file as it was listed, and cannot ask the node that listed it: "
			return w.fail(src, string(store.Transient), reason+err.Error()), nil
		case !contradicts(there):
			return nil, nil
		case try == listerTries:
			return nil, fmt.Errorf("%w, such as %.200q", ErrOtherFiles, src.Key)
		}
		if err := w.engine.Sleep(ctx, listerPause); err != nil {
			return nil, err
		}
	}
}

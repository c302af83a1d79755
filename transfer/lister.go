package transfer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/internal/samedirs"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// ListingNode is the node whose directory a job lists. A node asks it if its own mount of the source is
// only believed to have the same files.
type ListingNode interface {
	// Find returns the source's file at key as that node sees it now, or nil if there is none.
	Find(ctx context.Context, key string) (*store.Object, error)
	// FindDirs is like Find, for up to MaxConfirmedDirs directories; see store.DirDescriber.
	FindDirs(ctx context.Context, paths []string) ([]store.DirTimes, error)
}

// MaxConfirmedDirs is the number of directories that ListingNode.FindDirs is asked for at a time.
const MaxConfirmedDirs = samedirs.MaxDirs

// ErrOtherFiles ends a task whose node turns out to have other files than the ListingNode.
var ErrOtherFiles = errors.New("this node sees other files than the node that listed them")

// The ListingNode is asked up to listerTries times, listerPause apart, because FUSE clients usually cache
// a file's attributes for a second.
const (
	listerTries = 3
	listerPause = time.Second
)

// newDirConfirmer returns the observer of a scan with Task.ConfirmsDirs.
func (t *taskRun) newDirConfirmer(next store.ListObserver) *samedirs.Confirmer {
	return &samedirs.Confirmer{
		ListObserver: next, Own: t.job.Source.(store.DirDescriber), Find: t.job.ListingNode.FindDirs, ErrDiffers: ErrOtherFiles,
		Tries: listerTries, Pause: func(ctx context.Context) error { return t.engine.Sleep(ctx, listerPause) },
	}
}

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
	if it.deferred == nil {
		if done, err := w.confirmVersion(ctx, &listed, it.listEntry != nil); done != nil || err != nil {
			return done, err
		}
	}
	done, err := h.Handler.Handle(ctx, k)
	if err != nil || done.Record.Outcome != record.Vanished {
		return done, err
	}
	exists := func(there *store.Object) bool { return there != nil }
	if err := w.askLister(ctx, listed.Key, exists); err != nil {
		return w.settleListerError(ctx, &listed, err)
	}
	return done, nil
}

// confirmVersion checks that this node's file is the one that the job means. Both results are nil if it is, or if
// the copy has to find out. named is set if the key comes from a key list, so that no scan has described the file.
func (w *keyWorker) confirmVersion(ctx context.Context, listed *store.Object, named bool) (*keyResult, error) {
	own, statErr := w.statSource(ctx, listed)
	switch {
	case statErr != nil:
		return nil, nil //nolint:nilerr // the copy meets the same error
	case named:
		return nil, w.confirmNamed(ctx, &own)
	case looksLike(&own, listed):
		return nil, nil
	}
	isUnchanged := func(there *store.Object) bool { return there != nil && looksLike(there, listed) }
	return w.settleListerError(ctx, listed, w.askLister(ctx, listed.Key, isUnchanged))
}

// confirmNamed returns ErrOtherFiles if the ListingNode does not have the file own, although that is not being
// changed. Without that node, this one's directory takes its place, as it does for a scan.
func (w *keyWorker) confirmNamed(ctx context.Context, own *store.Object) error {
	err := w.askLister(ctx, own.Key, func(there *store.Object) bool {
		if there != nil && looksLike(there, own) {
			return false
		}
		now, err := w.statSource(ctx, own)
		return err == nil && looksLike(&now, own)
	})
	if errors.Is(err, ErrOtherFiles) {
		return err
	}
	return nil
}

// looksLike reports whether a file is the listed version, as far as a task's list describes that.
func looksLike(now, listed *store.Object) bool {
	if listed.Kind == store.KindDir { // Some mounts invent the times of directories.
		return now.Kind == store.KindDir
	}
	return now.Size == listed.Size && now.ModTime.Equal(listed.ModTime)
}

// askLister returns ErrOtherFiles if the ListingNode's file contradicts this node's, and nil if it does not.
func (w *keyWorker) askLister(ctx context.Context, key string, contradicts func(*store.Object) bool) error {
	for try := 1; ; try++ {
		there, err := w.job.ListingNode.Find(ctx, key)
		switch {
		case err != nil:
			return err
		case !contradicts(there):
			return nil
		case try == listerTries:
			return fmt.Errorf("%w, such as %.200q", ErrOtherFiles, key)
		}
		if err := w.engine.Sleep(ctx, listerPause); err != nil {
			return err
		}
	}
}

// settleListerError fails a key if err, the result of askLister, means that the ListingNode did not respond.
func (w *keyWorker) settleListerError(ctx context.Context, src *store.Object, err error) (*keyResult, error) {
	switch {
	case err == nil, errors.Is(err, ErrOtherFiles):
		return nil, err
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	}
	const reason = "this node does not find the file as it was listed, and cannot ask the node that listed it: "
	return w.fail(src, string(store.Transient), reason+err.Error()), nil
}

// checksUnknownMount reports whether the job verifies a directory whose type does not show which nodes share
// it. Other nodes then get only the keys that the scan has seen there, and list nothing themselves. It is
// called once for each scan or split.
func (job *Job) checksUnknownMount() bool {
	dir, isDirectory := job.Destination.(store.Identifier)
	if job.Type != TypeVerify || !isDirectory {
		return false
	}
	id, err := dir.Identity(context.Background()) // The directory is open, so this makes no call.
	return err == nil && id.HasUnknownType()
}

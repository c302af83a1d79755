package transfer

import (
	"context"
	"errors"

	"github.com/bucketbrigade/brigade/internal/leaf/stack"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/workpool"
)

// A small object is copied to a local disk in three stages:
//
//  1. A worker runs the copy up to its write, which it returns as an objectcopy.Deferred.
//  2. pipeline.writeBundle makes the saved writes of several objects together.
//  3. keyWorker.resumeCopy settles the key, or repeats the copy individually if its write failed.

// errDeferred means that a key is not finished, because its write has to join a bundle.
var errDeferred = errors.New("the write is deferred")

// newBundles returns the collector for the keys whose writes are deferred.
func (p *pipeline) newBundles(ctx context.Context) *workpool.Collector[*queuedKey] {
	return workpool.NewCollector(func(keys []*queuedKey) {
		stack.GrowForCopy()
		if err := store.CatchPanic(func() error { return p.writeBundle(ctx, keys) }); err != nil {
			p.fail(err)
		}
		for _, s := range keys {
			d := s.item.deferred
			d.Release()
			if d.Written {
				p.work(ctx, s)
			} else {
				go p.work(ctx, s) // retries must not delay the other keys
			}
		}
	})
}

// writeBundle makes one attempt at each key's deferred write. It returns an error only if the task
// must end.
func (p *pipeline) writeBundle(ctx context.Context, keys []*queuedKey) error {
	if err := p.requests.CheckLease(ctx); err != nil {
		return err
	}
	files := make([]store.BundledFile, len(keys))
	for i, s := range keys {
		files[i] = s.item.deferred.File
	}
	p.requests.Destination().PutBundle(ctx, files)
	for i, s := range keys {
		s.item.deferred.Check(&files[i])
	}
	return nil
}

// resumeCopy finishes a copy after the attempt at its deferred write.
func (w *keyWorker) resumeCopy(ctx context.Context, it *item) (*keyResult, error) {
	res := it.deferred.Resume(ctx)
	return w.finishCopy(ctx, it, finishedCopy{Result: &res})
}

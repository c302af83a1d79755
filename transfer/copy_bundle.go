package transfer

import (
	"context"
	"errors"

	"github.com/bucketbrigade/brigade/transfer/bundle"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// A small object is copied to a local disk in three stages:
//
//  1. A worker runs the copy up to its write, which copier.deferWrite saves for later.
//  2. pipeline.writeBundle makes the saved writes of several objects together.
//  3. keyWorker.resumeCopy settles the key, or repeats the copy individually if its write failed.

// errDeferred means that a key is not finished, because its write has to join a bundle.
var errDeferred = errors.New("the write is deferred")

// deferredWrite is a copy whose source has been read and confirmed, and whose write is left to a bundle.
type deferredWrite struct {
	copier  *copier
	file    store.BundledFile // its Content is a pooled buffer, unless it is empty
	written bool              // the write has succeeded and is verified
}

// deferWrite saves the write of a new small file for a bundle if that is possible, and reports
// whether it did. If so, the bundle releases the buffer content.
func (c *copier) deferWrite(content []byte, sums store.Checksums, opts *store.PutOptions) bool {
	if c.replaces() || len(content) > maxEarlyRelease {
		return false
	}
	c.res.How, c.res.Sums = "put", sums
	opts.Condition = c.cond
	c.deferred = &deferredWrite{file: store.BundledFile{Key: c.key, Content: content, Options: *opts}}
	return true
}

// newBundles returns the collector for the keys whose writes are deferred.
func (p *pipeline) newBundles(ctx context.Context) *bundle.Collector[*queuedKey] {
	return bundle.NewCollector(func(keys []*queuedKey) {
		growStack(0)
		if err := store.CatchPanic(func() error { return p.writeBundle(ctx, keys) }); err != nil {
			p.fail(err)
		}
		for _, s := range keys {
			d := s.item.deferred
			p.releaseContent(d.file.Content)
			if d.written {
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
		files[i] = s.item.deferred.file
	}
	p.requests.Destination().PutBundle(ctx, files)
	for i, s := range keys {
		d, f := s.item.deferred, &files[i]
		c := d.copier
		c.attempts.Add(1)
		c.countSent(len(f.Content))
		d.written = f.Err == nil && c.verifier.checkResponse(f.Stored, int64(len(f.Content)), c.res.Sums) == nil
	}
	return nil
}

// resumeCopy finishes a copy after the attempt at its deferred write.
func (w *keyWorker) resumeCopy(ctx context.Context, it *item) (*keyResult, error) {
	c := it.deferred.copier
	var err error
	if !it.deferred.written {
		c.mayDefer = false
		err = c.copy(ctx)
	}
	res := c.result(err)
	return w.finishCopy(ctx, it, c, &res)
}

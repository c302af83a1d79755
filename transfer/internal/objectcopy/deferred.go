package objectcopy

import (
	"context"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// maxDeferredSize is the size in bytes of the largest write that is left to a bundle. Its content stays in
// memory while the bundle fills.
const maxDeferredSize = 64 << 10

// Deferred is a copy whose source has been read and confirmed. The caller writes File together with
// others and passes the outcome to Check. It then calls Release and Resume, even if it made no attempt.
type Deferred struct {
	File    store.BundledFile // its Content is a pooled buffer, unless it is empty
	Written bool              // set by Check if the write has succeeded and is verified

	copier *copier
}

// deferWrite saves the write of a new small file for a bundle if that is possible, and reports
// whether it did. If so, the Deferred owns the buffer content.
func (c *copier) deferWrite(content []byte, sums store.Checksums, opts *store.PutOptions) bool {
	if c.replaces() || len(content) > maxDeferredSize {
		return false
	}
	c.res.How, c.res.Sums = "put", sums
	opts.Condition = c.cond
	c.deferred = &Deferred{File: store.BundledFile{Key: c.key, Content: content, Options: *opts}}
	return true
}

// Check verifies the outcome of the write. f is File as the store has completed it.
func (d *Deferred) Check(f *store.BundledFile) {
	c := d.copier
	c.attempts.Add(1)
	c.countSent(len(f.Content))
	d.Written = f.Err == nil && c.verifier.checkResponse(f.Stored, int64(len(f.Content)), c.res.Sums) == nil
}

// Release frees the content of File.
func (d *Deferred) Release() { d.copier.releaseContent(d.File.Content) }

// Resume finishes the copy. If the write has failed, it copies the object individually.
func (d *Deferred) Resume(ctx context.Context) Result {
	c := d.copier
	var err error
	if !d.Written {
		c.mayDefer = false
		err = c.copy(ctx)
	}
	return c.finalResult(ctx, err)
}

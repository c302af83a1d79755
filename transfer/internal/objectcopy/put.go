package objectcopy

import (
	"context"
	"errors"
	"fmt"
	"runtime"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// maxSinglePut is the size limit, in bytes, for sending an object in one request because its source
// does not support range reads. It is S3's limit for a single PUT
// (https://docs.aws.amazon.com/AmazonS3/latest/userguide/upload-objects.html).
const maxSinglePut = 5 << 30

// maxYieldSize is the largest object size, in bytes, for which a copy lets other goroutines run between
// its read and its write. Larger objects would be evicted from the CPU cache in the meantime.
const maxYieldSize = 64 << 10

// putMarker writes a directory marker.
func (c *copier) putMarker(ctx context.Context) error {
	if reason := c.Options.RootMarkerReason(&c.src); reason != "" { // only a retry gets here
		return sourceErr(store.NoObject(reason))
	}
	keepsMetadata := c.Options.Metadata || c.Options.KeepsXattrs()
	if keepsMetadata && c.Options.Source.Abilities().Metadata {
		if err := c.source.loadMetadata(ctx); err != nil {
			return err
		}
	}
	if err := c.planRestriction(ctx); err != nil {
		return err
	}
	c.meta.loadDirAccessTime(ctx)
	opts := c.meta.putOptions(true, nil)
	opts.Kind = store.KindDir
	if c.Options.IsFilledMarker(&c.src) {
		c.meta.addLosses(properties.MarkerLoss(&c.src))
	}
	return c.putBytes(ctx, []byte{}, store.Checksums{}, opts)
}

// putBuffered reads a small object into memory, so that a retry need not read it again. During an
// outage it releases the buffer and starts over.
func (c *copier) putBuffered(ctx context.Context) error {
	return c.putFromMemory(ctx, (*copier).putBufferedOnce)
}

// putFromMemory calls put, which holds the content in memory, and calls it again after an outage.
func (c *copier) putFromMemory(ctx context.Context, put func(*copier, context.Context) error) error {
	work := func(requests request.Client) error { return put(c.with(requests), ctx) }
	return c.Requests.RetryHoldingMemory(ctx, work, func(requests request.Client) (bool, error) {
		if c.sent.Load() == 0 {
			return true, nil
		}
		arrived, err := c.with(requests).verifier.renewCondition(ctx)
		return !arrived, err
	})
}

func (c *copier) putBufferedOnce(ctx context.Context) error {
	content := []byte{}
	if c.src.Size > 0 {
		buf, err := c.Requests.Memory().Get(ctx, int(c.src.Size))
		if err != nil {
			return fmt.Errorf("wait for memory: %w", err)
		}
		content = buf
	}
	defer func() { c.releaseContent(content) }()
	sums, opts, err := c.readForPut(ctx, content)
	if err != nil {
		return err
	}
	if c.meta.isRecordedLink() {
		return c.putAsLink(ctx, string(content), opts)
	}
	opts.Source = c.source.attrs
	if c.mayDefer && c.deferWrite(content, sums, &opts) {
		content = nil
		return nil
	}
	if len(content) <= maxYieldSize {
		// Let the other ready objects be read first. The code of a whole copy does not fit in the
		// processor's caches, so running each stage for many objects saves about 5% of the CPU time.
		runtime.Gosched()
	}
	return c.putBytes(ctx, content, sums, opts)
}

// readForPut fills content with the object, and returns its checksums and the options for its write.
func (c *copier) readForPut(ctx context.Context, content []byte) (store.Checksums, store.PutOptions, error) {
	var sums store.Checksums
	err := c.Requests.RetryRead(ctx, func() (err error) {
		sums, err = c.source.readWhole(ctx, content)
		return err
	})
	if err == nil {
		err = c.meta.finishXattrs(ctx)
	}
	if err == nil {
		err = c.meta.finishTags(ctx)
	}
	if err == nil {
		err = c.planRestriction(ctx)
	}
	if err != nil {
		return sums, store.PutOptions{}, err
	}
	return sums, c.meta.putOptions(c.meta.listingsComparable(), content), nil
}

// releaseContent returns the content of a buffered object to the pool. Empty content has no buffer.
func (e *Env) releaseContent(content []byte) {
	if len(content) > 0 {
		e.Requests.Memory().Put(content)
	}
}

// putBytes writes content that is in memory.
func (c *copier) putBytes(ctx context.Context, content []byte, sums store.Checksums, opts store.PutOptions) error {
	c.res.How, c.res.Sums = "put", sums
	c.noteContent(sums.MD5)
	return c.Requests.Retry(ctx, c.Requests.PayOnRetry(ctx, len(content), func() error {
		if err := c.checkGuard(ctx); err != nil {
			return err
		}
		c.attempts.Add(1)
		c.progress.Restart()
		opts.Condition, opts.Waiter = c.cond, c.waiter
		size := int64(len(content))
		body := store.Body{Bytes: content, Size: size, Sums: sums}
		if c.announcesPut() {
			body.Sums = c.Options.withCheckedSum(sums, content)
		}
		dst, err := c.Requests.Destination().Put(ctx, c.key, body, opts)
		c.countSent(len(content))
		if err != nil {
			return err
		}
		if _, known, _ := sums.Match(dst.Sums); !known && c.Options.Verify == "checksum" {
			// the response has a different checksum type than expected
			sums = sums.Merge(checksum.Sum(checksum.SetOf(dst.Sums), content))
		}
		return c.verifier.checkResponse(dst, size, sums)
	}))
}

// putStream streams an object from the source to the destination in a single request; but see prefersMemory.
func (c *copier) putStream(ctx context.Context) error {
	if c.prefersMemory() {
		if err := c.putFromMemory(ctx, (*copier).putFromPartBuffer); !errors.Is(err, errNoBuffer) {
			return err
		}
	}
	c.res.How = "stream"
	return c.Requests.Retry(ctx, func() error { return c.streamOnce(ctx) })
}

// openStream opens the body of a streamed write, and returns the checksums to send with it. If guardsLast is
// set, the body runs the copy's guard before its last bytes.
func (c *copier) openStream(ctx context.Context, guardsLast bool) (*sourceBody, putAnnouncement, error) {
	announced, err := c.prepareAnnouncement(ctx)
	if err != nil {
		return nil, announced, err
	}
	want := func(now *store.Object) checksum.Set {
		c.source.mergeResponse(now)
		sums := c.source.addConfirmSum(c.Options.addRecordedSum(chooseSums(c.Options, c.src.Sums, summedAfter)))
		return sums.Union(announced.want)
	}
	var etag *checksum.ETagMatcher
	b, err := c.source.newBody(ctx, 0, c.src.Size, want, func(ctx context.Context, sums store.Checksums) error {
		if err := c.source.confirmWhole(ctx, sums, sums, etag); err != nil {
			return err
		}
		if err := announced.check(c.key, sums); err != nil || !guardsLast {
			return err
		}
		return c.checkGuard(ctx)
	})
	if err != nil {
		return nil, announced, err
	}
	etag = c.source.newETagMatcher()
	b.etag = etag
	if announced.fromSource {
		announced.sums = c.sourceSumToAnnounce()
	}
	if announced.fromSource && announced.sums.IsZero() {
		_ = b.Finish() // Nothing has been read.
		c.source.sumIsUnusable = true
		return c.openStream(ctx, guardsLast)
	}
	return b, announced, nil
}

func (c *copier) streamOnce(ctx context.Context) error {
	// A server with conditional writes may lock the key until the body is complete.
	guardsFirst := c.Options.Destination.Abilities().Conditional
	c.attempts.Add(1)
	c.progress.Restart()
	b, announced, err := c.openStream(ctx, !guardsFirst)
	if err != nil {
		return err
	}
	defer b.cancel()
	err = c.meta.finishTags(ctx)
	if err == nil {
		err = c.planRestriction(ctx)
	}
	if err == nil && guardsFirst {
		err = c.checkGuard(ctx)
	}
	if err != nil {
		_ = b.Finish() // Nothing has been read.
		return err
	}
	opts := c.meta.putOptions(c.meta.listingsComparable(), nil)
	opts.Condition = c.cond
	body := store.Body{Reader: b, Size: c.src.Size, Sums: c.Options.checkedOf(announced.sums)}
	dst, err := c.Requests.Destination().Put(b.ctx, c.key, body, opts)
	if announced.fromSource && isRejectedSum(err) { // The source's ETag may only look like an MD5.
		c.source.sumIsUnusable = true
	}
	if b.complete {
		c.res.Sums = b.sums
	}
	switch {
	case err != nil:
		return err
	case !b.complete:
		c.verifier.markDamaged(dst)
		return &store.Error{Op: "put", Key: c.key, Class: store.Mismatch, Err: fmt.Errorf("the destination acknowledged the write before all data was sent")}
	}
	return c.verifier.checkResponse(dst, c.src.Size, b.sums)
}

package objectcopy

import (
	"context"
	"errors"
	"io"
	"math"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/readahead"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// putRanges writes ranges of an object in parallel, which file systems support. If the source's
// part size can be inferred, it uses the same boundaries so that the source's multipart ETag can be
// verified.
func (c *copier) putRanges(ctx context.Context) error {
	if err := c.source.loadMetadata(ctx); err != nil {
		return err
	}
	if c.hashesInOrder() {
		return c.putInOrder(ctx)
	}
	if err := c.source.loadPartSize(ctx); err != nil {
		return err
	}
	bounds := partBounds{minSize: 1, maxSize: math.MaxInt64, maxParts: math.MaxInt32, reported: c.source.partSize}
	plan, err := planParts(&c.src, c.Node.Tuning, bounds, c.Node.Tuning.PartSize)
	if err != nil {
		return err
	}
	want := c.source.addConfirmSum(choosePartSums(c.Options, c.src.Sums, &plan, summedAfter))
	return c.putRanged(ctx, plan.n, func(out store.Ranged) (store.Checksums, []readPiece, error) {
		parts, read := make([]store.Part, plan.n), make([]readPiece, plan.n)
		err := c.inParallel(ctx, plan.n, func(ctx context.Context, requests request.Client, i int) error {
			off, length := plan.span(i)
			sums, err := c.with(requests).copyRange(ctx, out, off, length, want, nil)
			parts[i] = store.Part{Number: i + 1, Size: length, Sums: sums}
			read[i] = readPiece{off: off, length: length, sums: sums}
			return err
		})
		return checksum.CombineParts(parts), read, err
	})
}

// hashesInOrder reports whether the ranges of the object must pass through one hash in order.
func (c *copier) hashesInOrder() bool { return c.Options.Verify == "checksum" && c.hasOnlyWholeSums() }

// putInOrder writes an object that must be hashed in order. It reads ranges ahead of the hash if it
// can, and otherwise streams the object.
func (c *copier) putInOrder(ctx context.Context) error {
	if !c.readsAhead() {
		return c.putStream(ctx)
	}
	window := readahead.TryWindow(ctx, c.Requests.Memory(), c.Node.Tuning)
	if window == nil {
		return c.putStream(ctx)
	}
	defer window.Release()
	return c.putRanged(ctx, window.Count(c.src.Size), func(out store.Ranged) (store.Checksums, []readPiece, error) {
		hash := checksum.NewChainHasher(checksum.SetOf(c.src.Sums))
		err := window.Read(ctx, c.Requests, c.src.Size, func(ctx context.Context, requests request.Client, p []byte, off int64) error {
			_, err := c.with(requests).copyRange(ctx, out, off, int64(len(p)), checksum.Set{}, p)
			return err
		}, hash.Add)
		return hash.Sums(), []readPiece{{length: c.src.Size, sums: hash.Sums()}}, err
	})
}

// readsAhead reports whether an object that must be hashed in order may be read in ranges. Under a
// bandwidth limit that would gain little, and hold memory for a long time. A web server may
// limit connections, or have a different ETag on each of its machines.
func (c *copier) readsAhead() bool {
	return c.source.pinned() && c.Options.Source.Abilities().Scheme != store.ListScheme && c.Requests.MaxBurst() >= c.src.Size
}

// A rangeFiller writes all ranges of an object. It returns the checksums of the whole content and
// the pieces that it read.
type rangeFiller func(out store.Ranged) (store.Checksums, []readPiece, error)

// putRanged writes an object that has the given number of ranges, and starts over if they do not
// match the source's checksum.
func (c *copier) putRanged(ctx context.Context, count int, fill rangeFiller) error {
	c.res.How, c.res.Parts = "ranged", count
	opts := c.meta.putOptions(true, nil)
	for try := 1; ; try++ {
		err := c.writeRanges(ctx, opts, fill)
		if store.ClassOf(err) != store.Mismatch || try == maxRounds {
			return err
		}
		c.Requests.CountRetry(err)
		c.progress.Restart()
	}
}

// writeRanges writes all ranges, and commits the object if they match the source's checksum.
func (c *copier) writeRanges(ctx context.Context, opts store.PutOptions, fill rangeFiller) (err error) {
	c.attempts.Add(1)
	opts.Condition = c.cond
	out, err := c.Requests.Destination().CreateRanged(ctx, c.key, c.src.Size, opts)
	if err != nil {
		return err
	}
	defer func() {
		if abortErr := out.Abort(); err != nil {
			err = errors.Join(err, abortErr)
		}
	}()
	sums, read, err := fill(out)
	if err != nil {
		return err
	}
	return c.confirmAndCommit(ctx, out.Commit, sums, read...)
}

// confirmAndCommit confirms the source, and then calls publish to make the content visible.
func (c *copier) confirmAndCommit(ctx context.Context, publish func(context.Context) (store.Object, error), sums store.Checksums, read ...readPiece) error {
	if err := c.source.confirm(ctx, sums, read...); err != nil {
		return err
	}
	dst, err := publish(ctx)
	if err != nil {
		return err
	}
	return c.verifier.checkResponse(dst, c.src.Size, sums)
}

// copyRange copies a range of the source to out, with retries, and returns its checksums. If keep
// is not nil, it receives the content too.
func (c *copier) copyRange(ctx context.Context, out store.Ranged, off, length int64, want checksum.Set, keep []byte) (sums store.Checksums, err error) {
	err = c.Requests.Retry(ctx, func() (err error) {
		written := int64(0)
		sums, err = c.source.hashRange(ctx, off, length, want, func(p []byte, at int64) error {
			if keep != nil {
				copy(keep[at-off:], p)
			}
			n, err := out.WriteAt(p, at)
			c.countSent(n)
			written += int64(n)
			return err
		})
		if err != nil {
			c.progress.Add(-written, 0)
		}
		return err
	})
	return sums, err
}

// putClone writes a file as a reflink of its source. It sets done unless the file has to be copied
// instead. The checksums come from the clone rather than the source, so they describe the new file
// even if the source changes in the meantime.
func (c *copier) putClone(ctx context.Context) (done bool, err error) {
	var out store.Clone
	err = c.Requests.Retry(ctx, func() error {
		r, now, err := c.source.open(ctx, 0, c.src.Size)
		if err != nil {
			return err
		}
		defer r.Close()
		c.source.mergeResponse(&now)
		opts := c.meta.putOptions(true, nil)
		opts.Condition = c.cond
		out, err = c.Requests.Destination().Clone(ctx, c.key, r, c.src.Size, opts)
		return err
	})
	if out == nil {
		return err != nil, err
	}
	defer func() {
		if abortErr := out.Abort(); err != nil {
			err = errors.Join(err, abortErr)
		}
	}()
	c.res.How = "reflink"
	c.attempts.Add(1)
	whole := readPiece{length: c.src.Size}
	if want := c.source.addConfirmSum(chooseSums(c.Options, c.src.Sums, summedAfter)); !want.IsEmpty() {
		whole.sums, err = c.source.hashContent(ctx, io.NewSectionReader(out, 0, c.src.Size), c.src.Size, want, func(most int64) (int64, error) {
			n, err := c.Requests.PayPiece(ctx, most)
			c.progress.Add(n, 0)
			return n, err
		})
		if err != nil {
			return true, err
		}
	}
	return true, c.confirmAndCommit(ctx, out.Commit, whole.sums, whole)
}

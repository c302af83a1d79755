package transfer

import (
	"context"
	"errors"
	"io"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// putClone writes a file as a reflink of its source. It sets done unless the file has to be copied
// instead. The checksums come from the clone rather than the source, so they describe the new file
// even if the source changes in the meantime.
func (c *copier) putClone(ctx context.Context) (done bool, err error) {
	var out store.Clone
	err = c.requests.Retry(ctx, func() error {
		r, now, err := c.source.open(ctx, 0, c.src.Size)
		if err != nil {
			return err
		}
		defer r.Close()
		c.source.mergeResponse(&now)
		opts := c.meta.putOptions(true, nil)
		opts.Condition = c.cond
		out, err = c.requests.Destination().Clone(ctx, c.key, r, c.src.Size, opts)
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
	if want := c.source.addConfirmSum(chooseSums(c.job, c.src.Sums, summedAfter)); !want.IsEmpty() {
		whole.sums, err = c.source.hashContent(ctx, io.NewSectionReader(out, 0, c.src.Size), c.src.Size, want, func(most int64) (int64, error) {
			n, err := c.requests.PayPiece(ctx, most)
			c.progress.add(n, 0)
			return n, err
		})
		if err != nil {
			return true, err
		}
	}
	return true, c.confirmAndCommit(ctx, out.Commit, whole.sums, whole)
}

package transfer

import (
	"context"
	"fmt"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// serverCopier makes a server-side copy: no content passes through this node.
type serverCopier struct {
	*copier
	by store.Copier
}

// copyServerSide asks the destination to copy the object itself. It uses a single request unless
// the object is too large for one, or was uploaded in parts that can be reproduced so that the
// ETags match. An error of class Permanent means that the destination cannot make this copy after
// all.
func (c serverCopier) copyServerSide(ctx context.Context) error {
	if to := c.partUploader(); to != nil {
		return c.copyPartsWithTags(ctx, to)
	}
	if c.src.Size > c.by.CopyLimit() {
		return &store.Error{Op: "copy", Key: c.key, Class: store.Permanent, Err: fmt.Errorf("the object is too large for a server-side copy in a single request")}
	}
	c.res.How = "server-side"
	if c.statsBeforeCopy() {
		if err := c.source.loadMetadata(ctx); err != nil {
			return err
		}
	}
	// A copy that is given tags no longer inherits those of its source.
	if from, ok := c.job.Source.(store.TagACLReader); ok && c.job.Requested.hasTags() && !c.job.Keep.Tags {
		if err := c.meta.readOptionalTags(ctx, from); err != nil {
			return err
		}
	}
	if err := c.confirmBeforeServerCopy(ctx); err != nil {
		return err
	}
	opts := c.meta.putOptions(c.meta.listingsComparable(), nil)
	return c.requests.Retry(ctx, func() error { return c.copyOnce(ctx, opts) })
}

// partUploader returns the destination if the copy is made in parts, and nil otherwise.
func (c serverCopier) partUploader() store.MultipartUploader {
	if to, ok := c.job.Destination.(store.MultipartUploader); ok && (c.src.Size > c.by.CopyLimit() || c.copiesInParts(to)) {
		return to
	}
	return nil
}

// statsBeforeCopy reports whether the source must be statted before a server-side copy. Metadata
// can be replaced only if it is known, and the copy gets a storage class only if the request names
// one.
func (c *copier) statsBeforeCopy() bool {
	return c.src.Sums.MD5 == "" || !c.job.Metadata || c.job.Update || c.job.Requested != nil ||
		c.job.Keep.needsStat(&c.src) || c.job.keepsRedirect(&c.src)
}

// needsStat reports whether the listing entry src lacks a property that has to be preserved.
func (k *Preserve) needsStat(src *store.Object) bool {
	return k.SourceClass && src.Class == (store.StorageClass{}) || k.Encryption || k.AlwaysMTime || k.MD5
}

// copiesInParts reports whether a server-side copy should use parts, either to reproduce the
// source's part layout or because the job has multipart settings.
func (c *copier) copiesInParts(to store.MultipartUploader) bool {
	part, _ := sourcePart(&c.src, &c.engine.Tuning, c.job.partBounds(to))
	return (part > 0 || c.job.PartsFrom > 0 || c.job.PartSize > 0) && c.src.Size >= c.job.multipartThreshold(&c.engine.Tuning)
}

func (c serverCopier) copyOnce(ctx context.Context, opts store.PutOptions) error {
	if err := c.checkGuard(ctx); err != nil {
		return err
	}
	c.attempts.Add(1)
	opts.Condition = c.cond
	dst, err := c.requests.Destination().Copy(ctx, c.job.Source, c.src, c.key, opts)
	if class := store.ClassOf(err); class == store.Precondition || class == store.NotFound {
		// The error could refer to either store, so check the source.
		if gone := c.source.loadMetadata(ctx); gone != nil {
			return gone
		}
	}
	if err != nil {
		return err
	}
	return c.blameChangedSource(ctx, c.verifier.checkServerCopy(ctx, dst))
}

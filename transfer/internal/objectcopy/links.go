package objectcopy

import (
	"context"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/hardlink"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// putLink writes a symbolic link. On a file system it creates a real link. In an object store it
// creates an object that contains the target and is marked as a link in its metadata.
func (c *copier) putLink(ctx context.Context) error {
	c.res.How = "put"
	if err := c.source.recheck(ctx); err != nil {
		return err
	}
	if err := c.meta.readXattrs(ctx); err != nil {
		return err
	}
	opts := c.meta.putOptions(true, nil)
	if c.Options.Destination.Abilities().Metadata {
		opts.Meta = withUser(opts.Meta, store.KindKey, store.KindValueSymlink)
		target := []byte(c.src.Target)
		return c.putBytes(ctx, target, checksum.Sum(chooseSums(c.Options, store.Checksums{}, summedBefore), target), opts)
	}
	return c.putAsLink(ctx, c.src.Target, opts)
}

// putAsLink creates a symbolic link on a file system. It does not check the size that the
// destination reports.
func (c *copier) putAsLink(ctx context.Context, target string, opts store.PutOptions) error {
	opts.Kind, opts.Target = store.KindSymlink, target
	return c.Requests.Retry(ctx, func() error {
		c.attempts.Add(1)
		opts.Condition = c.cond
		dst, err := c.Requests.Destination().Put(ctx, c.key, store.Body{Bytes: []byte{}}, opts)
		c.res.Source, c.res.Destination = c.src, dst
		return err
	})
}

// putHardLink links the key to this node's copy of another name of the same file. If done is false,
// the object must be copied instead, for example because the copy has too many links.
func (c *copier) putHardLink(ctx context.Context) (done bool, err error) {
	opts := store.PutOptions{Task: c.TaskID, Condition: c.cond, BeforeCommit: c.Lease.Check}
	if c.meta.beforeCommit != nil {
		opts.BeforeCommit = c.meta.beforeCommit
	}
	c.attempts.Add(1)
	dst, p, err := c.link.Link(ctx, opts)
	if err != nil {
		return request.IsAborted(err) || store.ClassOf(err) == store.Precondition, err
	}
	c.meta.xattrs, c.meta.unsetOwner = nil, nil // p.Lost has the losses of the file
	c.res = Result{How: hardlink.How, Destination: dst, Sums: p.Sums, SourceChecked: p.SourceChecked, SentChecked: p.SentChecked, Lost: p.Lost}
	c.source.ctime, c.source.identity = c.link.Source.Changed, int64(c.link.Source.ID.Inode) //nolint:gosec // as in store.Object
	return true, nil
}

package job

import (
	"context"
	"encoding/hex"
	"errors"
	"os"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/filter"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// streamScheme stands for the source of a stream, which is no store.
const streamScheme = "stream"

// ResolveStream returns the sides of a job that writes a stream to the object that its destination names.
func (a *Env) ResolveStream(ctx context.Context, j *conf.Job) (Sides, error) {
	to, err := a.ResolveDestination(j)
	if err != nil {
		return Sides{}, err
	}
	if err := a.addDestinationOptions(j, to); err != nil {
		return Sides{}, err
	}
	url := urlOf(to, j.Destination.URL)
	if typo := store.CheckPrefix(url); typo != nil {
		if odd, ok := errors.AsType[*store.OddNameError](typo); !ok || !odd.Warning {
			return Sides{}, exitcode.UsageError(j.Fail("destination.url", typoText(to, typo), ""))
		}
	}
	a.warnOfOddLocation("destination.url", to, url)
	if isIrregularFile(to.At) || setName(j, to) != nil {
		const problem = "must name an object or a regular file, because a stream has no name of its own"
		return Sides{}, exitcode.UsageError(j.Fail("destination.url", problem, ""))
	}
	to.needs = sideNeeds{noListing: true, mayCreate: !j.Buckets.Create}
	sides := Sides{Source: &Side{Role: store.RoleSource, At: store.Location{Scheme: streamScheme}}, Destination: to}
	return sides, a.CheckSupported(ctx, j, sides)
}

// isIrregularFile reports whether at is a directory, a link or a special file. A write would replace
// /dev/null or /dev/stdout instead of writing to it.
func isIrregularFile(at store.Location) bool {
	if at.Scheme != "file" {
		return false
	}
	info, err := os.Lstat(nativePath(at.Path))
	return err == nil && !info.Mode().IsRegular()
}

// OpenStream opens the destination of a stream, and returns the job for transfer.Engine.WriteStream with
// its locations. The caller must close the job's Destination.
func (a *Env) OpenStream(ctx context.Context, to *Side, spec fsm.Spec, concurrency int) (*transfer.Job, *fsm.Ends, error) {
	nonce, err := NewNonce()
	if err != nil {
		return nil, nil, err
	}
	if err := a.createStreamBucket(ctx, to, spec); err != nil {
		return nil, nil, err
	}
	dst, err := a.OpenSide(ctx, to, hex.EncodeToString(nonce), concurrency)
	if err != nil {
		return nil, nil, err
	}
	if err := checkRequested(ctx, dst, &spec); err != nil {
		return nil, nil, to.WrapError(errors.Join(err, dst.Store.Close()))
	}
	work := newTransferJob(&OpenedSides{source: &OpenedSide{single: &to.Name}, Destination: dst}, spec, &filter.Filter{})
	work.DestinationEndpoint, work.DestinationBucketName = to.endpoint(), to.At.Bucket
	ends := &fsm.Ends{
		Source: fsm.Location{Server: streamScheme}, Destination: locate(a.Stores, to.At, dst.Place, &to.Name),
		Inode: inodeOf(dst.Place),
	}
	ends.Named = namedPath(to.At, &ends.Destination)
	return work, ends, nil
}

// createStreamBucket creates a missing destination bucket if the job asks for that.
func (a *Env) createStreamBucket(ctx context.Context, to *Side, spec fsm.Spec) error {
	if missing, err := a.WouldCreateBucket(ctx, to, spec, false); !missing || err != nil {
		return err
	}
	dst, err := a.OpenUnchecked(ctx, to)
	if err != nil {
		return to.WrapError(err)
	}
	defer func() { _ = dst.Close() }() // no object was written
	creator, ok := dst.(store.BucketCreator)
	if !ok {
		return nil // Opening the store reports the missing bucket.
	}
	return to.WrapError(a.Retry(ctx, func() error {
		if exists, err := creator.BucketExists(ctx); exists || err != nil {
			return err
		}
		return creator.CreateBucket(ctx, store.BucketOptions{ObjectLock: spec.ObjectLock != fsm.LockSpec{}})
	}))
}

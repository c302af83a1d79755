package probe

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/bucketbrigade/brigade/internal/conformance"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// cleaners is the number of deletions in flight.
const cleaners = 16

// insist runs one request of the cleanup, with retries, even if ctx is canceled.
func (r *fullRun) insist(ctx context.Context, op func(context.Context) error) error {
	ctx = context.WithoutCancel(ctx)
	return conformance.Retry(ctx, func() error {
		ctx, cancel := context.WithTimeout(ctx, r.opts.Timeout)
		defer cancel()
		return op(ctx)
	})
}

// maxCleanupFailures is the number of failed deletions after which the others are not tried.
const maxCleanupFailures = 20

// removeAll calls remove for the numbers below n, concurrently, and returns one of its errors.
func (r *fullRun) removeAll(ctx context.Context, n int, remove func(context.Context, int) error) error {
	var group errgroup.Group
	var failures atomic.Int32
	group.SetLimit(cleaners)
	for i := 0; i < n && failures.Load() < maxCleanupFailures; i++ {
		group.Go(func() error {
			err := r.insist(ctx, func(ctx context.Context) error { return remove(ctx, i) })
			if err != nil {
				failures.Add(1)
			}
			return err
		})
	}
	return group.Wait()
}

// undo aborts the uploads of a check and deletes its objects by name, which works even if the server's
// listings are wrong.
func (r *fullRun) undo(ctx context.Context, s store.Destination, directory string, outcome conformance.Outcome) {
	for _, u := range outcome.Uploads {
		abort := func(ctx context.Context) error { return s.(store.MultipartUploader).AbortUpload(ctx, u.Key, u.ID) }
		if u.ID == "" || r.insist(ctx, abort) != nil {
			r.left = append(r.left, "possibly an unfinished upload for "+directory+u.Key)
		}
	}
	if r.versioned {
		return // a deletion would only add a marker for sweep to remove
	}
	keys := slices.Compact(slices.Sorted(slices.Values(outcome.Keys)))
	// sweep reports the objects that remain. Some of these keys were rejected in the first place.
	_ = r.removeAll(ctx, len(keys), func(ctx context.Context, i int) error { return s.Delete(ctx, keys[i]) })
}

// sweep removes everything that is listed in the test's directory. It returns left, followed by a
// description of whatever remains.
func (r *fullRun) sweep(ctx context.Context, left []string) []string {
	if err := r.empty(ctx); err != nil {
		cause, _ := describe(err)
		left = append(left, fmt.Sprintf("objects or versions under %s: %s", r.cfg.Location.Path, cause))
	}
	return left
}

// sweeps is the number of listings after which empty gives up. The last must find nothing.
const sweeps = 20

func (r *fullRun) empty(ctx context.Context) error {
	cfg := r.cfg
	if cfg.Location.Scheme == "file" { // Deleting files leaves their directories.
		if err := os.RemoveAll(cfg.Location.Path); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	}
	if _, ok := r.stores[cfg.Location.Scheme].Options[wire.OptionListOrder]; ok {
		cfg = unordered(cfg)
	}
	s, err := r.stores.Open(context.WithoutCancel(ctx), cfg)
	if err != nil {
		return err
	}
	defer func() { _ = s.Close() }() // only releases connections
	remover, removes := s.(store.VersionRemover)
	if r.versioned && !removes {
		return errors.New("the bucket keeps versions, which Brigade cannot delete at this provider")
	}
	for range sweeps {
		var found []store.Version
		err := r.insist(ctx, func(ctx context.Context) (err error) {
			found, err = firstPage(ctx, s, r.versioned)
			return err
		})
		if err != nil || len(found) == 0 {
			return err
		}
		// Servers mishandle concurrent deletions of one key's versions, so each round takes only one.
		slices.SortStableFunc(found, func(a, b store.Version) int { return strings.Compare(a.Key, b.Key) })
		found = slices.CompactFunc(found, func(a, b store.Version) bool { return a.Key == b.Key })
		err = r.removeAll(ctx, len(found), func(ctx context.Context, i int) error {
			if r.versioned {
				return remover.RemoveVersion(ctx, found[i].Key, found[i].ID)
			}
			return s.Delete(ctx, found[i].Key)
		})
		if err != nil {
			return err
		}
	}
	return errors.New("they are still listed after they were deleted")
}

// firstPage returns some of a store's versions or current objects.
func firstPage(ctx context.Context, s store.Source, versions bool) (found []store.Version, err error) {
	if versions {
		page, err := s.(store.VersionSource).ListVersions(ctx, store.VersionQuery{})
		return page.Entries, err
	}
	lister := s.List(store.ListOptions{})
	defer lister.Close()
	page, err := lister.Next(ctx)
	if err == io.EOF {
		return nil, nil
	}
	for _, o := range page {
		found = append(found, store.Version{Object: o})
	}
	return found, err
}

// Package finish implements the last task of a pass between two file systems. The task sets the
// properties that no single copy can: which names are hard links to one file, and the attributes of
// directories, whose times change with every write and deletion in them.
//
// The task compares the two trees as they are, and changes only what differs. It keeps no state, so
// its next owner simply starts over.
//
// This package is not a supported API; only api/client is.
package finish

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/bucketbrigade/brigade/transfer/filter"
	"github.com/bucketbrigade/brigade/transfer/hardlink"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// workers is the number of keys in progress at a time. Each system call takes a round trip on a
// network file system.
const workers = 8

// Task is one run of the finishing task. It gets its keys from either Join or Keys.
type Task struct {
	ID       uint64
	Takeover bool // a previous owner may have left temporary files
	Requests request.Client
	Filter   *filter.Filter
	// The properties to preserve. Owner applies to directories only together with DirTimes or Xattrs.
	HardLinks, DirTimes, Xattrs, Owner bool
	// AccessTimes gives a directory its access time too, whenever it gets its modification time.
	AccessTimes bool
	// Update prevents changing the modification time of a file by linking it.
	Update bool
	// KeepFiles prevents changing any attribute of a file by linking it. It is for jobs that must not
	// overwrite a file, or not without a backup.
	KeepFiles bool
	// Protects, if not nil, reports whether a file or directory with the given ctime may have been
	// changed by an application, and must be left alone. It requires KeepFiles.
	Protects func(time.Time) bool

	Join *listing.Joiner                          // the listings of both stores
	Keys func(visit func(key string) error) error // iterates over the job's key list

	from store.FileSystem
	to   hardlink.Destination

	mu       sync.Mutex // guards the following fields
	links    hardlink.Set
	relinked map[string]bool // the directories in which names were relinked
	losses   losses
}

// Run finishes the destination, and returns the keys whose properties could not be preserved. It
// changes nothing unless both stores are file systems.
func (t *Task) Run(ctx context.Context, src store.Source, dst store.Destination) ([]Loss, error) {
	var ok bool
	if t.from, ok = src.(store.FileSystem); !ok {
		return nil, nil
	}
	if t.to, ok = dst.(hardlink.Destination); !ok {
		if t.DirTimes {
			t.lose("", store.Loss{What: "directory times", Reason: "only a file system has directories with times"})
		}
		return t.losses.sorted(), nil
	}
	t.relinked = map[string]bool{}
	walk := t.walkListings
	if t.Keys != nil {
		walk = t.walkKeys
	}
	for _, step := range []func(context.Context, *pool) error{walk, t.relink, t.refinish} {
		group, groupCtx := errgroup.WithContext(ctx)
		group.SetLimit(workers)
		err := step(groupCtx, &pool{group})
		if failed := group.Wait(); failed != nil {
			return nil, failed
		}
		if err != nil {
			return nil, err
		}
	}
	return t.losses.sorted(), nil
}

// pool runs work concurrently, and turns panics into errors.
type pool struct{ group *errgroup.Group }

func (p *pool) run(work func() error) { p.group.Go(func() error { return store.CatchPanic(work) }) }

// walkListings visits the directories of the destination, and the selected keys that may be links.
func (t *Task) walkListings(ctx context.Context, p *pool) error {
	p.run(func() error { return t.finishDir(ctx, "") })
	for {
		pair, ok, err := t.Join.Next(ctx)
		if err != nil || !ok {
			return err
		}
		if err := t.progress(ctx, 1); err != nil {
			return err
		}
		key := pair.Key()
		switch src, dst := pair.Src, pair.Dst; {
		case dst == nil:
		case dst.Kind == store.KindDir:
			p.run(func() error { return t.finishDir(ctx, key) })
		case t.HardLinks && src != nil && (mayBeLinked(src) || mayBeLinked(dst)) && t.Filter.SourceReason(src) == "":
			p.run(func() error { return t.addName(ctx, key) })
		}
	}
}

// mayBeLinked reports whether a listed entry may have other names. A listing does not show that for
// symbolic links.
func mayBeLinked(o *store.Object) bool {
	return o.Features&store.FeatureHardLink != 0 || o.Kind == store.KindSymlink
}

// walkKeys visits the keys in the job's list, and the directories above them.
func (t *Task) walkKeys(ctx context.Context, p *pool) error {
	seen := map[string]bool{}
	return t.Keys(func(key string) error {
		if t.Filter.KeyReason(key) != "" {
			return nil
		}
		for dir := dirOf(key); !seen[dir]; dir = dirOf(strings.TrimSuffix(dir, "/")) {
			seen[dir] = true
			p.run(func() error { return t.finishDir(ctx, dir) })
		}
		if t.HardLinks && !strings.HasSuffix(key, "/") {
			p.run(func() error { return t.addName(ctx, key) })
		}
		return t.progress(ctx, 1)
	})
}

// dirOf returns key up to and including its last slash.
func dirOf(key string) string { return key[:strings.LastIndexByte(key, '/')+1] }

// progress reports n units of work to the lease, and returns an error if the task must end.
func (t *Task) progress(ctx context.Context, n int) error {
	lease := t.Requests.Lease()
	limit.ReportProgress(lease, n)
	select {
	case <-lease.Stopping():
		return request.Canceled(limit.ErrStopped)
	default:
		return t.Requests.CheckLease(ctx)
	}
}

// attempt runs work with retries. It records a failure that concerns only key as a loss of the
// property what, and returns any other. A key that no longer exists is left to the next pass.
func (t *Task) attempt(ctx context.Context, key, what string, work func() error) error {
	if err := t.progress(ctx, 1); err != nil {
		return err
	}
	err := t.Requests.Retry(ctx, work)
	switch class := store.ClassOf(err); {
	case err == nil || class == store.NotFound:
		return nil
	case request.IsAborted(err):
		return err
	case class == store.Permanent || class == store.Auth || class == store.Changed || class == store.Precondition:
		reason := err.Error()
		if e, ok := errors.AsType[*store.Error](err); ok {
			reason = e.Plain()
		}
		t.lose(key, store.Loss{What: what, Reason: reason})
		return nil
	}
	return fmt.Errorf("finish links and directories: %w", err)
}

func (t *Task) lose(key string, lost ...store.Loss) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.losses.add(key, lost)
}

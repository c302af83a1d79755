// Package finish implements the last task of a pass between two file systems. The task sets the
// properties that no single copy can: which names are hard links to one file, and the attributes of
// directories, whose times change with every write and deletion in them.
//
// The task compares the two trees as they are, and changes only what differs. It visits the
// directories and the possible links in key order, and then corrects the links. Its next owner
// resumes at a checkpoint.
//
// This package is not a supported API; only api/client is.
package finish

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/transfer/filter"
	"github.com/bucketbrigade/brigade/transfer/hardlink"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Task is one run of the finishing task.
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
	// Switched must be set with Protects. It reports whether applications have been switched to the
	// directory with the given key.
	Switched func(key string) bool

	// Admit waits until the work on another key may begin. That work calls release when it ends.
	Admit func(context.Context) (release func(), err error)

	Selected    *Keys                             // the keys to visit; if it is nil, the task calls List
	List        func(from string) *listing.Joiner // lists both stores from a bound
	Checkpoints *Checkpoints

	from store.FileSystem
	to   hardlink.Destination

	visited  string            // the latest key of the walk
	savedAt  time.Time         // when the run began or committed its latest checkpoint
	relinked map[string]string // one name for each directory in which names may have been relinked

	mu      sync.Mutex // guards the following fields
	links   hardlink.Set
	losses  losses
	unsaved []note // the findings since the latest checkpoint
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
	t.relinked, t.savedAt = map[string]string{}, t.Checkpoints.Now()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	p := &pool{admit: t.Admit, cancel: cancel}
	for _, step := range []func(context.Context, *pool) error{t.walk, t.removeTemp, t.relink, t.refinish} {
		err := step(ctx, p)
		if err := cmp.Or(p.wait(ctx), err); err != nil {
			return nil, err
		}
	}
	return t.losses.sorted(), nil
}

// walk finishes the directories and collects the links that earlier owners have not reached.
func (t *Task) walk(ctx context.Context, p *pool) error {
	from, err := t.restore(ctx, p)
	if err == nil && from == "" {
		err = t.visit(ctx, p, "", true)
	}
	if err != nil {
		return err
	}
	if t.Selected != nil {
		err = t.Selected.each(ctx, from, func(key string) error { return t.visit(ctx, p, key, true) })
	} else {
		err = t.walkListings(ctx, p, from)
	}
	if err != nil || t.Checkpoints.From == "" {
		return err
	}
	// The next owner skips some directories, so it must know all names that may be relinked in
	// them.
	return t.checkpoint(ctx, p)
}

// visit starts the work on the next key of the walk, if it needs any.
func (t *Task) visit(ctx context.Context, p *pool, key string, needsWork bool) error {
	err := t.progress(ctx, 1)
	switch {
	case err != nil, !needsWork:
	case isDir(key):
		err = p.run(ctx, func() error { return t.finishDir(ctx, key) })
	default:
		err = p.run(ctx, func() error { return t.addName(ctx, key) })
	}
	t.visited = key
	if err != nil || t.Checkpoints.Now().Sub(t.savedAt) < t.Checkpoints.Every {
		return err
	}
	return t.checkpoint(ctx, p)
}

// walkListings visits the keys of both stores from a bound.
func (t *Task) walkListings(ctx context.Context, p *pool, from string) error {
	join := t.List(from)
	defer join.Close()
	for {
		pair, ok, err := join.Next(ctx)
		if err != nil || !ok {
			return err
		}
		if err := t.visit(ctx, p, pair.Key(), t.needsWork(pair.Src, pair.Dst)); err != nil {
			return err
		}
	}
}

// needsWork reports whether a listed key is a directory of the destination, or is selected and may
// be a link.
func (t *Task) needsWork(src, dst *store.Object) bool {
	switch {
	case dst == nil:
		return false
	case dst.Kind == store.KindDir:
		return true
	case !t.HardLinks, src == nil:
		return false
	case !mayBeLinked(src) && !mayBeLinked(dst):
		return false
	}
	return t.Filter.SourceReason(src) == ""
}

// mayBeLinked reports whether a listed entry may have other names. A listing does not show that for
// symbolic links.
func mayBeLinked(o *store.Object) bool {
	return o.Features&store.FeatureHardLink != 0 || o.Kind == store.KindSymlink
}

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
	for _, one := range lost {
		t.keepNote(note{Key: []byte(key), Lost: &one})
	}
}

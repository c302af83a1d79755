package files

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/fsnotify/fsnotify"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/change"
	"github.com/bucketbrigade/brigade/transfer/store/file"
)

const (
	eventBuffer   = 1 << 15 // events that can wait during a walk, in addition to the kernel's queue
	idleInterval  = time.Second
	mountInterval = 10 * time.Second // between reads of the mount table
)

// feed is one subscription, and is used by one goroutine. Its names are paths relative to the root,
// which is ".".
type feed struct {
	Config
	sink    change.Sink
	root    *os.Root // its name has no symbolic links
	watcher *fsnotify.Watcher
	events  *eventQueue
	live    bool // the first walk is over

	dirs    map[string]*directory // by name
	byInode map[inode]*directory
	pending map[string]activity // by name, with a trailing "/" for a directory's marker
}

// Follow reports changes until ctx ends or events may have been lost, and always returns an error.
// Unless that is an UnavailableError, the caller should subscribe again.
func Follow(ctx context.Context, cfg Config, sink change.Sink) error {
	if cfg.Location.Options.Get("links") == "follow" {
		return UnavailableError("with links=follow, changes to the targets of links are not reported; use links=skip or links=keep")
	}
	if err := cfg.Guard.Refuse(cfg.Location.Path); err != nil {
		return err
	}
	resolved, err := filepath.EvalSymlinks(cfg.Location.Path)
	if err != nil {
		return err
	}
	root, err := os.OpenRoot(resolved)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }() // nothing was written
	watcher, err := fsnotify.NewWatcher()
	if errors.Is(err, syscall.EMFILE) {
		return UnavailableError("no inotify instance is left; raise the limit with: sysctl -w fs.inotify.max_user_instances=1024")
	}
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var background sync.WaitGroup
	defer background.Wait()
	defer func() { _ = watcher.Close() }() // only releases the watches
	background.Go(func() { receiveErrors(watcher, sink, cancel) })
	events := newEventQueue(watcher.Events)
	background.Go(func() { events.run(ctx) })
	f := &feed{
		Config: cfg, sink: sink, root: root, watcher: watcher, events: events,
		dirs: map[string]*directory{}, byInode: map[inode]*directory{}, pending: map[string]activity{},
	}
	cancel(f.run(ctx))
	return context.Cause(ctx)
}

// receiveErrors ends the subscription at the first error. It needs its own goroutine, because
// fsnotify sends some errors while it holds the lock that Add and Remove take.
func receiveErrors(watcher *fsnotify.Watcher, sink change.Sink, cancel context.CancelCauseFunc) {
	for err := range watcher.Errors {
		switch {
		case errors.Is(err, syscall.EINVAL): // A directory was moved, and deleted before its watch.
		case errors.Is(err, fsnotify.ErrEventOverflow):
			// New directories may have been missed, so a pass alone is not enough.
			sink.Gap("the inotify queue overflowed")
			cancel(errors.New("the inotify queue overflowed; if this recurs, raise fs.inotify.max_queued_events"))
		default:
			cancel(fmt.Errorf("read inotify events: %w", err))
		}
	}
}

func (f *feed) run(ctx context.Context) error {
	mounts := file.Anchors(f.Location)
	if err := f.walk(ctx, "."); err != nil {
		return err
	}
	if err := f.checkRoot(); err != nil {
		return err
	}
	f.live = true
	f.sink.Subscribed(fsm.WatchFiles, "")
	idle, checkMounts := time.Tick(idleInterval), time.Tick(mountInterval)
	var due <-chan time.Time // nil while nothing is pending
	var err error
	for err == nil {
		if due == nil && len(f.pending) > 0 {
			due = time.After(quietTime / 2)
		}
		select {
		case e := <-f.events.out:
			err = f.handle(ctx, e)
		case <-due:
			due = nil
			err = f.release(ctx, quietTime)
		case <-idle:
			err = f.checkRoot()
			if err == nil && len(f.pending) == 0 && f.events.isEmpty() {
				f.sink.CaughtUp()
			}
		case <-checkMounts:
			if !maps.Equal(mounts, file.Anchors(f.Location)) {
				err = errors.New("a file system was mounted or unmounted in the source directory")
			}
		case <-ctx.Done():
			err = ctx.Err()
		}
	}
	return err
}

var errRootGone = errors.New("the source directory was removed, moved or replaced")

// checkRoot verifies that the location still leads to the watched directory. No event reports that
// an ancestor was renamed or that a link to the root was changed.
func (f *feed) checkRoot() error {
	for _, path := range []string{f.Location.Path, f.root.Name()} {
		info, err := os.Stat(path)
		if root := f.dirs["."]; err != nil || root == nil || root.inode != inodeOf(info) {
			return errRootGone
		}
	}
	return nil
}

// handle processes one event. The event may be outdated, so the name's current state decides which
// directories are watched.
func (f *feed) handle(ctx context.Context, e fsnotify.Event) error {
	name, err := filepath.Rel(f.root.Name(), e.Name)
	if err != nil {
		return err
	}
	left := e.Has(fsnotify.Remove | fsnotify.Rename)
	switch {
	case left && name == ".":
		return errRootGone
	case left:
		if err := f.handleRemoval(ctx, name, e.Has(fsnotify.Rename)); err != nil {
			return err
		}
	case f.dirs[name] != nil && !e.Has(fsnotify.Create):
		return f.touchRights(ctx, name) // only passes copy its other attributes
	case e.Op == fsnotify.Write:
		return f.touch(ctx, name)
	}
	if info, err := f.root.Lstat(name); err == nil && info.IsDir() {
		return f.walk(ctx, name)
	}
	return f.touch(ctx, name)
}

func (f *feed) handleRemoval(ctx context.Context, name string, moved bool) error {
	if d := f.dirs[name]; d != nil {
		f.forget(d, moved)
		if err := f.touchMarker(ctx, name); err != nil {
			return err
		}
	}
	if err := f.touchMarker(ctx, filepath.Dir(name)); err != nil {
		return err
	}
	return f.touch(ctx, name) // a file may have been replaced by a directory
}

// path returns the absolute path of a name.
func (f *feed) path(name string) string { return filepath.Join(f.root.Name(), name) }

package file

import (
	"context"
	"errors"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/bucketbrigade/brigade/internal/leaf/stack"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// knownDirs is the maximum number of directories per cache. A full cache is cleared.
const knownDirs = 16384

// syncedDirs tracks the directories whose entries, and those of all their ancestors up to the root,
// are known to be durable. A directory created by a crashed owner of the task is not in the set, so
// its ancestors are synced too.
type syncedDirs struct {
	mu    sync.Mutex
	known map[string]struct{} // keyed by prefix
}

// forget removes a directory from the set after it has been created again.
func (s *syncedDirs) forget(prefix string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.known, prefix)
}

// pending returns the directories that must be synced to make the entries in dirs durable.
func (s *syncedDirs) pending(dirs map[string]struct{}) map[string]struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := make(map[string]struct{}, len(dirs))
	for dir := range dirs {
		all[dir] = struct{}{}
		for p := dir; p != ""; p = parentOf(p) {
			if _, ok := s.known[p]; ok {
				break
			}
			all[parentOf(p)] = struct{}{}
		}
	}
	return all
}

func (s *syncedDirs) remember(dirs map[string]struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.known)+len(dirs) > knownDirs {
		clear(s.known)
	}
	for dir := range dirs {
		for p := dir; p != "" && len(s.known) < knownDirs; p = parentOf(p) {
			s.known[p] = struct{}{}
		}
	}
}

// parentOf returns the prefix of the directory that contains prefix.
func parentOf(prefix string) string {
	parent, _ := splitKey(strings.TrimSuffix(prefix, "/"))
	return parent
}

// Flush makes the directory entries for keys durable. It syncs their directories, and any ancestors
// that have not been synced before.
func (d *disk) Flush(ctx context.Context, keys []string) error {
	dirs := directoriesOf(keys)
	if len(dirs) == 0 {
		return nil
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(flushWorkers)
	// In this order, the parent of each directory is usually still open.
	for _, prefix := range slices.Sorted(maps.Keys(d.synced.pending(dirs))) {
		group.Go(func() error {
			stack.GrowForCall()
			if err := contextError(ctx, "flush", prefix); err != nil {
				return err
			}
			return classify("flush", prefix, store.CatchPanic(func() error { return d.syncFolder(prefix) }))
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	d.synced.remember(dirs)
	return nil
}

// directoriesOf returns the prefixes of the directories that hold these keys.
func directoriesOf(keys []string) map[string]struct{} {
	dirs := map[string]struct{}{}
	for _, key := range keys {
		dirs[parentOf(key)] = struct{}{}
	}
	return dirs
}

func (d *disk) syncFolder(prefix string) error {
	root, err := d.handle()
	if err != nil {
		return err
	}
	dir, err := d.walkRecent(root, prefix, keepMissing)
	if errors.Is(err, errLink) && d.options.links == linksFollow {
		return nil // files are found through this link, but never written
	}
	if err != nil {
		return err
	}
	// A descriptor reports each write error only once, so concurrent flushes must not share one.
	f, err := dir.OpenSelf()
	dir.close()
	if err != nil {
		return err
	}
	defer f.Close()
	return d.syncDir(f)
}

// syncDir makes an open directory's entries durable.
func (d *disk) syncDir(dir *os.File) error {
	if !syncsDirs {
		return nil
	}
	info, err := dir.Stat()
	if err != nil {
		return err
	}
	if err := d.syncs.Sync(dir, info, nil); !cannotSyncDirs(err) {
		return err
	}
	return nil
}

// RemoveTemp removes a task's temporary files from the directories that contain keys. It skips
// directories that are reached through symbolic links, have invalid names or are not writable,
// because nothing can have been written there.
func (d *disk) RemoveTemp(ctx context.Context, task uint64, keys []string) error {
	if d.role == store.RoleSource {
		return newError(store.Permanent, "remove temporary files", "", "the store was opened as a source and is read-only")
	}
	root, err := d.handle()
	if isMissing(err) {
		return nil
	}
	if err != nil {
		return classify("remove temporary files", "", err)
	}
	var failed []error
	for prefix := range directoriesOf(keys) {
		if err := contextError(ctx, "remove temporary files", prefix); err != nil {
			return err
		}
		if prefix != "" && d.badName(strings.TrimSuffix(prefix, "/")) != "" {
			continue
		}
		dir, err := d.walk(root, prefix, keepMissing)
		if isAbsent(err) || errors.Is(err, errLink) || errors.Is(err, store.ErrOwnState) {
			continue
		}
		if err == nil {
			err = d.removeTempIn(dir, task)
			dir.close()
		}
		err = classify("remove temporary files", prefix, err)
		if class := store.ClassOf(err); class != store.Auth && class != store.Permanent {
			failed = append(failed, err)
		}
	}
	return errors.Join(failed...)
}

func (d *disk) removeTempIn(dir folder, task uint64) error {
	f, err := openNames(dir.Dir)
	if err != nil {
		return err
	}
	defer f.Close()
	for {
		names, err := f.Readdirnames(1024)
		for _, name := range names {
			t, ours := d.tempTask(name)
			if !ours || t != task && t/store.TaskGeneration >= task/store.TaskGeneration {
				continue
			}
			if err := dir.Remove(name); err != nil && !isMissing(err) {
				return err
			}
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

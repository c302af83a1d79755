package files

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// maxDirectories bounds the memory for watches, whatever the kernel allows.
const maxDirectories = 1_000_000

type inode struct{ device, number uint64 }

func inodeOf(info fs.FileInfo) inode {
	stat := info.Sys().(*syscall.Stat_t)
	return inode{uint64(stat.Dev), stat.Ino}
}

// directory is a watched directory.
type directory struct {
	name     string
	inode    inode
	children map[*directory]struct{}
}

// walk watches a directory and those below it. After the first walk it also reports their files,
// which may have arrived before the watches.
func (f *feed) walk(ctx context.Context, name string) error {
	subdirs, err := f.scan(ctx, name)
	if err != nil {
		return f.walkError(name, err)
	}
	for _, subdir := range subdirs {
		if err := f.walk(ctx, subdir); err != nil {
			return err
		}
	}
	return nil
}

// walkError returns the error that ends the subscription, or nil if the directory can be skipped.
func (f *feed) walkError(name string, err error) error {
	switch {
	case errors.Is(err, syscall.ENOSPC):
		return UnavailableError(fmt.Sprintf("no inotify watch is left after %d directories; "+
			"raise the limit with: sysctl -w fs.inotify.max_user_watches=%d", len(f.dirs), 2*maxDirectories))
	case errors.Is(err, syscall.ENAMETOOLONG):
		return UnavailableError(fmt.Sprintf("the path of a directory is too long for inotify: %.200q", name))
	case name == ".":
		return err
	case isGone(err):
		return nil // an event will follow
	case errors.Is(err, fs.ErrPermission):
		// A pass reports the failure, and an event follows if the permissions change.
		if f.live {
			f.sink.Gap(fmt.Sprintf("directory %.200q cannot be read", name))
		}
		return nil
	}
	return err
}

func isGone(err error) bool { return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) }

func (f *feed) openDir(name string) (*os.File, error) {
	return f.root.OpenFile(name, os.O_RDONLY|syscall.O_DIRECTORY, 0)
}

// scan watches one directory, then reads it, and returns its subdirectories.
func (f *feed) scan(ctx context.Context, name string) (subdirs []string, err error) {
	dir, err := f.openDir(name)
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	info, err := dir.Stat()
	if err != nil || f.Guard.Check(f.path(name), info) != nil {
		return nil, err
	}
	if err := f.watch(name, inodeOf(info), dir); err != nil {
		return nil, err
	}
	for ctx.Err() == nil {
		entries, err := dir.ReadDir(1024)
		if err == io.EOF {
			return subdirs, f.touchMarker(ctx, name)
		}
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			child := filepath.Join(name, e.Name())
			if e.IsDir() {
				subdirs = append(subdirs, child)
			} else if err := f.touch(ctx, child); err != nil {
				return nil, err
			}
		}
	}
	return nil, ctx.Err()
}

// watch adds the watch for an open directory. It returns fs.ErrNotExist if the name is outdated.
func (f *feed) watch(name string, id inode, dir *os.File) error {
	if err := f.evict(name, id, dir); err != nil {
		return err
	}
	parent := f.dirs[filepath.Dir(name)]
	switch {
	case f.dirs[name] != nil:
		// Adding a path twice makes fsnotify panic later if the path has come to lead to another
		// watched directory. If the first watch is dead, the event that replaces it is queued.
		return nil
	case parent == nil && name != ".":
		return fs.ErrNotExist
	case len(f.dirs) >= maxDirectories:
		return UnavailableError(fmt.Sprintf("the source has more than %d directories", maxDirectories))
	case parent == nil || parent.inode.device != id.device:
		kind, err := fileSystemType(dir)
		if err != nil {
			return err
		}
		if !mount.IsLocal(kind) {
			return UnavailableError(fmt.Sprintf("%.200q is on a file system of type %s, where inotify misses the changes "+
				"made by other machines; run the job on the file server", f.path(name), kind))
		}
	}
	if err := f.watcher.Add(f.path(name)); err != nil {
		return fmt.Errorf("watch %.200q: %w", name, err)
	}
	d := &directory{name: name, inode: id, children: map[*directory]struct{}{}}
	f.dirs[name], f.byInode[id] = d, d
	if name != "." {
		parent.children[d] = struct{}{}
	}
	if !f.leadsTo(name, id) { // The watch may be on another directory.
		f.forget(d, true)
		return fs.ErrNotExist
	}
	return nil
}

// zfsMagic is ZFS_SUPER_MAGIC in https://github.com/openzfs/zfs, which is not part of Linux.
const zfsMagic = 0x2fc12fc1

// localTypes names the common local file systems by their numbers in statfs(2).
var localTypes = map[uint32]string{
	unix.EXT4_SUPER_MAGIC: "ext4", unix.XFS_SUPER_MAGIC: "xfs", unix.BTRFS_SUPER_MAGIC: "btrfs", zfsMagic: "zfs",
	unix.F2FS_SUPER_MAGIC: "f2fs", unix.TMPFS_MAGIC: "tmpfs", unix.OVERLAYFS_SUPER_MAGIC: "overlay",
}

// fileSystemType returns the type of the file system that holds dir. In a chroot or without /proc, the mount
// table may lack it. A type that is not in localTypes is then a number.
func fileSystemType(dir *os.File) (string, error) {
	if m, ok := mount.Find(mount.IDOf(dir)); ok {
		return m.Type, nil
	}
	var s unix.Statfs_t
	if err := unix.Fstatfs(int(dir.Fd()), &s); err != nil {
		return "", fmt.Errorf("statfs %.200q: %w", dir.Name(), err)
	}
	magic := uint32(s.Type) //nolint:gosec // the type is a 32-bit number
	return cmp.Or(localTypes[magic], fmt.Sprintf("%#x", magic)), nil
}

// evict forgets the directories that had a name or an inode before a move whose event is still
// queued. An inode has only one watch, which would keep its old name and be removed by that event.
func (f *feed) evict(name string, id inode, dir *os.File) error {
	if old := f.byInode[id]; old != nil && old.name != name {
		if f.mountedTwice(old, dir) {
			return UnavailableError(fmt.Sprintf("%.200q and %.200q are the same directory, "+
				"which inotify reports under only one name", old.name, name))
		}
		f.forget(old, true)
	}
	if old := f.dirs[name]; old != nil && old.inode != id {
		f.forget(old, true)
	}
	return nil
}

// mountedTwice reports whether a watched directory is still in place, and dir is another mount of it.
func (f *feed) mountedTwice(d *directory, dir *os.File) bool {
	first, err := f.openDir(d.name)
	if err != nil {
		return false
	}
	defer first.Close()
	return f.leadsTo(d.name, d.inode) && mount.IDOf(first) != mount.IDOf(dir)
}

func (f *feed) leadsTo(name string, id inode) bool {
	info, err := os.Lstat(f.path(name))
	return err == nil && inodeOf(info) == id
}

// forget stops watching a tree. If it was moved, there are no events for its files, whose names are
// not kept.
func (f *feed) forget(d *directory, moved bool) {
	if moved && f.Deletes && f.live {
		f.sink.Gap(fmt.Sprintf("directory %.200q was moved", d.name))
	}
	for child := range d.children {
		f.forget(child, false)
	}
	if parent := f.dirs[filepath.Dir(d.name)]; parent != nil {
		delete(parent.children, d)
	}
	delete(f.dirs, d.name)
	delete(f.byInode, d.inode)
	_ = f.watcher.Remove(f.path(d.name)) // fails if the watch is already gone
}

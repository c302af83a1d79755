//go:build linux || darwin

package file

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/file/internal/dirfd"
)

// openNonblock prevents open from blocking on a named pipe.
const openNonblock = unix.O_NONBLOCK

// openDirOnly makes open fail for anything but a directory.
const openDirOnly = unix.O_DIRECTORY

// openNames opens a directory for reading its names.
func openNames(dir *dirfd.Dir) (*os.File, error) {
	f, err := dir.OpenSelf()
	if err != nil {
		return nil, err
	}
	keepDirAtime(int(f.Fd()))
	return f, nil
}

// syncsDirs is true, because a directory's entries are durable only once it has been synced.
const syncsDirs = true

// cannotSyncDirs reports whether an error from syncing a directory means that the file system does
// not offer the operation.
func cannotSyncDirs(err error) bool { return errnoIn(err, unix.EINVAL, unix.ENOTSUP, unix.EBADF) }

// setLinkTime sets the modification time of a symbolic link itself.
func setLinkTime(dir *dirfd.Dir, name string, mtime time.Time) error {
	return dir.Chtimes(name, mtime, mtime)
}

// ownerOf returns a file's owner and group.
func ownerOf(info fs.FileInfo) (owner store.Owner, ok bool) {
	s, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return owner, false
	}
	return store.Owner{UID: int(s.Uid), GID: int(s.Gid)}, true
}

// inodeNumber returns a file's inode number. It omits the device number, which differs between
// machines that mount the same share.
func inodeNumber(info fs.FileInfo) int64 {
	if s, ok := info.Sys().(*syscall.Stat_t); ok {
		return int64(s.Ino)
	}
	return 0
}

// deviceOf returns the number of a file's device.
func deviceOf(info fs.FileInfo) uint64 {
	if s, ok := info.Sys().(*syscall.Stat_t); ok {
		return uint64(s.Dev) //nolint:unconvert // the type differs between systems
	}
	return 0
}

// changeTimeAt returns the ctime of an entry, which its FileInfo already has.
func (*disk) changeTimeAt(_ *dirfd.Dir, _ string, info fs.FileInfo) time.Time {
	return changeTime(info)
}

// hasHoles reports whether a file occupies less disk space than its size.
func hasHoles(info fs.FileInfo) bool {
	s, ok := info.Sys().(*syscall.Stat_t)
	return ok && s.Blocks*512 < info.Size()
}

// hasNoModes reports whether a chmod error means that the file system does not support permissions,
// as is the case for FAT and some network shares.
func hasNoModes(err error) bool {
	return errnoIn(err, unix.EPERM, unix.ENOTSUP, unix.EINVAL, unix.ENOSYS)
}

// errnoIn reports whether err matches one of the given errno values.
func errnoIn(err error, set ...syscall.Errno) bool {
	errno, ok := errors.AsType[syscall.Errno](err)
	return ok && slices.Contains(set, errno)
}

func nameOfErrno(errno syscall.Errno) string { return unix.ErrnoName(errno) }

// classOfErrno returns the error class for an errno value.
func classOfErrno(errno syscall.Errno) store.Class {
	switch errno {
	case unix.ENOENT:
		return store.NotFound
	case unix.EACCES, unix.EPERM:
		return store.Auth
	case unix.ENOSPC, unix.EDQUOT, unix.EROFS:
		return store.Full
	case unix.EEXIST:
		return store.Precondition
	case unix.ENAMETOOLONG, unix.ENOTDIR, unix.EISDIR, unix.ELOOP, unix.EILSEQ, unix.EINVAL, unix.EFBIG, unix.ENOTEMPTY,
		unix.EXDEV, unix.EMLINK, unix.ENXIO, unix.EOVERFLOW, unix.ENOTSUP:
		return store.Permanent
	}
	return store.Transient // EIO, ESTALE, EMFILE, ETIMEDOUT and others
}

func hintOfErrno(syscall.Errno) string { return "" }

// isUnreachable returns false, because an unreachable file server never causes ENOENT.
func isUnreachable(error) bool { return false }

// maxDescriptors is the number of files that the process may open.
var maxDescriptors = func() uint64 {
	var limit unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_NOFILE, &limit) != nil {
		return 1024 // the usual default
	}
	return limit.Cur
}()

// keepsFolders enables recentFolders, unless they would leave too few descriptors for the copies.
var keepsFolders = maxDescriptors >= 256

// maxRecent is the number of directories that a store keeps open. Each takes a descriptor.
var maxRecent = int(min(max(maxDescriptors/128, 64), 256))

// flushWorkers is the number of directories that are synced concurrently, and so can share a flush.
// Each takes a descriptor.
var flushWorkers = int(min(max(maxDescriptors/64, 1), 256))

// leadsTo reports whether path, relative to dir, resolves to the file that info describes. The
// caller must keep that file open, so that its inode number cannot be reused.
func leadsTo(dir *dirfd.Dir, path string, info fs.FileInfo) bool {
	var now unix.Stat_t
	err := dir.Control(func(fd int) error { return unix.Fstatat(fd, path, &now, unix.AT_SYMLINK_NOFOLLOW) })
	return err == nil && isInode(&now, info)
}

// isInode reports whether now and info describe the same file.
func isInode(now *unix.Stat_t, info fs.FileInfo) bool {
	want, ok := info.Sys().(*syscall.Stat_t)
	return ok && now.Dev == want.Dev && now.Ino == want.Ino
}

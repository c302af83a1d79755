package file

import (
	"io/fs"
	"os"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// openPathOnly opens a directory only for calls relative to it, which takes no round trip to a server.
const openPathOnly = unix.O_PATH | unix.O_NONBLOCK

// inodeAt returns the type, device and inode number of the entry at path, without following a final link.
// These never change, so it accepts cached attributes. A plain stat would ask a server for the times of a
// directory after each write to it.
func inodeAt(dir int, path string) (s unix.Stat_t, err error) {
	const flags, wanted = unix.AT_SYMLINK_NOFOLLOW | unix.AT_STATX_DONT_SYNC, unix.STATX_TYPE | unix.STATX_INO
	var x unix.Statx_t
	if unix.Statx(dir, path, flags, wanted, &x) == nil && x.Mask&wanted == wanted {
		return unix.Stat_t{Mode: uint32(x.Mode), Dev: unix.Mkdev(x.Dev_major, x.Dev_minor), Ino: x.Ino}, nil
	}
	err = unix.Fstatat(dir, path, &s, unix.AT_SYMLINK_NOFOLLOW) // Old kernels and some sandboxes lack statx.
	return s, err
}

// nameMax returns the file system's maximum file name length, in bytes.
func nameMax(path string) int {
	var s unix.Statfs_t
	if err := unix.Statfs(path, &s); err != nil || s.Namelen <= 0 {
		return defaultNameMax
	}
	return int(s.Namelen)
}

// changeTime returns the file's ctime, or the zero time if it is unavailable.
func changeTime(info fs.FileInfo) time.Time {
	s, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return time.Time{}
	}
	return time.Unix(s.Ctim.Unix()).UTC()
}

// adviseSequential advises the kernel that a range will be read sequentially, so that it reads
// further ahead. It also calls syncMapped, because files that take long to read are the most likely
// to be modified through mmap in the meantime.
func adviseSequential(f *os.File, off, length int64) {
	syncMapped(f, off, length)
	// The call is only a hint, so its error can be ignored.
	_ = unix.Fadvise(int(f.Fd()), off, length, unix.FADV_SEQUENTIAL)
}

// allocate reserves disk space for a file, so that a full disk is detected before any data is
// transferred.
func allocate(f *os.File, size int64) error {
	if size == 0 {
		return nil
	}
	err := unix.Fallocate(int(f.Fd()), 0, 0, size)
	if errnoIn(err, unix.EOPNOTSUPP, unix.ENOSYS, unix.EINVAL) {
		return f.Truncate(size)
	}
	return err
}

// renameNoReplace is like renameat, but fails with EEXIST if newname exists.
func renameNoReplace(oldfd int, oldname string, newfd int, newname string) error {
	return unix.Renameat2(oldfd, oldname, newfd, newname, unix.RENAME_NOREPLACE)
}

// setTime sets the file's times through its descriptor, which saves a lookup of its
// name. Package unix has no futimens, which is utimensat without a path.
func (t *tempFile) setTime(atime, mtime time.Time) error {
	spec, err := unix.TimeToTimespec(mtime)
	if err != nil {
		return err
	}
	times := [2]unix.Timespec{atimeSpec(atime), spec}
	for {
		_, _, errno := unix.Syscall6(unix.SYS_UTIMENSAT, t.f.Fd(), 0, uintptr(unsafe.Pointer(&times)), 0, 0, 0)
		if errno == 0 {
			return nil
		}
		if errno != unix.EINTR {
			return errno
		}
	}
}

// mappedTime is how long a file may still have dirty pages after its last change. Writeback starts
// after 30 seconds by default (vm.dirty_expire_centisecs), and we allow as much again for a busy
// disk.
const mappedTime = time.Minute

// syncMapped ensures that later writes to a range through mmap update the file's timestamps. Linux
// updates them only when a clean page is first modified, so syncMapped starts writeback of the
// range if the file changed recently.
func syncMapped(f *os.File, off, length int64) {
	info, err := f.Stat()
	if err != nil || time.Since(info.ModTime()) > mappedTime && time.Since(changeTime(info)) > mappedTime {
		return
	}
	// This is best effort, so the error is ignored.
	_ = unix.SyncFileRange(int(f.Fd()), off, length, unix.SYNC_FILE_RANGE_WAIT_BEFORE|unix.SYNC_FILE_RANGE_WRITE)
}

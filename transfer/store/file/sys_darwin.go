package file

import (
	"io/fs"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

func nameMax(string) int { return defaultNameMax }

// changeTime returns the file's ctime, or the zero time if it is unavailable.
func changeTime(info fs.FileInfo) time.Time {
	s, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return time.Time{}
	}
	return time.Unix(s.Ctimespec.Unix()).UTC()
}

// adviseSequential does nothing, because macOS detects sequential reads automatically.
func adviseSequential(*os.File, int64, int64) {}

// allocate reserves disk space for a file, so that a full disk is detected before any data is
// transferred.
func allocate(f *os.File, size int64) error {
	want := unix.Fstore_t{Flags: unix.F_ALLOCATEALL, Posmode: unix.F_PEOFPOSMODE, Length: size}
	err := unix.FcntlFstore(f.Fd(), unix.F_PREALLOCATE, &want)
	if err != nil && !errnoIn(err, unix.ENOTSUP, unix.EINVAL) {
		return err
	}
	return f.Truncate(size)
}

// renameNoReplace is like renameat, but fails with EEXIST if newname exists.
func renameNoReplace(oldfd int, oldname string, newfd int, newname string) error {
	return unix.RenameatxNp(oldfd, oldname, newfd, newname, unix.RENAME_EXCL)
}

// setTime sets the file's times.
func (t *tempFile) setTime(atime, mtime time.Time) error {
	return setTimes(t.dir.Dir, t.name, atime, mtime)
}

func newRawFile(fd int, name string) *rawFile { return &rawFile{os.NewFile(uintptr(fd), name)} }

// openPathOnly opens a directory for calls relative to it.
const openPathOnly = unix.O_RDONLY | unix.O_NONBLOCK

// inodeAt returns the type, device and inode number of the entry at path, without following a final link.
func inodeAt(dir int, path string) (s unix.Stat_t, err error) {
	err = unix.Fstatat(dir, path, &s, unix.AT_SYMLINK_NOFOLLOW)
	return s, err
}

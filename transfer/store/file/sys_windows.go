package file

import (
	"errors"
	"io/fs"
	"os"
	"strconv"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/windows"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/file/internal/dirfd"
)

// openNonblock and openDirOnly are not needed on Windows.
const openNonblock, openDirOnly = 0, 0

func nameMax(string) int { return defaultNameMax }

// openNames opens a directory for reading its names.
func openNames(dir *dirfd.Dir) (*os.File, error) { return dir.OpenSelf() }

// syncsDirs is false, because NTFS journals directory entries and directories cannot be flushed.
const syncsDirs = false

func cannotSyncDirs(error) bool { return false }

// setLinkTime does nothing. Links are compared by their targets instead.
func setLinkTime(*dirfd.Dir, string, time.Time) error { return nil }

// ownerOf always returns false, because Windows has no numeric owners.
func ownerOf(fs.FileInfo) (owner store.Owner, ok bool) { return owner, false }

// inodeNumber returns 0, because a FileInfo has no inode number on Windows.
func inodeNumber(fs.FileInfo) int64 { return 0 }

// hasHoles returns false, because a FileInfo has no block count on Windows.
func hasHoles(fs.FileInfo) bool { return false }

// hasNoModes treats every chmod error as lack of support, because Windows has only a read-only
// attribute.
func hasNoModes(err error) bool { return err != nil }

// changeTime returns the zero time, because a FileInfo has no ctime on Windows; see changeTimeAt.
func changeTime(fs.FileInfo) time.Time { return time.Time{} }

// basicInfo is FILE_BASIC_INFO.
type basicInfo struct {
	created, accessed, written, changed int64
	attributes                          uint32
	_                                   uint32
}

// changeTimeAt returns the change time of the entry name in dir, which info describes. It returns the
// zero time if the entry has since been modified or replaced, or on a file system such as FAT, which
// has no such time. It costs a second open, so it also returns the zero time at a source.
//
// A rename updates the change time ([MS-FSA], "FileRenameInformation"). A copy may inherit it from its
// original, so a later creation time takes its place.
func (d *disk) changeTimeAt(dir *dirfd.Dir, name string, info fs.FileInfo) time.Time {
	if d.role != store.RoleDestination {
		return time.Time{}
	}
	f, err := dir.OpenFile(name, os.O_RDONLY|windows.FILE_FLAG_OPEN_REPARSE_POINT, 0)
	if err != nil {
		return time.Time{}
	}
	defer f.Close()
	var basic basicInfo
	err = windows.GetFileInformationByHandleEx(windows.Handle(f.Fd()), windows.FileBasicInfo,
		(*byte)(unsafe.Pointer(&basic)), uint32(unsafe.Sizeof(basic)))
	now, statErr := f.Stat()
	if err != nil || statErr != nil || basic.changed <= 0 || !store.SameFile(info, now) {
		return time.Time{}
	}
	if !timeOfTicks(basic.written).Equal(info.ModTime()) {
		return time.Time{} // with the old mtime, a directory would seem to have been moved
	}
	return timeOfTicks(max(basic.changed, basic.created))
}

// timeOfTicks converts a Windows time, which counts units of 100 ns since 1601.
func timeOfTicks(ticks int64) time.Time {
	const ticksPerSecond, epochOffset = 10_000_000, 11_644_473_600 // the offset is in seconds
	return time.Unix(ticks/ticksPerSecond-epochOffset, ticks%ticksPerSecond*100).UTC()
}

// deviceOf returns 0. A mounted folder is a link, which is followed only on request.
func deviceOf(fs.FileInfo) uint64 { return 0 }

// adviseSequential does nothing.
func adviseSequential(*os.File, int64, int64) {}

// allocate reserves disk space for a file. On NTFS, setting the size is enough.
func allocate(f *os.File, size int64) error { return f.Truncate(size) }

func nameOfErrno(errno syscall.Errno) string { return "error " + strconv.Itoa(int(errno)) }

// classOfErrno returns the error class for a Windows error code.
func classOfErrno(errno syscall.Errno) store.Class {
	switch errno {
	case windows.ERROR_FILE_NOT_FOUND, windows.ERROR_PATH_NOT_FOUND:
		return store.NotFound
	case windows.ERROR_ACCESS_DENIED, syscall.EACCES, syscall.EPERM:
		return store.Auth
	case windows.ERROR_DISK_FULL, windows.ERROR_HANDLE_DISK_FULL, windows.ERROR_DISK_QUOTA_EXCEEDED,
		windows.ERROR_WRITE_PROTECT, syscall.ENOSPC, syscall.EROFS:
		return store.Full
	case windows.ERROR_FILE_EXISTS, windows.ERROR_ALREADY_EXISTS, syscall.EEXIST:
		return store.Precondition
	case windows.ERROR_INVALID_NAME, windows.ERROR_FILENAME_EXCED_RANGE, windows.ERROR_DIR_NOT_EMPTY,
		windows.ERROR_DIRECTORY, windows.ERROR_FILE_TOO_LARGE, syscall.EISDIR, syscall.EINVAL, syscall.ENAMETOOLONG,
		// The file system lacks an operation, or the user may not create symbolic links.
		windows.ERROR_INVALID_FUNCTION, windows.ERROR_NOT_SUPPORTED, windows.ERROR_PRIVILEGE_NOT_HELD,
		// No driver handles a reparse point, or it leads to a loop.
		windows.ERROR_CANT_ACCESS_FILE, windows.ERROR_CANT_RESOLVE_FILENAME, syscall.ELOOP:
		return store.Permanent
	}
	return store.Transient
}

// hintOfErrno returns the remedy for a Windows error code, or "" if there is none.
func hintOfErrno(errno syscall.Errno) string {
	if errno == windows.ERROR_PRIVILEGE_NOT_HELD {
		return "to create symbolic links, turn on Developer Mode or run as an administrator; " +
			"to copy their targets instead, use --links=follow"
	}
	return ""
}

// isUnreachable reports whether err means that a file server cannot be reached. Package syscall
// counts that as fs.ErrNotExist.
func isUnreachable(err error) bool { return errors.Is(err, windows.ERROR_BAD_NETPATH) }

// keepsFolders disables recentFolders, because on Windows an open handle prevents users from
// renaming the directory.
const keepsFolders = false

// maxRecent is never used, because keepsFolders is false.
const maxRecent = 0

// flushWorkers is the number of directories that Flush processes concurrently.
const flushWorkers = 32

func leadsTo(*dirfd.Dir, string, fs.FileInfo) bool { return false }

// setTime sets the file's modification time through the handle that wrote it. Windows may update the
// time when a handle that has written is closed, and so undo a change made through another handle
// (https://learn.microsoft.com/windows/win32/sysinfo/file-times).
func (t *tempFile) setTime(atime, mtime time.Time) error {
	if !fitsNanoseconds(mtime) {
		return nil // package os could not read it back; the engine reports the time as lost
	}
	written := windows.NsecToFiletime(mtime.UnixNano())
	return windows.SetFileTime(windows.Handle(t.f.Fd()), nil, atimeSpec(atime), &written)
}

// maxDescriptors is the number of handles that the store may assume. Windows allows millions.
const maxDescriptors = 16 << 10

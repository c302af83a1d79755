package fsutil

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/windows"
)

// lockOffset is far beyond the end of the lock file. Windows denies reads of a locked range, and
// other processes need to read the content.
const lockOffset = 1 << 30

// LockFile takes an exclusive lock on an open file. If the lock is held, it returns ErrLockHeld
// without waiting.
func LockFile(f *os.File) error {
	err := windows.LockFileEx(windows.Handle(f.Fd()), windows.LOCKFILE_EXCLUSIVE_LOCK|windows.LOCKFILE_FAIL_IMMEDIATELY,
		0, 1, 0, &windows.Overlapped{Offset: lockOffset})
	if errors.Is(err, windows.ERROR_LOCK_VIOLATION) || errors.Is(err, windows.ERROR_IO_PENDING) {
		return ErrLockHeld
	}
	return err
}

// SyncDir does nothing, because NTFS journals directory entries and a directory cannot be flushed.
func SyncDir(string) error { return nil }

// DiskSpace returns the number of bytes available to this process at path, and the size of the
// volume.
func DiskSpace(path string) (free, total uint64, err error) {
	name, err := windows.UTF16PtrFromString(path)
	if err != nil {
		return 0, 0, fmt.Errorf("get free space of %s: %w", path, err)
	}
	if err := windows.GetDiskFreeSpaceEx(name, &free, &total, nil); err != nil {
		return 0, 0, fmt.Errorf("get free space of %s: %w", path, err)
	}
	return free, total, nil
}

// RemoveAll is like os.RemoveAll, but also works on a system such as Wine, which responds with "not
// implemented" when that function asks for a deletion with POSIX semantics.
func RemoveAll(path string) error {
	err := os.RemoveAll(path)
	if !errors.Is(err, windows.ERROR_INVALID_FUNCTION) {
		return err
	}
	if info, statErr := os.Lstat(path); statErr != nil || !info.IsDir() {
		return err // never follow a link
	}
	entries, err := os.ReadDir(path)
	for _, e := range entries {
		err = errors.Join(err, RemoveAll(filepath.Join(path, e.Name())))
	}
	return errors.Join(err, os.Remove(path))
}

// IsOwn always returns true on Windows, where the ACL of the user's directory applies.
func IsOwn(os.FileInfo) bool { return true }

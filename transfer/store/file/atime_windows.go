package file

import (
	"io/fs"
	"syscall"
	"time"

	"golang.org/x/sys/windows"
)

// openNoAtime is 0, because Windows has no such flag.
const openNoAtime = 0

// accessTime returns the file's access time, or the zero time if it is unavailable.
func accessTime(info fs.FileInfo) time.Time {
	s, ok := info.Sys().(*syscall.Win32FileAttributeData)
	if !ok {
		return time.Time{}
	}
	return time.Unix(0, s.LastAccessTime.Nanoseconds())
}

// atimeSpec returns the argument of SetFileTime for an access time. The zero time leaves it unchanged.
func atimeSpec(atime time.Time) *windows.Filetime {
	if atime.IsZero() {
		return nil
	}
	return new(windows.NsecToFiletime(atime.UnixNano()))
}

package file

import (
	"io/fs"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const openNoAtime = unix.O_NOATIME

// accessTime returns the file's access time, or the zero time if it is unavailable.
func accessTime(info fs.FileInfo) time.Time {
	s, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return time.Time{}
	}
	return time.Unix(s.Atim.Unix())
}

// keepDirAtime makes reads of an open directory leave its access time alone, if this process may ask for
// that. Unlike an open, a refused call never reaches a file server.
func keepDirAtime(fd int) { _, _ = unix.FcntlInt(uintptr(fd), unix.F_SETFL, openNoAtime) }

// atimeSpec returns the argument of utimensat for an access time. The zero time means now; see setTimes.
func atimeSpec(atime time.Time) unix.Timespec {
	if atime.IsZero() {
		return unix.Timespec{Nsec: unix.UTIME_NOW}
	}
	return unix.NsecToTimespec(atime.UnixNano())
}

package file

import (
	"io/fs"
	"syscall"
	"time"
)

// openNoAtime is 0, because macOS has no such flag.
const openNoAtime = 0

// accessTime returns the file's access time, or the zero time if it is unavailable.
func accessTime(info fs.FileInfo) time.Time {
	s, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return time.Time{}
	}
	return time.Unix(s.Atimespec.Unix())
}

func keepDirAtime(int) {}

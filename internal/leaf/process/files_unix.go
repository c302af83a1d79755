//go:build unix

package process

import (
	"math"

	"golang.org/x/sys/unix"
)

// MaxOpenFiles returns the process's file descriptor limit, or 0 if it is unknown. The Go runtime
// raises it to the hard limit at startup.
func MaxOpenFiles() int64 {
	var limit unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_NOFILE, &limit) != nil {
		return 0
	}
	return int64(min(limit.Cur, math.MaxInt32))
}

package process

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime/debug"

	"golang.org/x/sys/unix"
)

// Harden protects the keys and credentials in memory from core dumps and from debuggers run by the
// same user, unless coreDumps is set. It also makes a crash terminate the process with a signal. By
// default the Go runtime exits with code 2, which also means a configuration error, so the service
// would not be restarted.
func Harden(coreDumps bool) error {
	debug.SetTraceback("crash")
	if coreDumps {
		return nil
	}
	if err := unix.Setrlimit(unix.RLIMIT_CORE, &unix.Rlimit{}); err != nil {
		return fmt.Errorf("disable core dumps: %w", err)
	}
	if err := unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0); err != nil {
		return fmt.Errorf("disable core dumps: %w", err)
	}
	if _, err := os.ReadDir("/proc/self/fdinfo"); !errors.Is(err, fs.ErrPermission) {
		return nil
	}
	// Kernels before 5.14 hide the mount IDs from a non-dumpable process unless it runs as root,
	// and no path is safe to copy from without them. Core dumps remain disabled by the resource
	// limit.
	if err := unix.Prctl(unix.PR_SET_DUMPABLE, 1, 0, 0, 0); err != nil {
		return fmt.Errorf("allow the process to read its mount information: %w", err)
	}
	return nil
}

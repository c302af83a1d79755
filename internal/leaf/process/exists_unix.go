//go:build unix && !linux

package process

import (
	"errors"
	"syscall"
)

// Exists reports whether a process with the given ID exists on this machine, regardless of its
// owner.
func Exists(pid int) bool {
	err := syscall.Kill(pid, 0)
	return err == nil || errors.Is(err, syscall.EPERM)
}

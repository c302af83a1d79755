//go:build unix

package process

import (
	"os"
	"syscall"
)

// StopSignals returns the signals that stop a command. A second signal stops it immediately.
func StopSignals() []os.Signal { return []os.Signal{os.Interrupt, syscall.SIGTERM, syscall.SIGHUP} }

// isReload reports whether a signal requests a configuration reload.
func isReload(s os.Signal) bool { return s == syscall.SIGHUP }

//go:build !unix

package process

import "os"

// StopSignals returns the signals that stop a command. A second signal stops it immediately.
func StopSignals() []os.Signal { return []os.Signal{os.Interrupt} }

// isReload reports whether a signal requests a configuration reload. This platform has no such
// signal.
func isReload(os.Signal) bool { return false }

//go:build !linux

package process

// Harden does nothing on this platform. Nodes are meant to run on Linux.
func Harden(bool) error { return nil }

//go:build unix

package store

import (
	"io/fs"
	"syscall"
)

// SameFile is like os.SameFile, which returns false for every FileInfo that is not from package os.
func SameFile(a, b fs.FileInfo) bool {
	if a == nil || b == nil {
		return false
	}
	x, knownX := a.Sys().(*syscall.Stat_t)
	y, knownY := b.Sys().(*syscall.Stat_t)
	if !knownX || !knownY {
		return false
	}
	return x.Dev == y.Dev && x.Ino == y.Ino
}

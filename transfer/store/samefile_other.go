//go:build !unix

package store

import (
	"io/fs"
	"os"
)

// SameFile is os.SameFile.
func SameFile(a, b fs.FileInfo) bool { return os.SameFile(a, b) }

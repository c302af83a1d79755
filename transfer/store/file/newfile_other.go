//go:build !linux

package file

import (
	"io/fs"
	"os"
)

// newFile is a file that has just been created.
type newFile struct{ *os.File }

func (f *newFile) osFile() *os.File { return f.File }

func sameInode(a, b fs.FileInfo) bool { return os.SameFile(a, b) }

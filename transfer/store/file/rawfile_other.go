//go:build !linux

package file

import (
	"io/fs"
	"os"
)

// rawFile is a file that has just been created.
type rawFile struct{ *os.File }

func (f *rawFile) osFile() *os.File { return f.File }

func sameInode(a, b fs.FileInfo) bool { return os.SameFile(a, b) }

//go:build !linux

package file

import (
	"os"
)

// rawFile is a file that has just been created.
type rawFile struct{ *os.File }

func (f *rawFile) osFile() *os.File { return f.File }

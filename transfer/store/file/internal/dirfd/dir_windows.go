package dirfd

import (
	"errors"
	"io/fs"
	"os"
)

// Dir is an open directory.
type Dir struct{ *os.Root }

// FromRoot opens the directory of root again. The caller must still close root.
func FromRoot(root *os.Root) (*Dir, error) {
	again, err := root.OpenRoot(".")
	if err != nil {
		return nil, err
	}
	return &Dir{again}, nil
}

// OpenDir opens and describes a subdirectory. The error is ErrLink or ErrNotDir for another kind of entry.
func (d *Dir) OpenDir(name string) (*Dir, fs.FileInfo, error) {
	before, err := d.Lstat(name)
	switch {
	case err != nil:
		return nil, nil, err
	case before.Mode()&fs.ModeSymlink != 0:
		return nil, nil, ErrLink
	case !before.IsDir():
		return nil, nil, ErrNotDir
	}
	child, err := d.OpenRoot(name)
	if err != nil {
		return nil, nil, err
	}
	after, err := child.Lstat(".")
	if err == nil && !os.SameFile(before, after) { // OpenRoot has followed a link.
		err = ErrLink
	}
	if err != nil {
		return nil, nil, errors.Join(err, child.Close())
	}
	return &Dir{child}, after, nil
}

// OpenSelf opens the directory as a file.
func (d *Dir) OpenSelf() (*os.File, error) { return d.Open(".") }

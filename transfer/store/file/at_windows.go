package file

import (
	"io/fs"
	"os"
)

// openSelf opens a directory as a file.
func openSelf(dir *os.Root) (*os.File, error) { return dir.Open(".") }

// create creates and opens a file. It fails with fs.ErrExist if the name exists.
func (f folder) create(name string, perm fs.FileMode) (*rawFile, error) {
	created, err := f.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL, perm)
	if err != nil {
		return nil, err
	}
	return &rawFile{created}, nil
}

// renameNew is not supported on Windows. The caller falls back to a hard link.
func (folder) renameNew(string, string) (supported bool, err error) { return false, nil }

// leadsStraightTo is never called, because keepsFolders is false.
func (folder) leadsStraightTo(string, fs.FileInfo) bool { return false }

// permAt returns the permissions of the entry at a path below the open root. It fails for a symbolic
// link, unless the location has links=follow.
func (d *disk) permAt(path string) (fs.FileMode, error) {
	stat := os.Lstat
	if d.options.links == linksFollow || path == "" {
		stat = os.Stat
	}
	info, err := stat(d.native(path))
	if err != nil {
		return 0, err
	}
	if isLink(info) {
		return 0, errLink
	}
	return info.Mode().Perm(), nil
}

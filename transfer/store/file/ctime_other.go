//go:build !linux

package file

import "io/fs"

// ctimeFacts is empty, because a disk is a store.ChangeTracker only on Linux.
type ctimeFacts struct{}

// lstatFresh calls dir.Lstat, because these systems cannot bypass the cache.
func (*disk) lstatFresh(dir folder, name string) (info fs.FileInfo, fresh bool, err error) {
	info, err = dir.Lstat(name)
	return info, false, err
}

// refresh does nothing, because these systems cannot bypass the cache.
func (folder) refresh(string) error { return nil }

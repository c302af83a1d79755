package browse

import (
	"context"
	"path"
	"path/filepath"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// MayBeRoot reports whether the location is the root of a bucket or a mount point, or may be one.
func (l *Location) MayBeRoot(ctx context.Context) bool {
	at := l.source.At
	if at.Scheme != "file" {
		return path.Clean("/"+at.Path) == "/" // as in bucket/$EMPTY/$EMPTY
	}
	if disk, ok := l.work.Source.(store.Identifier); ok {
		// The mount table also shows bind mounts, but only Linux has one.
		if id, err := disk.Identity(ctx); err == nil && id.MountInode != 0 {
			return id.Inode == id.MountInode
		}
	}
	return mayBeTopOfDevice(l.source.NativePath())
}

// MayCrossMount reports whether a removal reaches into a mount below the location, or may do so.
func (l *Location) MayCrossMount(r *Removal) bool {
	if l.source.At.Scheme != "file" {
		return false
	}
	top, err := filepath.EvalSymlinks(l.source.NativePath())
	if err != nil {
		return true
	}
	isMountPoint := mountPointTest()
	seen := map[string]bool{".": true}
	for i := range r.Objects {
		for dir := path.Dir(r.Objects[i].Key); !seen[dir]; dir = path.Dir(dir) {
			seen[dir] = true
			if isMountPoint(filepath.Join(top, filepath.FromSlash(dir))) {
				return true
			}
		}
	}
	return false
}

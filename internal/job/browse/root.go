package browse

import (
	"context"
	"path"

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

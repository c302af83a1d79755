package file

import (
	"golang.org/x/sys/unix"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// CachedFile implements store.CachedFileReader. It accepts only file systems that are known to read
// through the page cache. Others, such as FUSE, might fetch the data a second time.
func (r *reader) CachedFile() store.FileOffset {
	var s unix.Statfs_t
	raw, err := r.f.SyscallConn()
	if err != nil || unix.Fstatfs(int(r.f.Fd()), &s) != nil {
		return store.FileOffset{}
	}
	switch uint32(s.Type) {
	case unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC, unix.TMPFS_MAGIC:
		return store.FileOffset{File: raw, Offset: r.start}
	}
	return store.FileOffset{}
}

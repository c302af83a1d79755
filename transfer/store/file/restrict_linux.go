package file

import (
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// modeSupportOf returns what the type and the options of a directory's mount show about its modes.
func modeSupportOf(dir *heldDir) store.ModeSupport {
	m, _ := mount.Find(dir.dirID.mount) // Without /proc, the type is unknown.
	return modeSupportOfMount(m)
}

func modeSupportOfMount(m mount.Mount) store.ModeSupport {
	hasOption := func(names ...string) bool {
		return slices.ContainsFunc(strings.Split(m.Options, ","), func(o string) bool { return slices.Contains(names, o) })
	}
	switch m.Type {
	case "vfat", "msdos", "exfat", "vboxsf":
		return store.ModesInvented
	case "cifs", "smb3": // See "file and directory ownership and permissions" in mount.cifs(8).
		if !hasOption("unix", "posix", "cifsacl", "modefromsid") {
			return store.ModesInvented
		}
	case "ext2", "ext3", "ext4", "xfs", "btrfs", "bcachefs", "f2fs", "zfs", "tmpfs", "ramfs", "overlay",
		"nfs", "nfs4", "ceph", "lustre":
		return store.ModesStored
	}
	return store.ModesUnknown
}

// birthTime returns when the entry at key was created, or zero if its file system does not show that.
func (d *disk) birthTime(key string) time.Time {
	if _, born := inodeOf(unix.AT_FDCWD, d.native(key), unix.AT_SYMLINK_NOFOLLOW); born > 0 {
		return time.Unix(0, born)
	}
	return time.Time{}
}

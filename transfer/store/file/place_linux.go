package file

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// mountOf returns the ID of the mount that contains an open file, or 0 if it is unavailable.
func mountOf(f *os.File) uint64 { return mount.IDOf(f) }

// identify returns the identity of an open directory. Fields that the system does not provide are
// left zero.
func identify(f *os.File, path string, at dirID) (mount.Identity, error) {
	var id mount.Identity
	id.Inode, id.Born = inodeOf(int(f.Fd()), "", unix.AT_EMPTY_PATH)
	mounts, _ := mount.Read() // Without /proc, the mount is not found.
	i := slices.IndexFunc(mounts, func(m mount.Mount) bool { return m.ID == at.mount })
	if i < 0 || at.mount == 0 {
		var s unix.Statfs_t
		if err := unix.Fstatfs(int(f.Fd()), &s); err != nil {
			return id, err
		}
		id.Type, id.Volume = fmt.Sprintf("file system %#x", s.Type), cmp.Or(volumeOf(at), processVolume())
		return id, nil
	}
	m := mounts[i]
	id.Submounts = submountsOf(mounts, m, path, bootID())
	id.Type, id.MountRoot, id.MountPoint = m.Type, sanitizeName(m.Root), sanitizeName(m.Point)
	id.MountInode, id.MountBorn = inodeOf(unix.AT_FDCWD, m.Point, unix.AT_SYMLINK_NOFOLLOW)
	id.InventsInodes = m.InventsInodes()
	switch {
	case mount.IsLocal(m.Type):
		id.Machine, id.Volume = machineID(), volumeOf(at)
	case mount.IsNetwork(m.Type, m.Source):
		id.Source = sanitizeName(m.Source)
	default: // Setting Machine instead of Source would not match the identities that 0.9.0 has stored.
		id.Source, id.Device = sanitizeName(m.Source), m.IsOnOwnDevice()
		id.Volume = cmp.Or(volumeOf(at), processVolume())
	}
	return id, nil
}

// inodeOf returns a file's inode number and its birth time in Unix nanoseconds. Unknown values are
// 0.
func inodeOf(dir int, name string, flags int) (inode uint64, born int64) {
	var s unix.Statx_t
	if err := unix.Statx(dir, name, flags, unix.STATX_INO|unix.STATX_BTIME, &s); err != nil {
		return 0, 0
	}
	if s.Mask&unix.STATX_BTIME != 0 {
		born = s.Btime.Sec*1e9 + int64(s.Btime.Nsec)
	}
	return s.Ino, born
}

// machineID returns the contents of /etc/machine-id, or "" if it cannot be read.
func machineID() string {
	text, err := os.ReadFile("/etc/machine-id")
	if err != nil {
		return ""
	}
	return sanitizeName(strings.TrimSpace(string(text)))
}

// volumeOf returns a directory's mount.Identity.Volume, or "" if the boot ID is not available.
func volumeOf(at dirID) string {
	boot := bootID()
	stat, ok := at.info.Sys().(*syscall.Stat_t)
	if boot == "" || !ok {
		return ""
	}
	return fmt.Sprintf("%s/%d", boot, stat.Dev)
}

// bootID returns the random ID of the running system, or "" if it cannot be read.
func bootID() string {
	text, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return ""
	}
	return sanitizeName(strings.TrimSpace(string(text)))
}

// pathOf returns a path that keeps referring to an open directory regardless of later mounts and
// unmounts. It is needed for calls that follow links, which os.Root does not allow outside the
// root. Without /proc, it returns the path that the directory was opened with.
func pathOf(h *heldDir) string {
	path := fmt.Sprintf("/proc/self/fd/%d", h.file.Fd())
	if info, err := os.Stat(path); err != nil || !store.SameFile(info, h.dirID.info) {
		return h.path
	}
	return path
}

// addMountsBelow adds the mounts below root to anchors. It omits mount IDs and device numbers,
// because they change whenever a network file system is remounted.
func addMountsBelow(anchors map[string]string, root string) {
	mounts, err := mount.Read()
	if err != nil {
		return
	}
	prefix := strings.TrimSuffix(root, "/") + "/"
	for _, m := range mounts {
		if below, ok := strings.CutPrefix(m.Point, prefix); ok && below != "" {
			anchors[below] = m.Type + " " + m.Source + " " + m.Root
		}
	}
}

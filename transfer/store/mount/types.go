// Package mount decides whether two paths are the same storage. It reads the Linux mount table, classifies
// the file systems in it, and compares the identities of directories.
//
// A comparison has three results, because neither a mount table nor an inode number always shows the
// truth. On Unknown, a caller asks for evidence, such as a probe. Without any, it deletes nothing and shares
// no work.
package mount

import (
	"net/netip"
	"strings"
)

// IsLocal reports whether a file system type is known to be local to one machine. Such file systems
// need the machine ID to identify them: machines cloned from one image may have equal inode numbers,
// and device names can change. Any other type may be local too.
func IsLocal(kind string) bool {
	switch kind {
	case "ext2", "ext3", "ext4", "xfs", "btrfs", "bcachefs", "f2fs", "jfs", "reiserfs", "zfs", "tmpfs", "ramfs", "rootfs", "overlay",
		"aufs", "squashfs", "erofs", "iso9660", "udf", "vfat", "exfat", "ntfs", "ntfs3", "hfsplus":
		return true
	}
	return false
}

// IsNetwork reports whether the source of a mount names a server, so that all machines with that
// source see the same files. Any other mount may be shared too. GPFS, 9p and FUSE are not listed,
// because their sources are labels that unrelated file systems can have in common.
func IsNetwork(kind, source string) bool {
	switch kind {
	case "nfs", "nfs4", "cifs", "smb3", "ceph", "lustre":
		return !isLoopback(source)
	}
	return false
}

// IsSMB reports whether a file system type is that of Linux's SMB client.
func IsSMB(kind string) bool { return kind == "cifs" || kind == "smb3" }

// IsNFS reports whether a file system type is that of Linux's NFS client.
func IsNFS(kind string) bool { return kind == "nfs" || kind == "nfs4" }

// isLoopback reports whether a source such as "host:/export" or "//host/share" names the mounting
// machine. That may be its own server, or a tunnel to any other.
func isLoopback(source string) bool {
	host, _, _ := strings.Cut(strings.TrimPrefix(source, "//"), "/")
	host = strings.Trim(strings.TrimSuffix(host, ":"), "[]")
	address, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && address.IsLoopback()
}

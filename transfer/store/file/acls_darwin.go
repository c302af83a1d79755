package file

import "golang.org/x/sys/unix"

// includesSMB reports whether a directory is on an SMB mount.
func includesSMB(dir *heldDir) bool {
	var s unix.Statfs_t
	return unix.Statfs(dir.path, &s) == nil && unix.ByteSliceToString(s.Fstypename[:]) == "smbfs"
}

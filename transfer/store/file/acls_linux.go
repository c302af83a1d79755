package file

import (
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// includesSMB reports whether a directory is on an SMB mount, or has one below it.
func includesSMB(dir *heldDir) bool {
	mounts, _ := mount.Read() // Without /proc, the caller still asks the directory for its ACL.
	return hasSMBMount(mounts, dir.dirID.mount, dir.path)
}

// hasSMBMount is includesSMB for the directory at path, which is in the mount with the ID home.
func hasSMBMount(mounts []mount.Mount, home uint64, path string) bool {
	return slices.ContainsFunc(mounts, func(m mount.Mount) bool {
		included := m.ID == home || strings.HasPrefix(m.Point, strings.TrimSuffix(path, "/")+"/")
		isSMB := mount.IsSMB(m.Type)
		return included && isSMB
	})
}

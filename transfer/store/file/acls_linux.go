package file

import (
	"slices"

	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// includesSMB reports whether a directory is on an SMB mount, or has one below it.
func includesSMB(dir *heldDir) bool { return dir.includes(mount.IsSMB) }

// includes reports whether the directory's mount, or one below it, has a type that is selected.
func (h *heldDir) includes(selects func(kind string) bool) bool {
	all, _ := mount.Read() // Without /proc, no type is known.
	visible := mount.Visible(all, mount.Dir{Mount: h.dirID.mount, Path: h.path})
	return slices.ContainsFunc(visible, func(m mount.Mount) bool { return selects(m.Type) })
}

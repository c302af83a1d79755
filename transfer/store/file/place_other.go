//go:build !linux

package file

import (
	"os"

	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// mountOf returns 0, because mount IDs are available only on Linux. Directories are identified by
// device and inode alone.
func mountOf(*os.File) uint64 { return 0 }

// identify returns an identity of an unknown type, because this platform provides nothing that can be
// compared across machines. Each node still keeps its own root open.
func identify(*os.File, string, dirID) (mount.Identity, error) {
	return mount.Identity{Volume: processVolume()}, nil
}

// pathOf returns the path that the directory was opened with.
func pathOf(h *heldDir) string { return h.path }

// addMountsBelow does nothing, because the mount table is available only on Linux.
func addMountsBelow(map[string]string, string) {}

// isChildExport returns false, because the mount table is available only on Linux.
func isChildExport(_, _ uint64) bool { return false }

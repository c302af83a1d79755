package file

import (
	"path/filepath"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Anchors describes the points at which a whole tree can appear in a file:// location without a
// change to any time in it. The key "" has the location's path with links resolved. On Linux, each
// mount point below it has a key too, relative to the root. A value changes when another tree takes
// the place. Anchors returns nil if the location does not exist.
func Anchors(at store.Location) map[string]string {
	root, err := filepath.EvalSymlinks(nativePath(at.Path))
	if err != nil {
		return nil
	}
	anchors := map[string]string{"": root}
	addMountsBelow(anchors, root)
	return anchors
}

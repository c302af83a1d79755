package file

import (
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store/mountinfo"
)

// addMountsBelow adds the mounts below root to anchors. Mount IDs and device numbers are left
// out, because they change whenever a network file system is mounted again.
func addMountsBelow(anchors map[string]string, root string) {
	mounts, err := mountinfo.Read()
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

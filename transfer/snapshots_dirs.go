package transfer

import (
	"strings"

	"github.com/bucketbrigade/brigade/transfer/filter"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// snapshotDirOf returns the outermost snapshot directory that holds key, and its name. Both are "" if there
// is none.
func snapshotDirOf(key string) (dir, name string) {
	for end := 0; ; {
		name, _, isDir := strings.Cut(key[end:], "/")
		if !isDir {
			return "", ""
		}
		end += len(name) + 1
		if store.IsSnapshotName(name) {
			return key[:end], name
		}
	}
}

// snapshotPruner keeps a listing out of the snapshot directories that a filter excludes as a whole. They may
// hold a hundred times as many files as the rest. It implements store.Pruner.
type snapshotPruner struct{ Filter *filter.Filter }

// PruneReason implements store.Pruner.
func (p snapshotPruner) PruneReason(dir string) string {
	if outermost, _ := snapshotDirOf(dir); outermost != dir {
		return ""
	}
	return p.Filter.FolderReason(dir)
}

// Package snapshots recognizes the directories in which file servers show their snapshots.
package snapshots

import (
	"strings"

	"github.com/bucketbrigade/brigade/transfer/filter"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// DirOf returns the outermost snapshot directory that holds key, and its name. Both are "" if there
// is none.
func DirOf(key string) (dir, name string) {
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

// Pruner keeps a listing out of the snapshot directories that a filter excludes as a whole. They may
// hold a hundred times as many files as the rest. It implements store.Pruner.
type Pruner struct{ Filter *filter.Filter }

// PruneReason implements store.Pruner.
func (p Pruner) PruneReason(dir string) string {
	if outermost, _ := DirOf(dir); outermost != dir {
		return ""
	}
	return p.Filter.FolderReason(dir)
}

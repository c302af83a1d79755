package transfer

import (
	"strings"
	"sync"

	"github.com/bucketbrigade/brigade/transfer/compare"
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

// snapshotsMet holds the names of the snapshot directories that Job.OnSnapshots has been called for.
type snapshotsMet struct{ names sync.Map }

// meetSnapshot returns the name of the snapshot directory that holds a file which the job would copy, or ""
// for any other entry. It passes the first such directory of each name to OnSnapshots.
func (job *Job) meetSnapshot(l *scanEntry) string {
	switch {
	case l.src == nil, l.reason != "", l.verdict == compare.Equal:
		return ""
	case job.Type != TypeCopy, !job.Source.Abilities().HasDirectories():
		return ""
	}
	dir, name := snapshotDirOf(l.src.Key)
	if name == "" {
		return ""
	}
	if _, met := job.snapshots.names.LoadOrStore(name, true); !met && job.OnSnapshots != nil {
		job.OnSnapshots(dir, name)
	}
	return name
}

// noteSnapshots searches for snapshot directories among the keys of a job's first pass.
func (s *scanRun) noteSnapshots(stretch []scanEntry) {
	if !s.job.PrevStart.IsZero() {
		return
	}
	for i := range stretch {
		if name := s.job.meetSnapshot(&stretch[i]); name != "" {
			s.batch.snapshots = name
		}
	}
}

// snapshotPruner keeps a listing out of the snapshot directories that a filter excludes as a whole. They may
// hold a hundred times as many files as the rest. It implements store.Pruner.
type snapshotPruner struct{ filter *filter.Filter }

// PruneReason implements store.Pruner.
func (p snapshotPruner) PruneReason(dir string) string {
	if outermost, _ := snapshotDirOf(dir); outermost != dir {
		return ""
	}
	return p.filter.FolderReason(dir)
}

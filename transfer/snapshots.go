package transfer

import (
	"github.com/bucketbrigade/brigade/transfer/compare"
)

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
	if _, met := job.snapshotsMet.LoadOrStore(name, true); !met && job.OnSnapshots != nil {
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

package transfer

import (
	"context"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/concurrency"
	"github.com/bucketbrigade/brigade/transfer/internal/objectcopy"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// A store sends its first read and its first write alone, to learn which headers the server accepts.
// To hide those round trips in a short pass, a range task opens one object while it is still listing
// its range. That object is then written while the others are read.

// maxEarlySize is the size in bytes of the largest object that is read early. The response arrives
// before the copy has reserved bandwidth.
const maxEarlySize = 64 << 10

// suggestEarlyRead chooses the object to read early, among those that a task starts at once. The
// suggestion stays on this node.
func (s *scanRun) suggestEarlyRead(stretch []scanEntry) {
	if !s.readsNewObjects() || !s.job.Source.Abilities().Pinned {
		return
	}
	for _, l := range stretch[:min(len(stretch), concurrency.Initial)] {
		if l.isWorthEarlyRead() {
			s.job.earlyObject.Store(new(*l.src))
			return
		}
	}
}

// readsNewObjects reports whether the job reads each selected object that the destination lacks.
func (e *taskEnv) readsNewObjects() bool {
	if e.job.Type != TypeCopy || e.job.Histories != nil {
		return false
	}
	return !e.policy.protected && !e.copying.CopiesServerSide()
}

// isWorthEarlyRead reports whether the entry's copy will consist of one small, conditional read and
// one write.
func (l *scanEntry) isWorthEarlyRead() bool {
	switch {
	case l.src == nil, l.reason != "", l.verdict != compare.Absent:
		return false
	case l.src.Kind != store.KindObject, l.src.Archived, l.src.ETag == "":
		return false
	}
	return l.src.Size > 0 && l.src.Size <= maxEarlySize
}

// startEarlyRead opens the object that the scan suggested, and returns nil if this task has none. The
// caller must discard the result when the task ends.
func (t *taskRun) startEarlyRead(ctx context.Context) *objectcopy.EarlyRead {
	if t.task.From != "" || t.task.Takeover {
		return nil
	}
	src := t.job.earlyObject.Swap(nil)
	if src == nil || t.task.To != "" && src.Key >= t.task.To {
		return nil
	}
	return objectcopy.StartEarlyRead(ctx, t.copyEnv(), src)
}

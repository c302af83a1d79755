package transfer

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/concurrency"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// A store sends its first read and its first write alone, to learn which headers the server accepts.
// To hide those round trips in a short pass, a range task opens one object while it is still listing
// its range. That object is then written while the others are read.

const (
	// maxEarlySize is the size in bytes of the largest object that is read early. The response arrives
	// before the copy has reserved bandwidth.
	maxEarlySize = 64 << 10
	// maxEarlyAge is how long after its start an early read may still be used.
	maxEarlyAge = 5 * time.Second
)

// earlyRead is the request for an object that a range task sent before it had listed the object.
type earlyRead struct {
	src     *store.Object // the entry in the scan's listing
	began   time.Time
	pending atomic.Pointer[request.PendingOpen] // nil once it has been taken or discarded
}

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
	return !e.policy.protected && !e.job.copiesServerSide()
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
func (t *taskRun) startEarlyRead(ctx context.Context) *earlyRead {
	if t.task.From != "" || t.task.Takeover {
		return nil
	}
	src := t.job.earlyObject.Swap(nil)
	if src == nil || t.task.To != "" && src.Key >= t.task.To {
		return nil
	}
	reader := sourceReader{taskEnv: t.taskEnv, copyState: &copyState{src: *src}}
	r := &earlyRead{src: src, began: t.engine.Now()}
	r.pending.Store(t.requests.Source().StartOpen(ctx, src.Name(), reader.openOptions(0, src.Size)))
	return r
}

// take returns the request if it can replace a read of all of src, and otherwise nil. It returns the
// request only once, so a retry reads the object again. r may be nil.
func (r *earlyRead) take(src *store.Object, now func() time.Time) *request.PendingOpen {
	if r == nil || src.Key != r.src.Key {
		return nil
	}
	if !isSameUpload(r.src, src) || now().Sub(r.began) > maxEarlyAge {
		r.discard()
	}
	return r.pending.Swap(nil)
}

// isSameUpload reports whether two listing entries of a key show the same content and headers. An
// upload that changes only the headers keeps the ETag, but not the time.
func isSameUpload(a, b *store.Object) bool {
	return a.ETag == b.ETag && a.Size == b.Size && a.ModTime.Equal(b.ModTime)
}

// discard ends the request, unless it has been taken. r may be nil.
func (r *earlyRead) discard() {
	if r == nil {
		return
	}
	pending := r.pending.Swap(nil)
	if pending != nil {
		pending.Discard()
	}
}

package transfer

import (
	"context"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// A write that fails in an outage cannot remove its temporary file either. Its task ends normally, so no next owner
// cleans up. The scan of a later pass meets the file in the destination's listing, and removes it.

// maxLeftovers is the number of files that a leftovers holds at a time. A later pass finds any others.
const maxLeftovers = 10_000

// leftovers collects the temporary files of earlier passes. It is safe for concurrent use.
type leftovers struct {
	scan      uint64    // the ID of the scan's task
	passStart time.Time // by the node's clock, which is why the tasks' IDs are compared too

	mu    sync.Mutex
	keys  map[uint64][]string // by the ID of the task that has written them
	count int
}

// note implements store.ListOptions.OnTemp.
func (l *leftovers) note(key string, task uint64, changed time.Time) {
	if task >= l.scan || !changed.Before(l.passStart) {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.keys == nil {
		l.keys = map[uint64][]string{}
	}
	if l.count < maxLeftovers {
		l.keys[task] = append(l.keys[task], key)
		l.count++
	}
}

// take returns the files that have been noted since its last call.
func (l *leftovers) take() map[uint64][]string {
	l.mu.Lock()
	defer l.mu.Unlock()
	keys := l.keys
	l.keys, l.count = nil, 0
	return keys
}

// removeLeftovers removes the files that l has collected.
func (t *taskRun) removeLeftovers(ctx context.Context, l *leftovers) error {
	cleaner, ok := t.job.Destination.(store.TempCleaner)
	if !ok {
		return nil
	}
	for task, keys := range l.take() {
		if err := t.cleanAfter(ctx, cleaner, task, keys); err != nil {
			return err
		}
	}
	return nil
}

package transfer

import (
	"math"

	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// divideWalk returns the keys after which a scan of files could hand off up to n pieces.
func (t *taskRun) divideWalk(source *listing.Pager, n int) []string {
	n = min(n, t.maxNewScans())
	if n == 0 {
		return nil
	}
	return source.Divide(n, t.engine.Tuning.ScanPiece)
}

// maxNewScans returns how many pieces a running scan of files may hand off. Each scan of local disks keeps
// several cores busy, and all of them share one limit on their calls, so more would only take memory.
func (t *taskRun) maxNewScans() int {
	limit := t.engine.Tuning.LocalScans
	if limit == 0 || !t.job.readsOnlyLocalDisks() {
		return math.MaxInt
	}
	return max(limit-int(t.job.runningScans.Load()), 0)
}

// readsOnlyLocalDisks reports whether a scan of the job waits for no server.
func (job *Job) readsOnlyLocalDisks() bool {
	isLocal := func(s store.Source) bool {
		disk, ok := s.(store.LocalReader)
		return ok && disk.ReadsLocally()
	}
	if job.Destination != nil && !isLocal(job.Destination) {
		return false
	}
	return isLocal(job.Source)
}

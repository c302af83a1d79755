package transfer

import (
	"sync"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// account adjusts a key's result to reflect the task's own listing and any earlier failure of the
// key. It then adds the key to the live counts in the same way that its batch will count it.
func (p *pipeline) account(s *queuedKey, it *item, done *keyResult) {
	s.failedClass, s.failedBytes = it.failedClass, it.failedBytes
	done.Counts.Held = p.countHeld(it.dst, it.verdict, done)
	if it.listEntry != nil {
		it.listEntry.note(&done.Record, it.src)
	}
	switch {
	case it.failedClass != "": // the object's size may have changed
		done.Counts.BytesListed = done.Counts.BytesFound - it.failedBytes
		if p.retryMisses(it, done) {
			done.Counts.RetryMissed = 1
		}
		// Subtract the earlier failure first, because the leader keeps the highest total that it sees.
		p.addLive(retracted(it.failedClass, it.failedBytes))
	case it.listEntry != nil: // the list may not have given the size
		done.Counts.BytesListed = done.Counts.BytesFound - max(0, it.listEntry.size)
	}
	if it.listed && it.src != nil {
		s.listed, s.entry = true, checksum.DigestOf(it.src)
	}
	p.addLive(done.Counts)
	p.announce(settledOf(&done.Record))
	p.countRetryBacklog(-1, it.failedBytes)
}

// liveCounts holds the counts for the work that a task has done since its last advance.
type liveCounts struct {
	mu     sync.Mutex
	counts Counts
}

// addLive adds c to the live counts and reports the new totals.
func (t *taskRun) addLive(c Counts) {
	if t.job.Traffic != nil {
		t.job.Traffic.Objects.Add(max(0, c.Copied+c.Skipped+c.Filtered+c.Vanished+c.Changed+c.Failed))
	}
	t.live.mu.Lock()
	defer t.live.mu.Unlock() // held during Progress, so that totals are reported in order
	t.live.counts = t.live.counts.Add(c)
	t.committer.Progress(t.live.counts)
}

// subtractLive removes the counts that an advance has committed from the live counts.
func (t *taskRun) subtractLive(c Counts) {
	t.live.mu.Lock()
	defer t.live.mu.Unlock()
	t.live.counts = t.live.counts.Sub(c)
	t.committer.Progress(t.live.counts)
}

// countHeld returns 1 if a settled object existed at the destination before this pass, and 0
// otherwise. The limit delete.max_share is a fraction of the objects that existed before the pass.
// If newly copied objects counted too, a job with the wrong source could copy enough objects to be
// allowed to delete all the original ones.
func (e *taskEnv) countHeld(dst *store.Object, v compare.Result, done *keyResult) int64 {
	switch {
	case e.job.Deletes == nil || done.Counts.Copied+done.Counts.Skipped == 0:
		return 0
	case done.Record.Recovered && done.Record.SavedIn() != "":
		// There is a backup, so the task's previous owner overwrote an existing object.
		return 1
	case dst == nil && v != compare.Equal && v != compare.Differs:
		// An entry of a list cut has no dst, but Equal or Differs still shows that the object
		// existed.
		return 0
	case dst == nil, e.policy.heldIfRecent:
		return 1
	case e.job.writtenThisPass(dst), done.Record.Recovered:
		return 0
	}
	return 1
}

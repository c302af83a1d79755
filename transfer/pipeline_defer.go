package transfer

import (
	"context"
	"time"

	"github.com/bucketbrigade/brigade/transfer/record"
)

// A task that is left with the keys of slow hosts occupies a slot, and cannot commit the keys behind them.
// It therefore defers them: it settles them without a result, and its advance makes a new task of their
// lines, which goes to the end of the job's queue.

const (
	// deferTimeout is how long deferred keys wait for the keys in flight before them. If those are large
	// objects, the task takes its keys back rather than leave them idle.
	deferTimeout = 10 * time.Second
	// deferEvery is the minimum time until a task tries again, or defers keys only to commit others.
	deferEvery = advanceEvery
)

// DeferringCommitter is a Committer that can make a new task of Advance.Deferred.
type DeferringCommitter interface {
	Committer
	// Defers reports whether the cluster's feature level allows that.
	Defers() bool
}

// deferredResult is the result of every deferred key.
var deferredResult = new(keyResult)

// mayDefer reports whether the task's keys could go to another task.
func (p *pipeline) mayDefer() bool {
	committer, ok := p.committer.(DeferringCommitter)
	switch {
	case !ok || !committer.Defers():
		return false
	case len(p.task.Uploads) > 0: // An inherited upload stays with this task.
		return false
	}
	return p.quota == nil // A quota admits keys in order.
}

// reconsiderDeferral begins or ends the deferring of the task's keys.
func (p *pipeline) reconsiderDeferral() {
	if !p.mayDefer() {
		return
	}
	k := p.parking
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.err != nil:
	case !k.deferral.IsZero():
		if time.Since(k.deferral) >= deferTimeout {
			p.resumeDeferred()
		}
	case !k.resumed.IsZero() && time.Since(k.resumed) < deferEvery:
	case k.queue.ShouldYield(), p.delaysManyCommits():
		k.deferral = time.Now()
		for _, s := range p.queue {
			if p.withdraw(s) {
				p.deferKey(s)
			}
		}
		p.signalRoom()
	}
}

// delaysManyCommits reports whether a crash would repeat many keys, because they have long been waiting
// behind a parked one. The caller must hold p.mu.
func (p *pipeline) delaysManyCommits() bool {
	if time.Since(p.parking.began) < deferEvery {
		return false
	}
	behindParked, finished := false, 0
	for _, s := range p.queue {
		behindParked = behindParked || s.parked.seat != nil
		if behindParked && s.done != nil {
			finished++
		}
	}
	return finished >= minRiskedCopies
}

// resumeDeferred parks the deferred keys again that are behind a key in flight. The caller must hold p.mu.
func (p *pipeline) resumeDeferred() {
	k := p.parking
	k.deferral, k.resumed = time.Time{}, time.Now()
	// The key in flight also ensures that the task is still waiting for its workers.
	behindKeyInFlight := false
	for _, s := range p.queue {
		behindKeyInFlight = behindKeyInFlight || s.done == nil
		if behindKeyInFlight && s.done == deferredResult {
			p.addSeat(s)
		}
	}
}

// deferKey settles a key in the queue that is not parked and has not started. The caller must hold p.mu.
func (p *pipeline) deferKey(s *queuedKey) {
	s.done = deferredResult
	p.signalIfFirst(s)
}

// deferIfOvertaken defers a key of a stopping task if that lets the task commit a later line. The caller
// must hold p.mu.
func (p *pipeline) deferIfOvertaken(s *queuedKey, lastStarted int64) {
	if s.line < lastStarted && p.mayDefer() {
		p.deferKey(s)
	}
}

// lastStartedLine returns the line of the last key in the queue that has started, or 0. The caller must
// hold p.mu.
func (p *pipeline) lastStartedLine() (line int64) {
	for _, s := range p.queue {
		if s.parked.seat == nil && s.done != deferredResult {
			line = s.line
		}
	}
	return line
}

// addDeferred adds a deferred key to the batch and moves the batch's upper bound past it.
func (p *pipeline) addDeferred(s *queuedKey) {
	b := p.batch
	b.deferred = append(append(b.deferred, s.parked.text...), '\n')
	b.deferredLines++
	b.toLine = s.line
	p.countRetryBacklog(-1, s.item.failedBytes)
}

// spoolDeferred stores the lines of the batch's deferred keys. It returns nil if there are none.
func (t *taskRun) spoolDeferred(ctx context.Context, b *batch) (*Segment, error) {
	if b.deferredLines == 0 {
		return nil, nil
	}
	data, err := record.Compress(b.deferred)
	if err != nil {
		return nil, err
	}
	name, err := t.engine.Spool.Put(ctx, data)
	return &Segment{Name: name, Lines: b.deferredLines}, err
}

package transfer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// advanceStopping is how often a stopping task advances while it waits for objects in flight. The
// task may be killed before they finish, and the next owner would have to verify any uncommitted
// keys again.
const advanceStopping = 3 * time.Second

// settleAll takes finished keys from the front of the queue and advances whenever a batch is due.
// After a failure it still advances the settled keys, so that the next attempt starts after them.
func (p *pipeline) settleAll(ctx context.Context) error {
	ticker := time.NewTicker(advanceEvery)
	defer ticker.Stop()
	stopping := p.lease.Stopping()
	for {
		taken, over, full := p.takeFront()
		for i, s := range taken {
			taken[i] = nil // clear the shared array so that the key can be garbage collected
			// A full batch is committed only when the next key arrives, so that the last batch and
			// the end of the task take a single advance.
			if p.batch.due(advanceKeys, p.engine.Now()) || p.risksManyCopies() {
				if err := p.commit(ctx, false); err != nil {
					p.fail(err)
					return err
				}
			}
			if s.done == deferredResult {
				p.addDeferred(s)
			} else {
				p.addItem(s)
				p.addDetails(p.batch, s)
			}
			p.pending.Add(-1)
			p.signalRoom()
		}
		switch {
		case over:
			return p.commitRest(full)
		case len(taken) > 0:
			continue
		}
		select {
		case <-p.wake:
		case <-stopping:
			stopping = nil
			ticker.Reset(advanceStopping)
		case <-ticker.C:
			p.reportQueued()
			if p.batch.due(advanceKeys, p.engine.Now()) || p.stopping() && !p.batch.empty() {
				if err := p.commit(ctx, false); err != nil {
					p.fail(err)
					return err
				}
			}
		}
	}
}

// The limits within which risksManyCopies advances a task early.
const (
	minRiskedCopies  = 250
	riskedShare      = 100 // a task may have written 1/riskedShare of the pass's objects without a commit
	minAdvancePeriod = 250 * time.Millisecond
)

// risksManyCopies reports whether a crash now would add noticeably to the job's requests. The next owner needs
// one for each unrecorded copy from a server; see inspectCopy.
func (p *pipeline) risksManyCopies() bool {
	listed, b := p.task.PassObjects, p.batch
	switch {
	case listed == 0, !p.requests.Source().IsServer():
		return false
	case b.counts.Copied < max(minRiskedCopies, listed/riskedShare):
		return false
	}
	return p.engine.Now().Sub(b.started) >= minAdvancePeriod
}

// addDetails completes a key that has been added to b.
func (p *pipeline) addDetails(b *batch, s *queuedKey) {
	if p.job.Histories != nil {
		b.note(p.addEntries(p.outer, b, s.done))
	}
	if p.mayBeUnflushed(s.done) {
		b.inherited = append(b.inherited, s.key)
	}
}

// takeFront removes and returns the finished keys at the front of the queue. The result over is
// true if no more keys will follow. The result full is true if the task reached its end without an
// error.
func (p *pipeline) takeFront() (taken []*queuedKey, over, full bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := 0
	for n < len(p.queue) && p.queue[n].done != nil && !p.awaitsVerdict(p.queue[n]) {
		n++
	}
	taken = p.queue[:n:n]
	p.queue = p.queue[n:]
	over = p.ended && (len(p.queue) == 0 || p.err != nil)
	full = p.reachedEnd && p.err == nil
	return taken, over, full
}

// commitRest advances the last batch. The argument done is true if the task processed all its keys.
// A failure inside the task cancels its work, but the settled keys are still committed. Nothing is
// committed if the task's own context was canceled.
func (p *pipeline) commitRest(done bool) error {
	if err := p.outer.Err(); err != nil {
		return context.Cause(p.outer)
	}
	if done || !p.batch.empty() {
		if err := p.commit(p.outer, done); err != nil {
			return err
		}
	}
	if errors.Is(p.failure(), ErrStopped) {
		return p.keepAhead(p.outer)
	}
	return nil
}

// commit makes the batch's writes durable, confirms that they exist at the destination, and
// advances.
func (p *pipeline) commit(ctx context.Context, done bool) error {
	if err := p.lease.Check(); err != nil {
		return err
	}
	b := p.batch
	if done {
		b.to, b.toLine = p.task.To, p.task.EndLine
		if len(p.task.Uploads) > 0 {
			if err := p.dropUnusedUploads(ctx); err != nil {
				return err
			}
		}
		if err := p.checkDestinationPlace(ctx); err != nil {
			return err
		}
	}
	if err := p.confirm(ctx, b); err != nil {
		return err
	}
	for _, s := range b.demoted {
		p.announce(s)
	}
	b.demoted = nil
	if _, err := p.advance(ctx, b, done, nil); err != nil {
		return err
	}
	p.subtractLive(b.counts)
	p.batch = b.next(p.engine.Now())
	return nil
}

// confirm makes the batch's writes durable, and demotes those that the destination does not have.
func (p *pipeline) confirm(ctx context.Context, b *batch) error {
	if err := p.flush(ctx, b); err != nil {
		return err
	}
	return p.checkWritten(ctx, b)
}

// checkDestinationPlace returns an error if the destination's path no longer leads to the directory
// that the task wrote to. The path is also checked before each task, but a pass has no further task
// after its last one.
func (p *pipeline) checkDestinationPlace(ctx context.Context) error {
	if dst, ok := p.job.Destination.(store.Identifier); ok {
		return dst.SamePlace(ctx)
	}
	return nil
}

// mayBeUnflushed reports whether a key was found at the destination by a task whose previous owner
// may have written it and been killed before the flush. That includes skipped keys, because not
// every file system shows when a file was written.
func (p *pipeline) mayBeUnflushed(done *keyResult) bool {
	if !p.task.Takeover || p.traits.ReadOnly || done.Wrote != nil {
		return false
	}
	return done.Record.Outcome == record.Copied || done.Record.Outcome == record.Skipped
}

// flush makes the batch's writes durable if the destination needs an explicit flush.
func (p *pipeline) flush(ctx context.Context, b *batch) error {
	_, ok := p.job.Destination.(store.Flusher)
	if !ok || len(b.wrote)+len(b.inherited) == 0 {
		return nil
	}
	keys := append(make([]string, 0, len(b.wrote)+len(b.inherited)), b.inherited...)
	for i := range b.wrote {
		keys = append(keys, b.wrote[i].Key)
	}
	err := p.requests.Destination().Flush(ctx, keys)
	if store.ClassOf(err) == store.NotFound && p.job.handsOff() {
		err = p.flushUntaken(ctx, keys)
	}
	if err != nil {
		return fmt.Errorf("destination: %w", err)
	}
	return nil
}

// addItem adds a finished key to the batch and moves the batch's upper bound past it.
func (p *pipeline) addItem(s *queuedKey) {
	b := p.batch
	p.addResult(b, s.done)
	if s.listed {
		b.objects++
		// Count the size in the listing, not the record's size, which is the size actually read.
		b.bytes += s.done.Counts.BytesFound
		b.digest = b.digest.Add(s.entry)
	}
	if s.failedClass != "" {
		earlier := retracted(s.failedClass, s.failedBytes)
		b.classes[s.failedClass] += earlier.Failed
		b.counts = b.counts.Add(earlier)
	}
	if s.line > 0 {
		b.toLine = s.line
		return
	}
	b.to = store.Next(s.key)
}

// reportQueued keeps a waiting task from being treated as stalled. It reports progress if the task
// waits for permits or holds keys back, while its job is making progress.
func (p *pipeline) reportQueued() {
	p.mu.Lock()
	queued := len(p.queue) == 0 && p.acquiring.Load()
	p.mu.Unlock()
	holdsKeys := p.held.any() || p.spread.Any() || p.parking.any()
	waits := queued || holdsKeys
	if waits && p.requests.JobActive(advanceEvery) {
		limit.ReportProgress(p.lease, 1)
	}
}

// denialDelay is how long a denied key stays unsettled. If the denials stop the job by then, it
// is left to the task's next owner.
const denialDelay = 5 * time.Second

// awaitsVerdict reports whether a finished key must not be settled yet, because it was denied and
// the whole job may turn out to be. The caller must hold p.mu.
func (p *pipeline) awaitsVerdict(s *queuedKey) bool {
	if s.denied.IsZero() {
		return false
	}
	if stop, ok := errors.AsType[*JobError](p.err); ok && stop.Class == store.Auth {
		return true
	}
	return !p.ended && time.Since(s.denied) < denialDelay && len(p.queue) < p.maxPending/2
}

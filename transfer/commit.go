package transfer

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/internal/shortlived"
	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/listing"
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
			if p.batch.due(advanceKeys, p.engine.Now()) {
				if err := p.commit(ctx, false); err != nil {
					p.fail(err)
					return err
				}
			}
			p.batch.addItem(s)
			if s.done.Entries != nil {
				p.batch.note(p.addEntries(p.outer, s.done))
			}
			if p.mayBeUnflushed(s.done) {
				p.batch.inherited = append(p.batch.inherited, s.key)
			}
			<-p.room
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

// takeFront removes and returns the finished keys at the front of the queue. The result over is
// true if no more keys will follow. The result full is true if the task reached its end without an
// error.
func (p *pipeline) takeFront() (taken []*queuedKey, over, full bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := 0
	for n < len(p.queue) && p.queue[n].done != nil {
		n++
	}
	taken = p.queue[:n:n]
	p.queue = p.queue[n:]
	return taken, p.ended && (len(p.queue) == 0 || p.err != nil), p.reachedEnd && p.err == nil
}

// commitRest advances the last batch. The argument done is true if the task processed all its keys.
// A failure inside the task cancels its work, but the settled keys are still committed. Nothing is
// committed if the task's own context was canceled.
func (p *pipeline) commitRest(done bool) error {
	if err := p.outer.Err(); err != nil {
		return context.Cause(p.outer)
	}
	if !done && p.batch.empty() {
		return nil
	}
	return p.commit(p.outer, done)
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
	if err := p.flush(ctx, b); err != nil {
		return err
	}
	if err := p.checkWritten(ctx, b); err != nil {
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
	if err := p.requests.Destination().Flush(ctx, keys); err != nil {
		return fmt.Errorf("destination: %w", err)
	}
	return nil
}

// addItem adds a finished key to the batch and moves the batch's upper bound past it.
func (b *batch) addItem(s *queuedKey) {
	b.add(s.done)
	if s.listed {
		b.objects++
		// Count the size in the listing, not the record's size, which is the size actually read.
		b.bytes += s.done.Counts.BytesFound
		b.digest = b.digest.Add(s.entry)
	}
	if s.failedClass != "" {
		b.classes[s.failedClass]--
		b.counts.Failed--
		b.counts.BytesFound -= s.failedBytes
	}
	if s.line > 0 {
		b.toLine = s.line
		return
	}
	b.to = store.Next(s.key)
}

// reportQueued keeps a waiting task from being treated as stalled. It reports progress if the task
// has nothing in flight because other tasks of its job hold all permits and are making progress.
func (p *pipeline) reportQueued() {
	p.mu.Lock()
	queued := len(p.queue) == 0 && p.acquiring.Load()
	p.mu.Unlock()
	if queued && p.requests.JobActive(advanceEvery) {
		limit.ReportProgress(p.lease, 1)
	}
}

// listingTries is the number of times a listing is read before a key counts as missing. Listings
// may lag behind writes.
const listingTries = 3

// checkWritten looks for every object that the batch wrote in a fresh listing of the destination.
// An object that is missing or different becomes a failed key. This detects stores that hide,
// rename, alter or lose keys.
func (p *pipeline) checkWritten(ctx context.Context, b *batch) error {
	if p.job.Verify == "none" || p.job.WriteOnly || len(b.wrote) == 0 {
		return nil
	}
	missing := b.wrote
	for try := 1; len(missing) > 0 && try <= listingTries; try++ {
		if try > 1 {
			if err := p.engine.Sleep(ctx, time.Duration(try-1)*listing.LagPause); err != nil {
				return err
			}
		}
		if try == listingTries {
			p.job.Order.Probe(ctx, p.requests.Destination())
		}
		var err error
		if missing, err = p.findWritten(ctx, b, missing); err != nil {
			return err
		}
	}
	for i := range missing {
		if err := p.demoteUnlisted(ctx, b, &missing[i]); err != nil {
			return err
		}
	}
	return nil
}

// findWritten looks up the written keys and returns those that were not found. It marks keys that
// were found but differ as failed.
func (p *pipeline) findWritten(ctx context.Context, b *batch, wrote []written) (missing []written, err error) {
	keys := make([]string, len(wrote))
	for i := range wrote {
		keys[i] = wrote[i].Key
	}
	// A listing of scattered keys would return mostly other keys.
	mayList := p.job.SingleKey == nil && !p.traits.Scattered && !p.job.Order.ConfirmsByStat()
	l := listing.NewLookup(p.requests.Destination(), keys, mayList)
	defer func() { l.Close() }()
	for i := range wrote {
		w := &wrote[i]
		o, err := l.Find(ctx, keys[i])
		if err != nil && p.job.Order.SwitchToStat(err) {
			l.Close()
			l = listing.NewLookup(p.requests.Destination(), keys[i:], false)
			o, err = l.Find(ctx, keys[i])
		}
		if listing.IsObjectError(err) {
			b.demote(w.index, store.ClassOf(err), "written, but the follow-up check failed: "+err.Error())
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("destination: check the written objects: %w", err)
		}
		if o == nil {
			missing = append(missing, *w)
			continue
		}
		if reason := p.alteredReason(w, o); reason != "" {
			if p.policy.protected { // an application has replaced the copy
				reason = record.ReasonConflict
			}
			b.demote(w.index, store.Mismatch, reason)
			continue
		}
		if b.newest.Before(o.ModTime) && !p.job.Destination.Abilities().KeepsModTime() {
			b.newest = o.ModTime
		}
		b.records.MarkStored(w.index, p.job.listedStoredAt(w, o))
	}
	return missing, nil
}

// demoteUnlisted marks a key that is missing from the destination's listing as failed. It stats the
// key to give a precise reason.
func (p *pipeline) demoteUnlisted(ctx context.Context, b *batch, w *written) error {
	_, err := p.requests.Destination().Stat(ctx, w.Key)
	err = listing.AsObjectError(ctx, p.requests.Destination(), err)
	switch {
	case err == nil:
		b.demote(w.index, store.Mismatch, "written, but missing from the destination's listing"+listing.UnlistedHint(w.Key))
	case store.ClassOf(err) == store.NotFound:
		b.demote(w.index, store.Mismatch, "the destination acknowledged the write, but the object does not exist")
	case listing.IsObjectError(err):
		b.demote(w.index, store.ClassOf(err), "written, but missing from the destination's listing, and a direct lookup failed: "+err.Error())
	default:
		return fmt.Errorf("destination: check the written objects: %w", err)
	}
	return nil
}

// alteredReason describes how the destination's listing entry differs from the write that it
// acknowledged, or returns "" if they agree.
func (p *pipeline) alteredReason(wrote *written, now *store.Object) string {
	if wrote.Kind == store.KindDir && now.Kind == store.KindDir {
		return ""
	}
	if wrote.Size != now.Size {
		return fmt.Sprintf("size mismatch: wrote %d B, but the destination lists %d B", wrote.Size, now.Size)
	}
	if p.job.Verify == "size" {
		return ""
	}
	if equal, known, by := wrote.Sums.Match(now.Sums); known && !equal {
		return fmt.Sprintf("the %s in the destination's listing differs from the one it returned for the write", by)
	}
	if wrote.ETag != "" && now.ETag != "" && wrote.ETag != now.ETag {
		return "the ETag in the destination's listing differs from the one it returned for the write"
	}
	return ""
}

// A task advances after this many keys or this much time, whichever comes first.
const (
	advanceKeys     = 5000
	advanceScanKeys = 20000
	advanceEvery    = 30 * time.Second
)

// batch accumulates the keys in [from, to) that are settled but not yet advanced.
type batch struct {
	from, to         string
	fromLine, toLine int64
	counts           Counts
	objects, bytes   int64
	digest           Digest
	classes          map[string]int64
	lost             map[string]int64 // see Advance.Lost; nil until an object has a loss
	records          record.Buffer
	overflow         []Segment // see Advance.Overflow
	wrote            []written
	inherited        []string  // the keys that the task's previous owner may have written but not flushed
	demoted          []Settled // the copies that failed the check against the destination's listing
	newest           time.Time // the latest listed time of an object that the batch wrote
	err              error     // the first error from records; if set, the batch cannot advance
	started          time.Time
}

// written is a write in a batch, which is later compared with the destination's listing.
type written struct {
	handler.Write
	index   int   // the index in batch.records
	counted int64 // the bytes counted for the object
	held    int64 // the object's contribution to Counts.Held
}

func newBatch(from string, line int64, now time.Time) *batch {
	return &batch{from: from, to: from, fromLine: line, toLine: line, classes: map[string]int64{}, started: now}
}

// next returns the batch that follows b, reusing its memory. It must be called only after b has
// been advanced.
func (b *batch) next(now time.Time) *batch {
	next := newBatch(b.to, b.toLine, now)
	next.records, next.wrote = b.records.Emptied(), b.wrote[:0]
	return next
}

// add adds the result of one key to the batch.
func (b *batch) add(s *keyResult) {
	b.counts = b.counts.Add(s.Counts)
	if s.Class != "" {
		b.classes[s.Class]++
	}
	b.countLosses(s.Record.Lost, 1)
	if s.Wrote != nil {
		b.wrote = append(b.wrote, written{*s.Wrote, b.records.Len(), s.Counts.BytesFound, s.Counts.Held})
	}
	b.note(b.records.Add(&s.Record))
	if s.Excluded != nil {
		b.note(b.records.Add(s.Excluded))
	}
}

// countLosses adds n to the count of each kind of loss among the lines of a record.
func (b *batch) countLosses(lines []string, n int64) {
	for _, kind := range record.LossKinds(lines) {
		if b.lost == nil {
			b.lost = map[string]int64{}
		}
		b.lost[kind] += n
		if b.lost[kind] == 0 {
			delete(b.lost, kind)
		}
	}
}

// note saves err if it is the first error from b.records.
func (b *batch) note(err error) {
	if b.err == nil {
		b.err = err
	}
}

// demote changes the outcome of record i from copied to failed. It is called when the destination
// turns out not to have stored the object correctly. With record.ReasonConflict, the outcome is
// filtered instead.
func (b *batch) demote(i int, class store.Class, reason string) {
	at, _ := slices.BinarySearchFunc(b.wrote, i, func(w written, i int) int { return cmp.Compare(w.index, i) })
	counted, held := b.wrote[at].counted, b.wrote[at].held
	b.note(b.records.Change(i, func(r *record.Record) {
		r.Outcome, r.Class, r.Reason, r.Size, r.Grew = record.Failed, string(class), record.WithSaved(reason, r.SavedIn()), counted, false
		b.counts.Copied--
		b.counts.Held -= held
		b.counts.BytesCopied -= counted
		if r.Recovered {
			b.counts.Recovered--
		}
		if r.Source != "" || r.Sent != "" {
			b.counts.Verified--
		}
		if len(r.Lost) > 0 {
			b.counts.Lossy--
			b.countLosses(r.Lost, -1)
			r.Lost = nil
		}
		if record.CodeConflict.In(reason) {
			r.Outcome, r.Class, r.Reason, r.Recovered = record.Filtered, "", reason, false
			b.counts = b.counts.Add(Counts{Filtered: 1, Conflicts: 1})
		} else {
			b.counts.Failed++
			b.classes[string(class)]++
		}
		b.demoted = append(b.demoted, settledOf(r))
	}))
}

func (b *batch) empty() bool {
	return b.from == b.to && b.fromLine == b.toLine && b.records.Len() == 0 && b.objects == 0
}

// due reports whether the batch should be advanced now.
func (b *batch) due(keys int, now time.Time) bool {
	return b.records.Len() >= keys || b.records.Size() >= record.MaxText || (!b.empty() && now.Sub(b.started) >= advanceEvery)
}

// advance writes the batch's segments and commits it.
func (t *taskRun) advance(ctx context.Context, b *batch, done bool, cuts []Cut) (yield bool, err error) {
	a := Advance{
		From: b.from, To: b.to, FromLine: b.fromLine, ToLine: b.toLine, Done: done, Counts: b.counts,
		Objects: b.objects, Bytes: b.bytes, Digest: b.digest, Cuts: cuts, Newest: b.newest,
		Unordered: t.job.Order.ConfirmsByStat(), Overflow: b.overflow, Lost: b.lost,
	}
	for class, n := range b.classes {
		if n != 0 {
			if a.Classes == nil {
				a.Classes = map[string]int64{}
			}
			a.Classes[class] = n
		}
	}
	if b.err != nil {
		return false, b.err
	}
	if a.Audit, err = b.records.Spool(ctx, t.recordSpool(), record.AnyLine); err != nil {
		return false, err
	}
	if a.Failed, err = b.records.Spool(ctx, t.recordSpool(), record.FailedLine); err != nil {
		return false, err
	}
	if t.job.Deletes != nil { // planned deletions may be approved later
		if a.ToDelete, err = b.records.Spool(ctx, t.recordSpool(), record.DeletionLine); err != nil {
			return false, err
		}
	}
	return t.committer.Advance(ctx, a)
}

// recordSpool returns the spool for the task's records.
func (t *taskRun) recordSpool() Spool {
	if t.traits.ShortLived {
		return shortlived.Marking{Spool: t.engine.Spool}
	}
	return t.engine.Spool
}

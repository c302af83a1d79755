package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// item is one key of a copy task, in order.
type item struct {
	src     *store.Object // nil: only the destination has the key
	dst     *store.Object
	verdict Verdict
	reason  string // why it is left out
	listed  bool   // src came from the task's own source listing
	line    int64  // of a list task: its line
	undo    string // class that an earlier attempt counted the key under
	undone  int64  // bytes that it counted
	gone    bool   // a retry found that the source no longer has it
	named   *named // a list named it, and neither side was looked at
	doomed  bool   // dst is to be deleted

	prepaid  *prepaidLease // what was paid for its bytes; nil where nothing limits the job
	entrance *entrance     // where it has its place among those in flight
	slotless bool          // its slot of the node was given back
	turn     *turn         // nil where the job has no quota
	kept     *Result       // set if it took no quota because the destination is newer
}

// key is the key that the item is about.
func (it *item) key() string {
	if it.src != nil {
		return it.src.Key
	}
	return it.dst.Key
}

// size is that of the object in bytes.
func (it *item) size() int64 {
	if it.src != nil {
		return it.src.Size
	}
	return it.dst.Size
}

// bytes is how much content its work may move, as far as that is known.
func (it *item) bytes() int64 {
	if it.src == nil {
		return 0
	}
	return max(it.src.Size, 0)
}

// window bounds the keys dispatched but not yet advanced, and with them the memory of a task.
const window = advanceKeys + advanceKeys/2

// pipeline copies the keys of one task: the task's goroutine dispatches in order, one goroutine per key in flight works,
// and one settles finished keys in order and advances.
type pipeline struct {
	*taskRun
	lines   bool // bounds are line numbers
	byStore bool // the destination copies by itself
	split   *splitter
	// uploads of large objects, whose parts go to others where there are no keys left to hand out.
	uploads *uploads
	quota   *turnstile

	mu    sync.Mutex
	queue []*queuedKey // dispatched, not yet taken by the settler; in order
	wake  chan struct{}
	room  chan struct{} // one token per key in the window
	err   error         // first failure that ends the task
	ended bool          // the dispatcher is done
	full  bool          // ended at the task's own end

	boarding atomic.Bool // the dispatcher waits for a slot
	workers  sync.WaitGroup
	outer    context.Context // the task's own, for what is committed after a failure
	cancel   context.CancelCauseFunc
	batch    *batch

	attempted sync.Map // keys of inherited uploads that a copy has dealt with
}

// queuedKey is one key in the queue. When its work has ended done is set and the item is dropped: thousands may wait
// for one that takes long.
type queuedKey struct {
	item item
	key  string
	line int64 // of a list task
	done *settled
}

func (t *taskRun) newPipeline(lines bool, split *splitter) *pipeline {
	p := &pipeline{taskRun: t, lines: lines, split: split, wake: make(chan struct{}, 1), room: make(chan struct{}, window)}
	p.batch = newBatch(t.task.From, t.task.Line, t.n.Now())
	if by, ok := t.job.Destination.(store.Copier); ok && t.job.Type == "copy" {
		p.byStore = by.CanCopyFrom(t.job.Source)
	}
	t.job.keepPermissions()
	t.job.keepOwners()
	p.quota = newTurnstile(t.lease)
	p.uploads = t.newUploads()
	split.instead = p.uploads.handOut
	return p
}

// run dispatches what next yields until it says the end, then waits for all that is in flight. next returns false at the
// end of the task.
func (p *pipeline) run(ctx context.Context, next func(context.Context) (item, bool, error)) error {
	p.outer = ctx
	ctx, cancel := context.WithCancelCause(ctx)
	defer p.split.close()
	defer cancel(nil)
	p.cancel = cancel
	settler := make(chan error, 1)
	go func() {
		err := store.Safely(func() error { return p.settleAll(ctx) })
		if isPanic(err) {
			p.fail(err) // else nobody would make room for what is dispatched
		}
		settler <- err
	}()
	err := p.dispatch(ctx, next)
	if err != nil && !errors.Is(err, ErrStopped) {
		p.fail(err)
	}
	p.awaitWorkers(ctx)
	p.mu.Lock()
	p.ended, p.full = true, err == nil
	p.mu.Unlock()
	p.signal()
	settleErr := <-settler
	if cause := p.failure(); cause != nil {
		return cause
	}
	return errors.Join(err, settleErr)
}

// awaitWorkers waits for the work that was dispatched. Meanwhile parts of large objects may be handed out.
func (p *pipeline) awaitWorkers(ctx context.Context) {
	done := make(chan struct{})
	go func() {
		p.workers.Wait()
		close(done)
	}()
	requests := p.split.requests
	if p.split.wanted > 0 { // asked before there was anything to go by
		if err := p.uploads.handOut(ctx); err != nil {
			p.fail(err)
		}
	}
	for {
		var err error
		select {
		case <-done:
			return
		case <-requests:
			err = p.uploads.handOut(ctx)
		case <-p.split.found: // whatever it is, no key is left to cut behind
			err = p.uploads.handOut(ctx)
		case <-p.uploads.offered:
			if asks, ok := p.lease.(SplitLease); ok {
				requests = asks.SplitRequests()
			}
			if p.uploads.wanted() {
				err = p.uploads.handOut(ctx)
			}
		}
		if err != nil {
			p.fail(err)
		}
	}
}

// dispatch starts the work on each key once a slot of the node is free.
func (p *pipeline) dispatch(ctx context.Context, next func(context.Context) (item, bool, error)) error {
	idle := make(chan *queuedKey)
	defer close(idle)
	for {
		if p.stopping() {
			return ErrStopped
		}
		if err := p.split.serve(ctx); err != nil {
			return err
		}
		it, ok, err := next(ctx)
		if err != nil || !ok {
			return err
		}
		if err := p.awaitRoom(ctx); err != nil {
			return err
		}
		s := &queuedKey{key: it.key(), line: it.line}
		if done := p.settleAtOnce(&it); done != nil {
			if err := p.job.stopAt(done); err != nil {
				return err
			}
			s.done = done
			p.enqueue(s)
			continue
		}
		s.item = it
		s.item.prepaid = p.prepaidFor(&it)
		if err := p.awaitSlot(ctx, &s.item); err != nil {
			s.item.prepaid.end()
			return err
		}
		p.enqueue(s)
		s.item.turn = p.quota.next()
		p.workers.Add(1)
		select {
		case idle <- s:
		default:
			go p.workOn(ctx, s, idle)
		}
	}
}

// awaitRoom waits until the window has room for one more key. Meanwhile the task may be split.
func (p *pipeline) awaitRoom(ctx context.Context) error {
	for {
		var err error
		select {
		case p.room <- struct{}{}:
			return nil
		case <-p.split.requests:
			err = p.split.ask(ctx)
		case found := <-p.split.found:
			err = p.split.take(ctx, found)
		case <-p.lease.Stopping():
			return ErrStopped // no room may come before an object ends that takes hours
		case <-p.quota.closed():
			return ErrStopped
		case <-ctx.Done():
			err = context.Cause(ctx)
		}
		if err != nil {
			return err
		}
	}
}

// awaitSlot waits until the job's limit lets one item more in, then for its gate and a slot of the node. Meanwhile the task may be
// split, or asked to stop.
func (p *pipeline) awaitSlot(ctx context.Context, it *item) error {
	it.entrance = entranceOf(ctx).sized(it.bytes() > p.n.Tuning.BufferedMax)
	entered := it.prepaid == nil && it.entrance.tryEnter()
	if entered && p.n.Slots.TryAcquire(p.job.ID) {
		return nil
	}
	p.boarding.Store(true)
	defer p.boarding.Store(false)
	waiting, cancel := context.WithCancel(ctx) // not for the splits, whose searches outlive the wait
	defer cancel()
	acquired := make(chan error, 1)
	go func() {
		acquired <- store.Safely(func() error { return p.board(waiting, it, entered) })
	}()
	for {
		var err error
		select {
		case err := <-acquired:
			return err
		case <-p.split.requests:
			err = p.split.ask(ctx)
		case found := <-p.split.found:
			err = p.split.take(ctx, found)
		case <-p.lease.Stopping():
			err = ErrStopped
		}
		if err != nil {
			if !errors.Is(err, ErrStopped) {
				p.fail(err)
			}
			cancel() // ends the wait too
			if <-acquired == nil {
				p.n.Slots.Release(p.job.ID)
				it.entrance.leave()
			}
			return err
		}
	}
}

// board is the wait of awaitSlot. If it fails the item has neither its place at the gate nor a slot.
func (p *pipeline) board(ctx context.Context, it *item, entered bool) error {
	if !entered {
		if err := p.prepay(ctx, it); err != nil {
			return err
		}
		if err := it.entrance.enter(ctx, false); err != nil {
			return err
		}
	}
	err := p.n.Slots.Acquire(ctx, p.job.ID)
	if err != nil {
		it.entrance.leave()
	}
	return err
}

func (p *pipeline) enqueue(s *queuedKey) {
	p.mu.Lock()
	p.queue = append(p.queue, s)
	p.mu.Unlock()
	p.signal()
}

// workOn settles one key and then those that it is handed. A goroutine for each key would spend a tenth of a small object's cost on
// growing its stack.
func (p *pipeline) workOn(ctx context.Context, first *queuedKey, more <-chan *queuedKey) {
	p.work(ctx, first)
	for s := range more {
		p.work(ctx, s)
	}
}

// work settles one key; it holds one slot of the node.
func (p *pipeline) work(ctx context.Context, s *queuedKey) {
	defer p.workers.Done()
	began := time.Now()
	defer s.item.turn.pass()
	var done *settled
	err := store.Safely(func() (err error) {
		done, err = p.settleItem(s.item.entrance.within(ctx), &s.item)
		return err
	})
	switch { // before the slot is free: the next key would take it
	case errors.Is(err, ErrStopped):
		p.halt() // what else is in flight may end
	case err != nil:
		p.fail(err)
	}
	if !s.item.slotless {
		p.n.Slots.Release(p.job.ID)
	}
	if size := s.item.bytes(); err == nil && size < p.n.Tuning.MultipartMin { // larger ones count part by part
		s.item.entrance.completed(began, size+requestWork)
	}
	s.item.entrance.leave()
	s.item.prepaid.end()
	if err != nil {
		return
	}
	p.progress(done.counts)
	s.item = item{}
	p.mu.Lock()
	s.done = done
	p.mu.Unlock()
	p.signal()
}

// fail ends the task with the first error. A failure replaces an earlier halt: a spent quota halts at once, and would hide every
// failure of the objects that it admitted.
func (p *pipeline) fail(err error) {
	p.mu.Lock()
	if p.err == nil || errors.Is(p.err, ErrStopped) && !isEnd(err) {
		p.err = err
	}
	p.mu.Unlock()
	p.cancel(err)
	p.signal()
}

// halt notes that a key in flight was left as the task was asked to end: what is settled before it is all there will be.
func (p *pipeline) halt() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.err == nil {
		p.err = ErrStopped
	}
}

func (p *pipeline) failure() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.err
}

func (p *pipeline) signal() {
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

// settleAll takes finished keys from the front of the queue, in order, and advances when it is time. After a failure
// what is settled is advanced still, so that the next attempt starts behind it.
func (p *pipeline) settleAll(ctx context.Context) error {
	ticker := newTicker(advanceEvery)
	defer ticker.stop()
	for {
		taken, over, full := p.takeFront()
		for i, s := range taken {
			taken[i] = nil // the queue behind it is one array; what was settled is not to stay in it
			// A full batch waits for the next key: if there is none, the task ends with it in one advance.
			if p.batch.due(advanceKeys, p.n.Now()) {
				if err := p.commit(ctx, false); err != nil {
					p.fail(err)
					return err
				}
			}
			p.batch.addItem(s)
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
		case <-ticker.c:
			p.stayAlive(ctx)
			if p.batch.due(advanceKeys, p.n.Now()) {
				if err := p.commit(ctx, false); err != nil {
					p.fail(err)
					return err
				}
			}
		}
	}
}

// takeFront removes the finished keys at the front of the queue; over tells that nothing will follow.
func (p *pipeline) takeFront() (taken []*queuedKey, over, full bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := 0
	for n < len(p.queue) && p.queue[n].done != nil {
		n++
	}
	taken = p.queue[:n:n]
	p.queue = p.queue[n:]
	return taken, p.ended && (len(p.queue) == 0 || p.err != nil), p.full && p.err == nil
}

// commitRest advances what is left when the task ends; done if it ended at its own end. A failure within the task has
// cancelled its work, but what is settled still counts; nothing is done once the task itself was cancelled.
func (p *pipeline) commitRest(done bool) error {
	if err := p.outer.Err(); err != nil {
		return context.Cause(p.outer)
	}
	if !done && p.batch.empty() {
		return nil
	}
	return p.commit(p.outer, done)
}

// commit proves that what the batch wrote is there, makes it durable, and advances.
func (p *pipeline) commit(ctx context.Context, done bool) error {
	if err := p.lease.Check(); err != nil {
		return err
	}
	b := p.batch
	if done {
		b.to, b.toLine = p.task.To, p.task.EndLine
		if err := p.dropUnusedUploads(ctx); err != nil {
			return err
		}
	}
	if err := p.flush(ctx, b); err != nil {
		return err
	}
	if err := p.checkWritten(ctx, b); err != nil {
		return err
	}
	if _, err := p.advance(ctx, b, done, nil); err != nil {
		return err
	}
	p.settledLive(b.counts)
	p.batch = b.next(p.n.Now())
	return nil
}

// flush makes durable what the destination only acknowledged.
func (p *pipeline) flush(ctx context.Context, b *batch) error {
	f, ok := p.job.Destination.(store.Flusher)
	if !ok || len(b.wrote) == 0 {
		return nil
	}
	keys := make([]string, len(b.wrote))
	for i := range b.wrote {
		keys[i] = b.wrote[i].key
	}
	ended := p.n.began(p.job.Destination, opFlush)
	if err := ended(f.Flush(ctx, keys)); err != nil {
		return fmt.Errorf("flush: %w", err)
	}
	return nil
}

// addItem counts a finished key and moves the bound behind it.
func (b *batch) addItem(s *queuedKey) {
	b.add(s.done)
	if s.line > 0 {
		b.toLine = s.line
		return
	}
	b.to = store.Next(s.key)
}

// settleAtOnce settles keys that need no request.
func (p *pipeline) settleAtOnce(it *item) *settled {
	var done *settled
	switch {
	case it.doomed:
		return nil
	case it.src == nil:
		done = p.extraRecord(it.dst)
	case it.src.Err != nil:
		done = p.taskRun.fail(it.src, string(store.ClassOf(it.src.Err)), it.src.Err.Error())
	case it.gone:
		return nil // the source's listing has the last word: see missing
	case it.reason != "":
		done = p.settle(it.src, Filtered, it.reason)
	case p.job.Type == "verify" && it.verdict != Undecided:
		done = p.settleVerified(it.src, it.dst, it.verdict)
	case it.verdict == Equal:
		if done = p.present(it.src, it.dst); done.record.Recovered && p.job.BackupDir != "" {
			return nil // its backup has to be looked for
		}
	default:
		return nil
	}
	p.account(it, done)
	p.progress(done.counts)
	return done
}

// account adds what the task's own listing and an earlier failure mean for the sums.
func (p *pipeline) account(it *item, done *settled) {
	done.undo, done.undone = it.undo, it.undone
	done.counts.Held = p.job.held(it.dst, it.verdict, done)
	it.named.note(&done.record, it.src)
	switch {
	case it.undo != "": // the object may have another size by now
		done.counts.BytesListed = done.counts.BytesFound - it.undone
	case it.named != nil: // the list may not have told the size
		done.counts.BytesListed = done.counts.BytesFound - max(0, it.named.size)
	}
	if it.listed && it.src != nil {
		done.listed, done.entry = true, Entry(it.src)
	}
}

// settleItem works on a key that needs requests.
func (p *pipeline) settleItem(ctx context.Context, it *item) (*settled, error) {
	done, err := p.settleWork(ctx, it)
	switch {
	case err != nil:
	case done.record.Outcome == Vanished:
		if done, err = p.missing(ctx, it, done); err == nil && done.record.Outcome == Vanished {
			done, err = p.onlyThere(ctx, it, done)
		}
	case done.record.Recovered && done.record.SavedIn() == "":
		done.record.Reason = withSaved(done.record.Reason, p.savedEarlier(ctx, p.job.BackupDir, it.key()))
	case done.class == string(store.Archived):
		done, err = p.asArchived(ctx, it.src, done)
	}
	if err == nil && len(p.task.Uploads) > 0 {
		tried := done.record.Outcome == Failed || done.record.Outcome == Copied && !done.record.Recovered
		if tried && slices.ContainsFunc(p.task.Uploads, func(u Upload) bool { return u.Key == it.key() }) {
			p.attempted.Store(it.key(), true)
		}
		err = p.dropUploads(ctx, it.key())
	}
	if err == nil {
		err = p.job.stopAt(done)
	}
	if err != nil {
		return nil, err
	}
	p.account(it, done)
	return done, nil
}

func (p *pipeline) settleWork(ctx context.Context, it *item) (*settled, error) {
	if it.doomed {
		return p.remove(ctx, it.dst)
	}
	if it.gone {
		return p.settle(it.src, Vanished, it.reason), nil
	}
	if it.named != nil {
		if done, err := p.lookUp(ctx, it); done != nil || err != nil {
			return done, err
		}
	}
	if p.job.Type == "verify" {
		return p.verify(ctx, it)
	}
	if it.verdict == Equal {
		return p.present(it.src, it.dst), nil
	}
	if it.verdict == Undecided {
		verdict, by, now, err := p.compareClosely(ctx, it.src, it.dst)
		if store.ClassOf(err) == store.NotFound { // a destination without the key is no error there
			err = atSource(err)
		}
		if done, err := p.refused(ctx, it.src, err); done != nil || err != nil {
			return done, err
		}
		it.verdict, it.dst = verdict, now
		if verdict == Equal {
			done := p.present(it.src, now)
			if done.record.Sent = cmp.Or(by, done.record.Sent); done.record.Sent != "" && done.record.Outcome == Copied {
				done.counts.Verified = 1
			}
			return done, nil
		}
		if err := p.prepayInSlot(ctx, it); err != nil {
			return nil, err
		}
	}
	if err := p.admit(ctx, it); err != nil {
		return nil, err
	}
	if it.kept != nil {
		return p.settleCopy(it.src, it.kept), nil
	}
	return p.copyItem(ctx, it)
}

// refused turns an error met while looking at a key into its outcome, or into the end of the task. Only what the source no longer
// has has vanished: what the destination cannot find has failed.
func (p *pipeline) refused(ctx context.Context, src *store.Object, err error) (*settled, error) {
	switch class := store.ClassOf(err); {
	case err == nil:
		return nil, nil
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case isEnd(err):
		return nil, err // it says nothing about the object
	case class == store.NotFound && isAtSource(err):
		return p.settle(src, Vanished, "gone from the source"), nil
	case isAtSource(err) && store.WhySkipped(err) != "":
		return p.settle(src, Filtered, store.WhySkipped(err)), nil
	default:
		return p.taskRun.fail(src, string(class), err.Error()), nil
	}
}

// present settles a key that is there already. What an earlier holder of the task wrote in this pass counts as copied.
func (p *pipeline) present(src, dst *store.Object) *settled {
	if !p.task.Takeover || !p.job.writtenThisPass(dst) {
		done := p.settle(src, Skipped, "")
		done.record.noteETag(dst)
		return done
	}
	done := p.settle(src, Copied, "")
	done.counts.Copied, done.counts.Recovered, done.counts.BytesCopied = 1, 1, src.Size
	done.record.Recovered, done.record.ETag, done.record.Listed = true, dst.ETag, true
	if _, known, by := src.Sums.Match(dst.Sums); known {
		done.record.Sent, done.counts.Verified = by, 1
	}
	return done
}

// writtenThisPass reports whether a destination object was stored since the pass began, by the destination's clock.
func (job *Job) writtenThisPass(dst *store.Object) bool {
	written, _ := job.writtenSince(dst, job.PassStart)
	return written
}

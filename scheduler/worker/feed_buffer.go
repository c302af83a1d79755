package worker

import (
	"cmp"
	"context"
	"strings"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/change"
	"github.com/bucketbrigade/brigade/internal/leaf/clip"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

const (
	maxReportBytes = 2 << 20 // total length of the keys and buckets in one report
	// maxBufferWait is how long Add waits for room before it replaces the buffer with a gap.
	maxBufferWait = 5 * time.Second
)

// feedBuffer collects the next report of a subscription. It implements change.Sink and change.Checker.
type feedBuffer struct {
	id    protocol.FeedID
	clock protocol.Clock

	mu      sync.Mutex
	updated chan struct{}          // closed and replaced when a waiter's condition may have changed
	sending *protocol.FeedReport   // nil if no report is in flight
	next    *protocol.FeedReport   // nil if there is nothing to report
	seen    map[change.Change]bool // the changes in next
	bytes   int
	urgent  bool // next is sent without waiting for reportDelay
	// The number of reports that were started, and that the leader has stored.
	started, stored uint64

	caughtUp   bool // CaughtUp was called since the status last changed
	caughtUpAt time.Duration

	checks bool // AwaitCheck has been called
	// The protocol.FeedCheck.Cutover of the latest check that the leader asked for, and that the feed made.
	asked, checked int64
	doubt          string // the result of the latest check that the feed made
}

func newFeedBuffer(id protocol.FeedID, clock protocol.Clock) *feedBuffer {
	return &feedBuffer{id: id, clock: clock, updated: make(chan struct{})}
}

// notify wakes all waiters. The caller must hold mu.
func (b *feedBuffer) notify() {
	close(b.updated)
	b.updated = make(chan struct{})
}

// wait releases mu until the condition is true, and reports whether it is. It gives up when ctx is
// canceled or, unless it is nil, when timeout fires.
func (b *feedBuffer) wait(ctx context.Context, timeout <-chan time.Time, condition func() bool) bool {
	for expired := false; !expired && !condition(); {
		updated := b.updated
		b.mu.Unlock()
		select {
		case <-updated:
		case <-timeout:
			expired = true
		case <-ctx.Done():
			expired = true
		}
		b.mu.Lock()
	}
	return condition()
}

// report returns the next report, and starts one if necessary. The caller must hold mu.
func (b *feedBuffer) report() *protocol.FeedReport {
	if b.next == nil {
		b.next, b.seen = &protocol.FeedReport{FeedID: b.id}, map[change.Change]bool{}
		b.started++
		b.notify()
	}
	return b.next
}

// hurry has the next report, if there is one, sent without delay. The caller must hold mu.
func (b *feedBuffer) hurry() {
	b.urgent = b.next != nil
	b.notify()
}

func (b *feedBuffer) setStatus(state fsm.FeedState, kind, detail string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	detail = clip.Fit(strings.ToValidUTF8(detail, "?"), fsm.MaxFeedDetail, "…")
	b.report().Status, b.caughtUp = &protocol.FeedStatus{State: state, Kind: kind, Detail: detail}, false
	b.hurry()
}

func (b *feedBuffer) Subscribed(kind, detail string) { b.setStatus(fsm.FeedLive, kind, detail) }

func (b *feedBuffer) Unavailable(advice string) { b.setStatus(fsm.FeedPolling, "", advice) }

func (b *feedBuffer) Incomplete(kind, advice string) { b.setStatus(fsm.FeedPolling, kind, advice) }

func (b *feedBuffer) AwaitCheck(ctx context.Context, timeout time.Duration) (done func(doubt string)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.checks = true
	if !b.wait(ctx, time.After(timeout), func() bool { return b.asked != b.checked }) || ctx.Err() != nil {
		return nil
	}
	asked := b.asked
	return func(doubt string) {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.checked, b.doubt = asked, doubt
	}
}

// askForCheck makes AwaitCheck return, unless the feed has already made the check for that cutover.
func (b *feedBuffer) askForCheck(cutover int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.asked = cutover
	b.notify()
}

func (b *feedBuffer) hasRoom() bool { return len(b.seen) < change.MaxBatch && b.bytes < maxReportBytes }

func (b *feedBuffer) Add(ctx context.Context, changes ...change.Change) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, c := range changes {
		if !b.hasRoom() {
			b.makeRoom(ctx)
		}
		switch r := b.report(); {
		case len(c.Key) > change.MaxKey || len(c.Bucket) > fsm.MaxBucketName:
			r.Dropped++
		case !b.seen[c]:
			r.Changes = append(r.Changes, protocol.ChangedKey{Bucket: c.Bucket, Key: []byte(c.Key), NewestOnly: c.NewestOnly})
			b.seen[c] = true
			b.bytes += len(c.Bucket) + len(c.Key)
		}
	}
	return context.Cause(ctx)
}

// makeRoom waits until a full buffer has been taken, or else discards it. The caller must hold mu.
func (b *feedBuffer) makeRoom(ctx context.Context) {
	b.hurry()
	if !b.wait(ctx, time.After(maxBufferWait), b.hasRoom) {
		b.next.Changes, b.next.Gap, b.bytes = nil, "events arrived faster than they could be stored", 0
		clear(b.seen)
	}
}

func (b *feedBuffer) Flush(ctx context.Context) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.hurry()
	last := b.started
	if b.wait(ctx, nil, func() bool { return b.stored >= last }) {
		return nil
	}
	return context.Cause(ctx)
}

func (b *feedBuffer) CaughtUp() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.caughtUp, b.caughtUpAt = true, b.clock.Monotonic()
}

func (b *feedBuffer) Gap(reason string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	r := b.report()
	r.Gap = cmp.Or(r.Gap, protocol.OneLine(reason))
}

func (b *feedBuffer) Dropped(n int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if n > 0 {
		b.report().Dropped += n
	}
}

// awaitReport blocks until a report is due. It returns false if ctx is canceled.
func (b *feedBuffer) awaitReport(ctx context.Context) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.wait(ctx, nil, func() bool { return b.next != nil })
	b.wait(ctx, time.After(reportDelay), func() bool { return b.urgent })
	return ctx.Err() == nil
}

// take removes the next report. The caller must call markStored before it takes another.
func (b *feedBuffer) take() *protocol.FeedReport {
	b.mu.Lock()
	defer b.mu.Unlock()
	r := b.next
	b.sending = r
	b.next, b.seen, b.bytes, b.urgent = nil, nil, 0, false
	b.notify()
	return r
}

func (b *feedBuffer) markStored() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.stored++
	b.sending = nil
	b.notify()
}

// status returns the feed's entry in a poll. A steady stream of dropped events leaves it idle.
func (b *feedBuffer) status() protocol.RunningFeed {
	b.mu.Lock()
	defer b.mu.Unlock()
	matters := func(r *protocol.FeedReport) bool {
		return r != nil && (len(r.Changes) > 0 || r.Gap != "" || r.Status != nil)
	}
	idle := b.caughtUp && !matters(b.next) && !matters(b.sending)
	return protocol.RunningFeed{
		FeedID: b.id, Idle: idle, Behind: b.clock.Monotonic() - b.caughtUpAt,
		Checks: b.checks, Asked: b.asked, Checked: b.checked, Doubt: b.doubt,
	}
}

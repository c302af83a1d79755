package sqs

import (
	"errors"
	"hash/maphash"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/change"
)

const (
	// maxForeign is how many foreign messages may follow an event before the queue is suspect.
	maxForeign = 10
	// maxRemembered bounds the memory for foreign messages. A forgotten one causes another pass.
	maxRemembered = 100_000
	// probeTime is how long a suspect queue is read after its first foreign message. It is shorter
	// than the minute for which receiving a message hides it.
	probeTime = 45 * time.Second
	// The pause between the probes of a suspect queue doubles between these values.
	minPause, maxPause = 2 * time.Minute, 30 * time.Minute

	gapForeign    = "the queue has a message that is not a bucket event"
	adviceForeign = "the queue delivers messages that are not bucket events, and they were left in it; " +
		"check watch.queue, which is read only occasionally until an event arrives"
)

// errSuspect ends the probe of a suspect queue.
var errSuspect = errors.New(adviceForeign)

// foreignTracker decides whether a queue counts as a subscription. A foreign message is one that is
// not a bucket event. It may belong to an application, so it stays in the queue and is delivered
// again. A queue is suspect if it has delivered such a message but no event, or more than maxForeign
// since its last event. The next event ends the suspicion.
type foreignTracker struct {
	sink change.Sink
	seed maphash.Seed

	mu        sync.Mutex
	seen      map[uint64]bool // hashes of the foreign messages that have opened a gap
	allowance int             // new foreign messages that may still arrive; negative if the queue is suspect
	reported  bool            // whether the sink has been given a status

	held      uint64    // hash of the first foreign message of this probe
	heldSince time.Time // when that message arrived; zero if there has been none
}

func newForeignTracker(sink change.Sink) *foreignTracker {
	return &foreignTracker{sink: sink, seed: maphash.MakeSeed(), seen: map[uint64]bool{}}
}

// observe reports the gap and the status that follow from one response. It returns errSuspect if the
// feed must pause, because receiving hides messages from their owner.
func (t *foreignTracker) observe(hasEvents bool, foreign []string) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	wasLive := t.allowance >= 0
	t.allowance -= t.countNew(foreign)
	if hasEvents {
		t.allowance, t.heldSince = maxForeign, time.Time{}
	}
	live := t.allowance >= 0
	switch {
	case t.reported && live == wasLive:
	case live:
		t.sink.Subscribed(fsm.WatchSQS, "")
	default:
		t.sink.Unavailable(adviceForeign)
	}
	t.reported = true
	if live || !t.endsProbe(foreign) {
		return nil
	}
	return errSuspect
}

// countNew opens a gap for the messages that were not delivered before, and returns their number.
func (t *foreignTracker) countNew(foreign []string) (n int) {
	for _, body := range foreign {
		hash := maphash.String(t.seed, body)
		if t.seen[hash] {
			continue
		}
		if len(t.seen) >= maxRemembered {
			clear(t.seen)
		}
		t.seen[hash] = true
		n++
	}
	if n > 0 {
		t.sink.Dropped(int64(n))
		t.sink.Gap(gapForeign)
	}
	return n
}

// endsProbe reports whether a suspect queue has been read for long enough. A single foreign message
// may be a stray one in the right queue, so the probe continues while that message is hidden anyway.
func (t *foreignTracker) endsProbe(foreign []string) bool {
	for _, body := range foreign {
		hash := maphash.String(t.seed, body)
		if t.heldSince.IsZero() {
			t.held, t.heldSince = hash, time.Now()
		}
		if hash != t.held {
			return true
		}
	}
	return !t.heldSince.IsZero() && time.Since(t.heldSince) >= probeTime
}

// startProbe forgets the messages that the previous probe has hidden.
func (t *foreignTracker) startProbe() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.heldSince = time.Time{}
}

package md5lanes

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// piece is the number of bytes hashed per lane before other streams can join. It takes about 50
// microseconds. Assembly cannot be preempted, so it also bounds the delay of a garbage collection.
const piece = 32 << 10

// After a futile wait, the target stays lowered for a multiple of that wait. The multiple doubles
// while the same target keeps being missed. One stall therefore leaves lanes empty only briefly, and
// probing for a target that is too high costs at most 1/maxHoldFactor of the time.
const minHoldFactor, maxHoldFactor = 1, 16

// lane is one stream's request to hash whole blocks.
type lane struct {
	work
	wake  chan struct{} // signaled when the lane is finished, or should become a leader
	peers int           // the number of active chains, including this one; 0 if the stream is not a chain
	last  time.Time     // when the stream's previous write was finished; zero if there was none

	// The group's mutex guards the next three fields while the lane is unfinished.
	due      time.Time // when the lane stops waiting for others
	taken    bool      // a leader is hashing the lane
	finished time.Time // zero while blocks are left

	// The remaining fields are scratch space for the lane's own goroutine.
	timer *time.Timer
	saved marshaled
	frame frame
	batch [maxLanes]*lane
	works [maxLanes]*work
}

func newLane() *lane { return &lane{wake: make(chan struct{}, 1)} }

func (l *lane) signal() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// group hashes the streams of concurrent callers in batches. It has no goroutine of its own. One of
// the callers becomes the leader of a batch, and the others sleep until their lanes are finished.
//
// Streams rarely arrive at the same moment, and at most one of them runs per core. A batch
// therefore runs only while it has the target number of lanes, or one of its lanes is due. The
// target doubles with each batch that reaches it and falls if a wait is futile, so it follows the
// number of streams that are in flight. It is at least half the number of open streams, because
// those arrive in bursts, and a pause does not mean that they have ended. A stream that is alone
// never waits.
type group struct {
	kernels *kernelTable
	width   int // the maximum number of lanes in a batch
	cores   int // the maximum number of leaders
	// lockstep is set for a group of chains. Their number is known, and is the target. Their I/O
	// continues while they wait, so a batch pauses whenever one of them is missing.
	lockstep bool

	size atomic.Int64 // the number of unfinished lanes; changed only with mu held

	mu      sync.Mutex
	queue   []*lane // the unfinished lanes that no leader has taken
	leaders int
	target  int
	hold    time.Time // the target does not rise before this time
	arrival time.Time // when the latest lane arrived
	streams census

	missedTarget int // the target at the latest futile wait
	holdFactor   int // the multiple for the latest hold; reset when a batch reaches missedTarget
}

// hash hashes l.left, and sets l.finished. It waits for other streams until l.due at most.
func (g *group) hash(l *lane, now time.Time) {
	patience := l.due.Sub(now)
	g.mu.Lock()
	defer g.mu.Unlock()
	l.finished = time.Time{}
	others := int(g.size.Add(1)) - 1
	g.arrival = now
	if g.lockstep {
		g.target = min(l.peers, g.width)
	} else {
		open := g.streams.add(now, l.last, others)
		g.target = max(g.target, min(open/2, g.width))
	}
	g.queue = append(g.queue, l)
	for l.finished.IsZero() {
		if !l.taken && g.needsLeader(now) {
			now = g.lead(l, now)
			continue
		}
		limit := l.due.Sub(now)
		g.mu.Unlock()
		expired := l.sleep(limit)
		g.mu.Lock()
		now = time.Now()
		// The wait was futile if streams had stopped arriving, not if they only arrived slowly.
		futile := expired && !g.lockstep && now.Sub(g.arrival) >= patience/2
		if futile && g.leaders == 0 && l.finished.IsZero() && len(g.queue) < g.target {
			g.lowerTarget(now, patience)
		}
	}
	// This goroutine may have been the leader, or the one that was asked to take over.
	if g.needsLeader(now) {
		g.queue[0].signal()
	}
}

// lowerTarget reacts to a futile wait of the given length. The caller must hold g.mu.
func (g *group) lowerTarget(now time.Time, waited time.Duration) {
	g.holdFactor = min(max(2*g.holdFactor, minHoldFactor), maxHoldFactor)
	g.hold = now.Add(time.Duration(g.holdFactor) * waited)
	g.missedTarget, g.target = g.target, max(len(g.queue), g.target/2)
}

// sleep waits for a signal, but no longer than limit if that is positive. It reports whether the
// limit expired.
func (l *lane) sleep(limit time.Duration) (expired bool) {
	if limit <= 0 {
		<-l.wake
		return false
	}
	if l.timer == nil {
		l.timer = time.NewTimer(limit)
	} else {
		l.timer.Reset(limit)
	}
	select {
	case <-l.wake:
		l.timer.Stop()
		return false
	case <-l.timer.C:
		return true
	}
}

// needsLeader reports whether the queued lanes should run now, and the current leaders have no room
// for them. The caller must hold g.mu.
func (g *group) needsLeader(now time.Time) bool {
	spare := int(g.size.Load()) - g.leaders*g.width
	if spare <= 0 || g.leaders >= g.cores {
		return false
	}
	return spare >= g.target || anyDue(g.queue, now)
}

func anyDue(lanes []*lane, now time.Time) bool {
	return slices.ContainsFunc(lanes, func(l *lane) bool { return !l.due.After(now) })
}

// lead hashes one piece of own and of other queued lanes, and returns the time afterward. The
// caller must hold g.mu, which lead releases while it hashes.
func (g *group) lead(own *lane, now time.Time) time.Time {
	batch := g.take(own)
	if !g.lockstep && !anyDue(batch, now) {
		// The batch has reached the target. Its lanes now run to their ends, because pausing them
		// whenever one is finished would keep their streams' I/O from overlapping.
		for _, l := range batch {
			l.due = now
		}
	}
	if len(batch) >= g.missedTarget {
		g.holdFactor = 0
	}
	g.leaders++
	if g.needsLeader(now) {
		g.queue[0].signal()
	}
	g.mu.Unlock()
	n, works := piece, own.works[:0]
	for _, l := range batch {
		n, works = min(n, len(l.left)), append(works, &l.work)
	}
	g.kernels.best[len(batch)].hash(&own.frame, works, n)
	g.mu.Lock()
	// Read the clock with the lock held. A lane that became due earlier now sleeps without a timer.
	began := now
	now = time.Now()
	g.leaders--
	if g.lockstep {
		postpone(batch, now, now.Sub(began))
	} else if len(own.left) == 0 && len(batch) >= max(g.target, 2) && !now.Before(g.hold) {
		g.target = min(2*g.target, g.width)
	}
	g.giveBack(batch, now)
	return now
}

// postpone gives the lanes that are not yet due more time, because hashing does not count as
// waiting. Their goroutines still have timers, and read the new time when those expire.
func postpone(batch []*lane, now time.Time, by time.Duration) {
	for _, l := range batch {
		if l.due.After(now) {
			l.due = l.due.Add(by)
		}
	}
}

// take removes own and the oldest other lanes from the queue, and returns them with own first.
func (g *group) take(own *lane) []*lane {
	at := slices.Index(g.queue, own)
	g.queue = slices.Delete(g.queue, at, at+1)
	n := min(len(g.queue), g.width-1)
	batch := append(append(own.batch[:0], own), g.queue[:n]...)
	g.queue = slices.Delete(g.queue, 0, n)
	for _, l := range batch {
		l.taken = true
	}
	return batch
}

// giveBack wakes the finished lanes of a batch, and returns the others to the front of the queue.
func (g *group) giveBack(batch []*lane, now time.Time) {
	own, unfinished := batch[0], batch[:0]
	for _, l := range batch {
		l.taken = false
		if len(l.left) > 0 {
			unfinished = append(unfinished, l)
			continue
		}
		l.finished = now
		g.size.Add(-1)
		if l != own {
			l.signal()
		}
	}
	g.queue = slices.Insert(g.queue, 0, unfinished...)
}

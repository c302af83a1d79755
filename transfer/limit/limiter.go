package limit

import (
	"context"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
)

// NoLimit is the rate of an unlimited Limiter.
const NoLimit = -1

const (
	minPiece        = 1 << 10   // the size of a piece in bytes at the lowest rates
	maxPiece        = 256 << 10 // the size of a piece in bytes at the highest rates
	piecesPerSecond = 8         // a piece, and the burst size, is 1/8 of the per-second rate
	entryInterval   = time.Second / piecesPerSecond
)

// Limiter limits the rate at which all tasks of one job read data on this node. The rate may change
// at any time. Bytes are granted in small pieces in FIFO order, so that every stream keeps moving.
// A nil Limiter imposes no limit.
type Limiter struct {
	parents []*Limiter   // shared limiters that every byte is also charged to
	rate    atomic.Int64 // bytes per second; NoLimit, or 0 to block everything
	used    atomic.Int64
	awaited atomic.Pointer[Limiter]
	// wholeTurn lets one caller of TakeWhole take bytes at a time. Concurrent reservations would all
	// complete at the same moment and cause a burst.
	wholeTurn chan struct{}

	mu      sync.Mutex
	bucket  *rate.Limiter
	routes  map[Route]*wholeObjects
	changed chan struct{}   // closed and replaced when the rate changes or a body leaves
	spare   int64           // bytes that were granted and then refunded
	busy    bool            // a caller currently has the exclusive right to take the next piece
	queue   []chan struct{} // the callers waiting for the turn
	bodies  int             // the number of bodies admitted by Enter or TryEnter
	entered time.Time       // when the last body in excess of minBodies was admitted
}

// NewLimiter returns a limiter with a rate in bytes per second, which may be NoLimit, or 0 to block
// everything. All bytes are also charged to the given parent limiters, which may be shared.
func NewLimiter(perSecond int64, above ...*Limiter) *Limiter {
	l := &Limiter{parents: above, bucket: rate.NewLimiter(0, 0), changed: make(chan struct{})}
	l.wholeTurn, l.routes = make(chan struct{}, 1), map[Route]*wholeObjects{}
	l.rate.Store(NoLimit)
	l.Set(perSecond)
	return l
}

// Set changes the rate. The change takes effect immediately, including for transfers in progress.
func (l *Limiter) Set(perSecond int64) {
	perSecond = max(perSecond, NoLimit)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.rate.Load() == perSecond {
		return
	}
	now := time.Now()
	l.rate.Store(perSecond)
	l.bucket.SetLimitAt(now, rate.Limit(max(perSecond, 0)))
	l.bucket.SetBurstAt(now, int(burstOf(perSecond)))
	l.wake()
}

// wake wakes the callers that are waiting for bandwidth or in Enter. The caller must hold l.mu.
func (l *Limiter) wake() {
	close(l.changed)
	l.changed = make(chan struct{})
}

// Rate returns the rate that was last set.
func (l *Limiter) Rate() int64 {
	if l == nil {
		return NoLimit
	}
	return l.rate.Load()
}

// Used returns the total number of bytes granted while a limit was in effect.
func (l *Limiter) Used() int64 { return l.used.Load() }

// Awaited returns the limiter that a caller is currently waiting for, which is l or one of its
// parents. It returns nil if no caller is waiting.
func (l *Limiter) Awaited() *Limiter { return l.awaited.Load() }

// Lowest returns the lowest rate of l and its parents.
func (l *Limiter) Lowest() int64 {
	lowest := l.Rate()
	if l == nil {
		return lowest
	}
	for _, a := range l.parents {
		if r := a.Rate(); r != NoLimit && (lowest == NoLimit || r < lowest) {
			lowest = r
		}
	}
	return lowest
}

// Limited reports whether l or one of its parents currently has a limit.
func (l *Limiter) Limited() bool { return l.Lowest() != NoLimit }

// WholeMax returns the maximum size of a burst in bytes. That is the amount that the rate allows in
// half a second (5% of a ten-second window), but at least 64 KiB. Without a limit it returns
// math.MaxInt64.
func (l *Limiter) WholeMax() int64 {
	if r := l.Lowest(); r != NoLimit {
		return max(r/2, 64<<10)
	}
	return math.MaxInt64
}

// Piece returns how many of n bytes are granted in one turn.
func (l *Limiter) Piece(n int64) int64 {
	if r := l.Lowest(); r != NoLimit {
		return min(n, pieceOf(r))
	}
	return n
}

func pieceOf(perSecond int64) int64 {
	return min(max(perSecond/piecesPerSecond, minPiece), maxPiece)
}

func burstOf(perSecond int64) int64 { return max(perSecond/piecesPerSecond, pieceOf(perSecond)) }

// Take waits until n bytes may be transferred. While it waits, it reports progress to the lease so
// that the task is not considered stalled.
func (l *Limiter) Take(ctx context.Context, lease Lease, n int64) error {
	if n <= 0 || !l.Limited() {
		return nil
	}
	alive := time.NewTicker(HeartbeatInterval)
	defer alive.Stop()
	for n > 0 && l.Limited() {
		got, err := l.takePiece(ctx, lease, n, alive)
		if err != nil {
			return err
		}
		n -= got
	}
	return nil
}

// takePiece waits until it is the caller's turn, and then takes one piece of up to n bytes from l
// and its parents. Because callers take turns, only one of l's callers waits at a parent at a time.
func (l *Limiter) takePiece(ctx context.Context, lease Lease, n int64, alive *time.Ticker) (int64, error) {
	if err := l.awaitTurn(ctx, lease, alive); err != nil {
		return 0, err
	}
	defer l.passTurn()
	defer l.awaited.Store(nil)
	got, err := l.takeOwn(ctx, lease, n, alive)
	if err != nil {
		return 0, err
	}
	for i, a := range l.parents {
		if a.Limited() {
			l.awaited.Store(a)
		}
		if err := a.Take(ctx, lease, got); err != nil {
			l.giveBack(got, l.parents[:i])
			return 0, err
		}
	}
	return got, nil
}

// takeOwn takes one piece of up to n bytes from l alone.
func (l *Limiter) takeOwn(ctx context.Context, lease Lease, n int64, alive *time.Ticker) (int64, error) {
	for {
		got, wait, changed := l.reserve(n)
		if wait == nil {
			return got, nil
		}
		l.awaited.Store(l)
		select {
		case <-wait.due:
			l.used.Add(got)
			return got, nil
		case <-changed:
			wait.cancel()
		case <-alive.C:
			wait.cancel()
			ReportProgress(lease, 1)
		case <-ctx.Done():
			wait.cancel()
			return 0, context.Cause(ctx)
		}
	}
}

// reservation is a piece that will become available later.
type reservation struct {
	due    <-chan time.Time // nil if the rate is 0
	cancel func()           // returns the piece to the bucket
}

// reserve takes a piece of up to n bytes from the refunded bytes or the token bucket. If the piece
// is not available yet, it also returns a reservation to wait on.
func (l *Limiter) reserve(n int64) (got int64, later *reservation, changed <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch r := l.rate.Load(); {
	case r == NoLimit:
		return l.Piece(n), nil, nil
	case l.spare > 0:
		got = min(l.spare, n)
		l.spare -= got
		return got, nil, nil
	case r == 0:
		return 0, &reservation{cancel: func() {}}, l.changed
	}
	got = l.Piece(n)
	now := time.Now()
	r := l.bucket.ReserveN(now, int(got))
	delay := r.DelayFrom(now)
	if delay == 0 {
		l.used.Add(got)
		return got, nil, nil
	}
	timer := time.NewTimer(delay)
	return got, &reservation{timer.C, func() { timer.Stop(); r.Cancel() }}, l.changed
}

// Refund returns n bytes that were taken but not transferred.
func (l *Limiter) Refund(n int64) { l.giveBack(n, l.parents) }

func (l *Limiter) giveBack(n int64, above []*Limiter) {
	for _, a := range above {
		a.Refund(n)
	}
	if !l.ownLimit() {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.spare += n
}

// ownLimit reports whether l itself has a limit, ignoring its parents.
func (l *Limiter) ownLimit() bool { return l.rate.Load() != NoLimit }

// awaitTurn waits in FIFO order for the exclusive right to take the next piece.
func (l *Limiter) awaitTurn(ctx context.Context, lease Lease, alive *time.Ticker) error {
	l.mu.Lock()
	if !l.busy {
		l.busy = true
		l.mu.Unlock()
		return nil
	}
	turn := make(chan struct{})
	l.queue = append(l.queue, turn)
	l.mu.Unlock()
	for {
		select {
		case <-turn:
			return nil
		case <-alive.C:
			ReportProgress(lease, 1)
		case <-ctx.Done():
			l.leaveQueue(turn)
			return context.Cause(ctx)
		}
	}
}

// leaveQueue removes a waiter from the queue. If the waiter has just been given the turn, it passes
// the turn on.
func (l *Limiter) leaveQueue(turn chan struct{}) {
	l.mu.Lock()
	i := slices.Index(l.queue, turn)
	if i >= 0 {
		l.queue = slices.Delete(l.queue, i, i+1)
	}
	l.mu.Unlock()
	if i < 0 {
		l.passTurn()
	}
}

// passTurn gives the turn to the next waiter.
func (l *Limiter) passTurn() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.queue) == 0 {
		l.busy = false
		return
	}
	close(l.queue[0])
	l.queue = l.queue[1:]
}

// Enter waits until another streamed body would be useful. That is the case while fewer than
// minBodies are in flight, and after that whenever they leave part of the rate unused. A job with a
// low limit therefore holds no more slots than it can keep busy.
func (l *Limiter) Enter(ctx context.Context, lease Lease, minBodies int) error {
	waited := time.Duration(0)
	for !l.TryEnter(minBodies) {
		l.mu.Lock()
		changed := l.changed
		l.mu.Unlock()
		timer := time.NewTimer(entryInterval)
		select {
		case <-timer.C:
		case <-changed:
		case <-ctx.Done():
			timer.Stop()
			return context.Cause(ctx)
		}
		timer.Stop()
		if waited += entryInterval; waited >= HeartbeatInterval {
			waited = 0
			ReportProgress(lease, 1)
		}
	}
	return nil
}

// TryEnter is like Enter, but does not wait.
func (l *Limiter) TryEnter(minBodies int) bool {
	if l == nil {
		return true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	switch r := l.Lowest(); {
	case r == NoLimit || r > 0 && l.bodies < minBodies:
	case r == 0 || now.Sub(l.entered) < entryInterval || !l.hasSurplus(now):
		return false
	case slices.ContainsFunc(l.parents, func(a *Limiter) bool {
		a.mu.Lock()
		defer a.mu.Unlock()
		return !a.hasSurplus(now)
	}):
		return false
	default:
		l.entered = now
	}
	l.bodies++
	return true
}

// hasSurplus reports whether the bodies in flight leave part of the rate unused. The caller must
// hold l.mu.
func (l *Limiter) hasSurplus(now time.Time) bool {
	r := l.rate.Load()
	return r == NoLimit || !l.busy && (l.spare > 0 || l.bucket.TokensAt(now) >= float64(burstOf(r))/2)
}

// Leave releases a body that Enter or TryEnter admitted.
func (l *Limiter) Leave() {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.bodies--
	l.wake()
}

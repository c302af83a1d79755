// Package concurrency adapts the number of objects and parts in flight between two endpoints. A
// limiter issues permits and measures rounds of completed work, and its tuner chooses the limit for
// the next round. Work acquires a permit before it acquires one of the node's slots, which are a
// fixed upper bound.
//
// This package is not a supported API; only api/client is.
package concurrency

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/transfer/limit"
)

const (
	// A round lasts at least minRoundTime. It also needs at least minRoundCount completions, and at
	// least twice as many as the limit.
	minRoundTime, minRoundCount = 250 * time.Millisecond, 32
	// minRejections is the number of rejected attempts that a round needs before they are taken
	// into account.
	minRejections = 3
	// RequestWork is the fixed cost of an object, expressed in bytes. It is roughly what a
	// connection transfers in one round trip.
	RequestWork = 1 << 20
)

// Limiter limits the objects of one size class in flight between two endpoints. Each job that uses
// it can always get an equal share of the permits, so a hanging job does not lock the others out.
type Limiter struct {
	load func() limit.Load

	mu sync.Mutex
	tuner
	tuned  bool // a round has ended or an attempt has been rejected
	held   int
	active []*Admission // the jobs that hold or are waiting for a permit

	// The remaining fields describe the current round.
	skip             int // completions to ignore, because they started under the previous limit
	began, changed   time.Time
	area             float64 // the number of permits in use, integrated over time, in permit-seconds
	done, rejections int
	rateLimited      int // completions while the job was waiting for a rate limit
	took             time.Duration
	work             int64
}

// NewLimiter returns a limiter that starts at initial permits and never exceeds maxLimit.
// load may be nil.
func NewLimiter(initial, maxLimit int, load func() limit.Load) *Limiter {
	return &Limiter{load: load, tuner: newTuner(initial, maxLimit)}
}

// Limit returns the current number of permits.
func (l *Limiter) Limit() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.limit
}

// StartAt sets the limit to n, but not below the initial limit or above the maximum. It does nothing
// once a round has ended or an attempt has been rejected, because those say more than any estimate.
func (l *Limiter) StartAt(n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.tuned {
		l.limit = min(max(n, l.initial), l.maxLimit)
		l.admit()
	}
}

// Admission is one job's access to a Limiter. A nil Admission admits everything.
type Admission struct {
	Limiter     *Limiter
	RateLimited *atomic.Bool // true while the job waits for a rate limit

	// The following fields are guarded by Limiter.mu.
	held           int
	maxHeld        int // 0 means no limit
	objects, parts []chan struct{}
}

// TryEnter takes a permit if one is free.
func (a *Admission) TryEnter() bool {
	if a == nil {
		return true
	}
	a.Limiter.mu.Lock()
	defer a.Limiter.mu.Unlock()
	if a.waiting() > 0 || !a.fits(1) {
		return false
	}
	a.activate()
	a.add(1)
	return true
}

// Enter waits for a permit. New objects have priority over additional parts of objects in flight.
func (a *Admission) Enter(ctx context.Context, part bool) error {
	if a == nil {
		return nil
	}
	l, queue, admitted := a.Limiter, &a.objects, make(chan struct{})
	if part {
		queue = &a.parts
	}
	l.mu.Lock()
	a.activate()
	*queue = append(*queue, admitted)
	l.admit()
	l.mu.Unlock()
	select {
	case <-admitted:
		return nil
	case <-ctx.Done():
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if i := slices.Index(*queue, admitted); i >= 0 {
		*queue = slices.Delete(*queue, i, i+1)
	} else {
		a.add(-1)
	}
	l.admit()
	return context.Cause(ctx)
}

// Reenter takes a permit even if none is free. It is for work that was already admitted once.
func (a *Admission) Reenter() {
	if a == nil {
		return
	}
	a.Limiter.mu.Lock()
	defer a.Limiter.mu.Unlock()
	a.activate()
	a.add(1)
}

// Leave releases a permit.
func (a *Admission) Leave() {
	if a == nil {
		return
	}
	a.Limiter.mu.Lock()
	defer a.Limiter.mu.Unlock()
	a.add(-1)
	a.Limiter.admit()
}

// Crowded reports whether the permit of a finished part should be released instead of reused.
func (a *Admission) Crowded() bool {
	if a == nil {
		return false
	}
	a.Limiter.mu.Lock()
	defer a.Limiter.mu.Unlock()
	return len(a.objects) > 0 || !a.fits(0)
}

// SetMax limits the job to n permits. Zero removes the limit.
func (a *Admission) SetMax(n int) {
	a.Limiter.mu.Lock()
	defer a.Limiter.mu.Unlock()
	a.maxHeld = n
	a.Limiter.admit()
}

// InFlight returns the number of permits that the job holds.
func (a *Admission) InFlight() int {
	a.Limiter.mu.Lock()
	defer a.Limiter.mu.Unlock()
	return a.held
}

// Completed records that a piece of work, measured in bytes, has just finished.
func (a *Admission) Completed(began time.Time, work int64) {
	if a == nil {
		return
	}
	l := a.Limiter
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if l.skip > 0 {
		l.skip--
		if l.skip == 0 {
			l.beginRound(now, 0)
		}
		return
	}
	l.done, l.took, l.work = l.done+1, l.took+now.Sub(began), l.work+work
	if a.RateLimited.Load() {
		l.rateLimited++
	}
	if l.done+l.rejections >= max(2*l.limit, minRoundCount) && now.Sub(l.began) >= minRoundTime && l.took > 0 {
		l.endRound(now)
	}
}

// Rejected records an attempt that was throttled, reset or timed out. Too many rejections end an
// upward probe immediately, before objects run out of attempts.
func (a *Admission) Rejected() {
	if a == nil {
		return
	}
	l := a.Limiter
	l.mu.Lock()
	defer l.mu.Unlock()
	l.tuned = true
	l.rejections++
	if l.probe == probeUp && l.rejections >= minRejections && l.overloaded(float64(l.rejections)/float64(l.done+l.limit)) {
		now := time.Now()
		l.undo(now)
		l.beginRound(now, l.held)
	}
}

func (a *Admission) waiting() int { return len(a.objects) + len(a.parts) }

// fits reports whether the job may hold more permits. Once the limit is at its maximum, only the
// node's slots restrict concurrency.
func (a *Admission) fits(more int) bool {
	l := a.Limiter
	if a.maxHeld > 0 && a.held+more > a.maxHeld {
		return false
	}
	return l.limit == l.maxLimit || l.held+more <= l.limit || a.held+more <= max(l.limit/max(len(l.active), 1), 1)
}

func (a *Admission) activate() {
	if a.held+a.waiting() == 0 {
		a.Limiter.active = append(a.Limiter.active, a)
	}
}

func (a *Admission) add(n int) {
	a.Limiter.integrate(time.Now())
	a.held += n
	a.Limiter.held += n
}

// admit grants all permits that fit, and forgets idle jobs.
func (l *Limiter) admit() {
	l.active = slices.DeleteFunc(l.active, func(a *Admission) bool { return a.held+a.waiting() == 0 })
	for _, a := range l.active {
		for a.waiting() > 0 && a.fits(1) {
			queue := &a.objects
			if len(*queue) == 0 {
				queue = &a.parts
			}
			close((*queue)[0])
			*queue = slices.Delete(*queue, 0, 1)
			a.add(1)
		}
	}
}

// integrate updates area. Time with nothing in flight does not count toward a round.
func (l *Limiter) integrate(now time.Time) {
	if l.held == 0 {
		l.began = now.Add(l.began.Sub(l.changed))
	}
	l.area += float64(l.held) * now.Sub(l.changed).Seconds()
	l.changed = now
}

func (l *Limiter) endRound(now time.Time) {
	l.integrate(now)
	r := round{
		limit: l.limit, inFlight: l.area / max(now.Sub(l.began), minRoundTime).Seconds(),
		latency: l.took.Seconds() / float64(l.work), rateLimited: 2*l.rateLimited > l.done,
	}
	if l.load != nil {
		r.load = l.load()
	}
	if l.rejections >= minRejections {
		r.rejected = float64(l.rejections) / float64(l.done+l.rejections)
		// Only the objects that were not rejected have completed, so also count the time of those
		// still retrying.
		r.latency = max(r.latency, l.area/float64(l.work))
	}
	l.tuned = true
	l.next(r, now)
	skip := 0
	if l.limit != r.limit {
		skip = max(l.held, l.limit)
	}
	l.beginRound(now, skip)
	l.admit()
}

func (l *Limiter) beginRound(now time.Time, skip int) {
	l.skip, l.began, l.changed = skip, now, now
	l.area, l.done, l.rejections, l.rateLimited, l.took, l.work = 0, 0, 0, 0, 0, 0
}

package request

import (
	"context"
	"sync/atomic"

	"github.com/bucketbrigade/brigade/transfer/limit"
)

// limiterOf returns the bandwidth limiter of a lease. The result may be nil, which imposes no
// limit.
func limiterOf(lease limit.Lease) *limit.Limiter {
	if l, ok := lease.(limit.LimitedLease); ok {
		return l.Limiter()
	}
	return nil
}

func (t *task) route() limit.Route {
	return limit.Route{Source: t.job.Source.Endpoint, Destination: t.job.Destination.Endpoint}
}

// MaxBurst returns how many bytes may be sent from memory in one burst under the job's bandwidth
// limit.
func (c Client) MaxBurst() int64 { return limiterOf(c.task.lease).WholeMax() }

// Pay waits until the job's bandwidth limit allows n bytes to be transferred.
func (c Client) Pay(ctx context.Context, n int64) error {
	l := limiterOf(c.task.lease)
	if !l.Limited() || c.reservation.spend(n) {
		return nil
	}
	return l.Take(ctx, c.task.lease, n)
}

// Refund returns n bytes that were paid for, but that the source refused to send. Otherwise the retries
// in a broken bucket would use up the limit that it shares with the job's other buckets.
func (c Client) Refund(n int64) {
	if l := limiterOf(c.task.lease); l.Limited() {
		l.Refund(n)
	}
}

// PayPiece calls Pay for the next piece of a stream that has up to n bytes ready, and returns the
// size of that piece.
func (c Client) PayPiece(ctx context.Context, n int64) (int64, error) {
	n = limiterOf(c.task.lease).Piece(n)
	return n, c.Pay(ctx, n)
}

// PayBurst is like Pay, for bytes that are sent in one burst. The caller must call end when the
// transfer is over.
func (c Client) PayBurst(ctx context.Context, n int64) (end func(), err error) {
	if c.reservation.spend(n) {
		return func() {}, nil
	}
	end, err = limiterOf(c.task.lease).TakeWhole(ctx, c.task.lease, c.task.route(), n)
	if err != nil {
		return nil, Canceled(err)
	}
	return end, nil
}

// PayOnRetry wraps an operation whose first transfer of size bytes has already been charged to the
// bandwidth limit, so that each further attempt is charged again. An attempt that failed with a
// staleError transferred nothing, so the next one is free.
func (c Client) PayOnRetry(ctx context.Context, size int, operation func() error) func() error {
	paid := true
	return func() error {
		if !paid {
			if err := c.Pay(ctx, int64(size)); err != nil {
				return err
			}
		}
		err := operation()
		paid = IsStale(err)
		return err
	}
}

// Reservation is bandwidth that an object acquires before it takes a slot. Waiting for bandwidth
// while holding a slot would keep that slot from jobs without a limit. A nil Reservation does
// nothing.
type Reservation struct {
	task     *task
	limiter  *limit.Limiter
	paid     atomic.Int64 // bytes that may be transferred without waiting
	entered  bool         // the object counts as one of the limiter's streamed bodies
	endBurst func()       // nil unless the whole object was reserved
}

// NewReservation returns an empty reservation, or nil if the job's bandwidth is unlimited.
func (c Client) NewReservation() *Reservation {
	if l := limiterOf(c.task.lease); l.Limited() {
		return &Reservation{task: c.task, limiter: l}
	}
	return nil
}

// WithReservation returns a client that uses up r, which may be nil, before it waits for bandwidth.
func (c Client) WithReservation(r *Reservation) Client {
	c.reservation = r
	return c
}

// Fill reserves bandwidth for the whole object if it may be buffered and fits in one burst. Any
// other object is streamed and charged piece by piece, so Fill only waits until there is room for
// one more stream.
func (r *Reservation) Fill(ctx context.Context, size int64, mayBuffer bool) (err error) {
	if r == nil {
		return nil
	}
	if !mayBuffer || size > r.limiter.WholeMax() {
		err = r.limiter.Enter(ctx, r.task.lease, r.task.MinBodies)
		r.entered = r.entered || err == nil
		return err
	}
	end, err := r.limiter.TakeWhole(ctx, r.task.lease, r.task.route(), size)
	if err != nil {
		return err
	}
	r.endBurst = end
	r.paid.Add(size)
	return nil
}

// Release refunds the unused bandwidth and ends the reservation.
func (r *Reservation) Release() {
	if r == nil {
		return
	}
	if rest := r.paid.Swap(0); rest > 0 {
		r.limiter.Refund(rest)
	}
	if r.endBurst != nil {
		r.endBurst()
		r.endBurst = nil
	}
	if r.entered {
		r.entered = false
		r.limiter.Leave()
	}
}

// spend takes n reserved bytes and reports whether that many were available. If not, it takes none.
func (r *Reservation) spend(n int64) bool {
	if r == nil {
		return false
	}
	if r.paid.Add(-n) >= 0 {
		return true
	}
	r.paid.Add(n)
	return false
}

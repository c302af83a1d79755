package transfer

import (
	"context"
	"errors"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// reservationFor returns a bandwidth reservation for an item whose content passes through this
// node, or nil if it needs none.
func (p *pipeline) reservationFor(it *item) *request.Reservation {
	if it.src == nil || it.src.Kind != store.KindObject || p.traits.NoContent {
		return nil
	}
	// A copy of unknown size reserves bandwidth once its size has been looked up. A verification
	// would reserve before the lookup and delay other lookups, so it gets no reservation.
	unsized := p.traits.Scattered || it.listEntry != nil && it.listEntry.size < 0 && !p.traits.ReadOnly
	if it.src.Size == 0 && !unsized {
		return nil
	}
	return p.requests.NewReservation()
}

// reserve fills an item's reservation before the item takes a slot. If the comparison is still
// undecided, the reservation is filled after the decision instead.
func (p *pipeline) reserve(ctx context.Context, it *item) error {
	switch {
	case it.reservation == nil:
		return nil
	case p.traits.ReadOnly:
		return it.reservation.Fill(ctx, it.src.Size, false)
	case it.verdict == compare.Undecided, it.verdict == compare.Equal:
		return nil
	}
	return p.fillReservation(ctx, it)
}

// fillReservation reserves bandwidth for an item that will be copied.
func (e *taskEnv) fillReservation(ctx context.Context, it *item) error {
	return it.reservation.Fill(ctx, it.src.Size, it.src.Size <= e.engine.Tuning.BufferedMax)
}

// reserveInSlot reserves bandwidth for an item that already holds a slot. It releases the slot
// while it waits. After an error, the item may no longer hold a slot; see item.slotless.
func (w *keyWorker) reserveInSlot(ctx context.Context, it *item) error {
	// Admit the item first. Later items in the quota queue hold slots, and could keep this one from
	// getting a slot back.
	if err := w.admit(ctx, it); err != nil {
		return err
	}
	if it.reservation == nil || it.kept != nil {
		return nil
	}
	it.object.Pin()
	w.engine.Slots.Release(w.job.ID)
	at := it.admission
	// Release the permit, because a stream that the rate limiter has admitted may need it.
	at.Leave()
	it.slotless, it.admission = true, nil
	// Thousands of items may be waiting here, and a stopping task must not copy them all.
	if err := limit.UntilStopping(ctx, w.lease, func(ctx context.Context) error { return w.fillReservation(ctx, it) }); err != nil {
		return err
	}
	at.Reenter()
	it.admission = at
	if err := w.engine.Slots.AcquireFor(ctx, w.lease, w.job.ID); err != nil {
		return err
	}
	it.slotless = false
	it.object.Unpin()
	return nil
}

// admit counts an item that is about to be copied against the job's quota, unless the job keeps
// the destination object.
func (w *keyWorker) admit(ctx context.Context, it *item) error {
	if !it.turn.Pending() {
		return nil
	}
	if it.kept = w.keptResult(ctx, it); it.kept != nil {
		it.turn.Pass()
		return nil
	}
	it.seat.Disconnect() // An earlier key may need the connection before its turn ends.
	return it.turn.Admit(ctx, it.size())
}

// keptResult returns the result for an item whose destination object is kept, or nil otherwise.
// It ignores errors, because the copy repeats the check.
func (w *keyWorker) keptResult(ctx context.Context, it *item) *Result {
	if !w.policy.mayKeep || it.dst == nil || w.policy.protected {
		return nil
	}
	now, err := w.statDestination(ctx, it.key())
	if now != nil {
		err = w.checkKept(ctx, it.src, now, it.failedClass)
	}
	switch {
	case keptError(err) != nil:
		return &Result{Outcome: record.Filtered, Err: keptError(err), Source: *it.src, Destination: *now}
	case errors.Is(err, errNewerEqual):
		return &Result{Outcome: record.Skipped, Source: *it.src, Destination: *now}
	}
	return nil
}

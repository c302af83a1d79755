package transfer

import (
	"context"
	"time"

	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// The comparison after a switch runs while applications use the destination, and objects may differ. The
// job's records show which side has changed. If they have a copy of the source's present version, the source
// holds nothing that the destination has missed, and the difference is an application's. Otherwise the rules
// of protect.go copy the object, or report a conflict. Nothing in this file permits a write.

// SwitchedProtection is the Protection of a pass that follows a confirmed switch. If its records cannot be
// read, each method returns the zero value.
type SwitchedProtection interface {
	// ArrivalOf searches for the copy of one version of a source object. dst is the object that the
	// destination has now, and may be nil.
	ArrivalOf(ctx context.Context, src, dst *store.Object) Arrival
	// FateOf returns what the job last knew about a key at the destination.
	FateOf(ctx context.Context, key string) Fate
}

// Arrival is what a job's records show about one version of a source object.
type Arrival struct {
	Arrived bool      // the destination has had a copy
	Intact  bool      // the copy is a history, and still has the same entries
	Stored  time.Time // when the copy was stored, by the destination's clock; zero if unknown
}

// Fate is the last recorded state of a key at the destination.
type Fate uint8

// The fates.
const (
	FateKept    Fate = iota // the job left an object there, or may have
	FateDeleted             // the job deleted the object
	FateUnseen              // the job never saw an object with that key
)

// hasArrived reports whether the pass follows a switch, and the destination has had a copy of src.
func (job *Job) hasArrived(ctx context.Context, src *store.Object) bool {
	p, ok := job.Protection.(SwitchedProtection)
	return ok && p.ArrivalOf(ctx, src, nil).Arrived
}

func (job *Job) followsSwitch() bool {
	_, ok := job.Protection.(SwitchedProtection)
	return ok
}

// isApplicationsKey reports whether applications have created a destination-only key since the switch.
func (e *taskEnv) isApplicationsKey(ctx context.Context, dst *store.Object) bool {
	p, ok := e.job.Protection.(SwitchedProtection)
	if !ok || !e.followsCutover(dst) {
		return false
	}
	// Below a delete marker, a key that the job has deleted still has versions from the source.
	fate := p.FateOf(ctx, dst.Key)
	return fate == FateUnseen || fate == FateDeleted && !dst.Deleted
}

// switchedHandler gives record.ReasonSuperseded to the keys that only applications have changed.
type switchedHandler struct {
	handler.Handler
	records SwitchedProtection
}

// Handle implements handler.Handler.
func (h switchedHandler) Handle(ctx context.Context, k handler.Key) (*keyResult, error) {
	done, err := h.Handler.Handle(ctx, k)
	it, w := itemOf(k)
	if err != nil || it.src == nil || !w.mayBeSuperseded(done) {
		return done, err
	}
	r := &done.Record // It names the version that was compared, which may be newer than the listed one.
	src := &store.Object{Key: it.key(), Size: r.Size, ETag: r.Version, ModTime: r.ModTime}
	if !w.job.hasArrived(ctx, src) {
		return done, nil
	}
	now, err := w.statDestination(ctx, src.Key)
	if request.IsAborted(err) {
		return nil, err
	}
	if err == nil && w.arrivedCopyOf(now, h.records.ArrivalOf(ctx, src, now)).isSuperseded() {
		done = w.settle(it.src, record.Filtered, record.ReasonSuperseded)
	}
	return done, nil
}

// mayBeSuperseded reports whether an application's change could have caused a result.
func (w *keyWorker) mayBeSuperseded(done *keyResult) bool {
	switch r := &done.Record; r.Outcome {
	case record.Failed, record.Changed: // The copy may have changed while it was compared.
		return done.Counts.BytesMoved == 0
	case record.Skipped: // The same content may have been written again.
		return !r.StoredAt.IsZero() && w.job.writtenSinceCutover(&store.Object{Written: r.StoredAt})
	}
	return done.Record.IsConflict()
}

// arrivedCopy describes the key of a copy that is known to have arrived.
type arrivedCopy struct {
	gone    bool // the destination has no object
	intact  bool // see Arrival.Intact
	history bool // the object is a history of versions
	recent  bool // the object was written since the cutover
	added   bool // it was written after the recorded copy
	own     bool // it looks like one of the job's copies
}

func (w *keyWorker) arrivedCopyOf(now *store.Object, a Arrival) arrivedCopy {
	if now == nil {
		return arrivedCopy{gone: true}
	}
	return arrivedCopy{
		intact: a.Intact, history: w.job.Histories != nil, recent: w.followsCutover(now),
		added: storedAt(now).After(a.Stored) && !record.SameTime(storedAt(now), a.Stored),
		own:   w.job.authorOf(now) >= AuthorEqual,
	}
}

// isSuperseded reports whether an application has replaced or deleted the copy.
func (s arrivedCopy) isSuperseded() bool {
	switch {
	case s.gone:
		return true
	case s.intact: // Locks differ, which have no time, or the source's tags have changed.
		return false
	case s.history: // The deletion of a version leaves no time either.
		return s.recent || !s.added
	}
	return s.recent && !s.own
}

package limit

import (
	"context"
	"errors"
	"time"
)

// Lease reports whether a task still belongs to this node.
type Lease interface {
	// Check returns an error that wraps ErrFenced once the lease has expired. It must be cheap,
	// because every read of a body calls it.
	Check() error
	// Stopping returns a channel that is closed when the task should finish its work in flight,
	// advance, and return ErrStopped.
	Stopping() <-chan struct{}
}

// MovedLease is a Lease that is notified of all progress, such as bytes transferred and pages
// listed.
type MovedLease interface {
	Lease
	// Moved reports n units of progress, where n > 0. It must be cheap.
	Moved(n int64)
}

// LimitedLease is the Lease of a task whose job may have a bandwidth limit.
type LimitedLease interface {
	Lease
	// Limiter returns the job's bandwidth limiter on this node, or nil if it has none.
	Limiter() *Limiter
}

// A task ends with ErrFenced if its lease is lost, and with ErrStopped if it is asked to stop.
var (
	ErrFenced  = errors.New("the task's lease was lost")
	ErrStopped = errors.New("stopped on request")
)

// HeartbeatInterval is how often a task that is waiting reports progress to its lease.
const HeartbeatInterval = 30 * time.Second

// IsStopping reports whether the task of a lease has been asked to stop.
func IsStopping(lease Lease) bool {
	select {
	case <-lease.Stopping():
		return true
	default:
		return false
	}
}

// ReportProgress reports n units of progress to the lease, if it is a MovedLease and n is positive.
func ReportProgress(lease Lease, n int) {
	if m, ok := lease.(MovedLease); ok && n > 0 {
		m.Moved(int64(n))
	}
}

// UntilStopping calls wait with a context that is canceled, with cause ErrStopped, when the task is
// asked to stop.
func UntilStopping(ctx context.Context, lease Lease, wait func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		select {
		case <-lease.Stopping():
			cancel(ErrStopped)
		case <-ctx.Done():
		}
	}()
	return wait(ctx)
}

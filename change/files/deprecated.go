package files

import (
	"context"
	"time"

	"github.com/bucketbrigade/brigade/change"
)

// MonitorDestination reports a gap whenever the directory at path is removed or replaced, until stop
// is called.
//
// Deprecated: Use HoldDestination. This function misses a directory that exists only briefly.
func MonitorDestination(ctx context.Context, path string, sink change.Sink) (_ change.Sink, stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	started, stopped := make(chan struct{}, 1), make(chan struct{})
	signal := func() {
		select {
		case started <- struct{}{}:
		default:
		}
	}
	go func() {
		defer close(stopped)
		for ctx.Err() == nil {
			_ = HoldDestination(ctx, path, sink, func(ctx context.Context, _ change.Sink) error {
				signal()
				<-ctx.Done()
				return nil
			})
			signal()
			time.Sleep(100 * time.Millisecond)
		}
	}()
	<-started
	return sink, func() { cancel(); <-stopped }
}

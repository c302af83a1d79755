// Package process deals with the operating system process: its signals, its default directories
// and its protection against core dumps.
package process

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"

	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

var errInterrupted = errors.New("interrupted; run the same command again to resume")

// Stopper converts signals into context cancellations. The first signal cancels Soft, and the
// second cancels Hard.
type Stopper struct {
	Soft, Hard context.Context
	Reloads    chan struct{} // capacity 1; if nil, a reload signal is treated as a stop signal
	cancel     context.CancelFunc
	watcher    sync.WaitGroup
}

// WatchSignals returns a Stopper that watches signals until Close is called.
func WatchSignals(ctx context.Context, signals <-chan os.Signal) *Stopper {
	return WatchReloads(ctx, signals, nil)
}

// WatchReloads is like WatchSignals, but sends reload signals to the reloads channel if it is not
// nil.
func WatchReloads(ctx context.Context, signals <-chan os.Signal, reloads chan struct{}) *Stopper {
	hard, cancelHard := context.WithCancel(ctx)
	soft, cancelSoft := context.WithCancel(hard)
	s := &Stopper{Soft: soft, Hard: hard, Reloads: reloads, cancel: cancelHard}
	s.watcher.Go(func() {
		for _, stop := range []context.CancelFunc{cancelSoft, cancelHard} {
			if !s.awaitStop(signals) {
				return
			}
			stop()
		}
	})
	return s
}

// awaitStop waits for a stop signal, forwarding any reload signals. It returns false if the Stopper
// is closed first.
func (s *Stopper) awaitStop(signals <-chan os.Signal) bool {
	for {
		select {
		case signal := <-signals:
			if s.Reloads == nil || !isReload(signal) {
				return true
			}
			select {
			case s.Reloads <- struct{}{}:
			default: // A reload is already pending.
			}
		case <-s.Hard.Done():
			return false
		}
	}
}

// Close stops watching for signals and cancels both contexts.
func (s *Stopper) Close() {
	s.cancel()
	s.watcher.Wait()
}

// WrapError replaces a fatal error with an interruption error if a stop signal has been received.
// It returns other errors unchanged.
func (s *Stopper) WrapError(err error) error {
	var exit *exitcode.Error
	if err == nil || s.Soft.Err() == nil || errors.As(err, &exit) && exit.Code != exitcode.Fatal {
		return err
	}
	return &exitcode.Error{Code: exitcode.Interrupted, Err: errInterrupted}
}

// InterruptedError returns the error for a job run that was stopped by a signal.
func InterruptedError(id string) error {
	return &exitcode.Error{Code: exitcode.Interrupted, Err: fmt.Errorf("%s: %w", id, errInterrupted)}
}

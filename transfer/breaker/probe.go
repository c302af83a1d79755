package breaker

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

const (
	// MinProbeInterval is the shortest pause between two probes.
	MinProbeInterval = time.Second
	// MaxProbeInterval is the longest pause between two probes, unless many buckets of one server
	// are down.
	MaxProbeInterval = 5 * time.Second
	// The probe timeout doubles each time it expires.
	minProbeTimeout, maxProbeTimeout = 5 * time.Second, time.Minute
)

// proberState is the state of the goroutine that probes an endpoint. It is guarded by Breaker.mu.
type proberState struct {
	done chan struct{} // closed when the goroutine exits; nil if none is running
	stop context.CancelFunc
	last time.Time // the end of the latest probe
	// the delay between probes, which keeps growing across prober restarts until the endpoint
	// responds
	interval time.Duration
	// excused is true if a probe that timed out during an active transfer has already been ignored
	// since the latest response.
	excused bool
}

// Probing reports whether a probe has been sent and its result has yet to be recorded.
func (b *Breaker) Probing() bool { return b.probing.Load() }

// startProber starts the prober unless it is already running. The caller must hold b.mu.
func (b *Breaker) startProber() {
	if b.prober.done != nil || len(b.users) == 0 {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	b.prober.stop, b.prober.done = cancel, make(chan struct{})
	go b.runProber(ctx)
}

// runProber probes the endpoint until it responds.
func (b *Breaker) runProber(ctx context.Context) {
	if !b.forCredentials {
		b.server.countProber(1)
		defer b.server.countProber(-1)
	}
	for timeout := minProbeTimeout; ; {
		shared, recovered := b.server.probeInterval()
		b.mu.Lock()
		next := b.prober.last.Add(b.prober.interval)
		if b.isOpen() && !b.forCredentials {
			next = b.prober.last.Add(max(b.prober.interval, shared))
		}
		b.mu.Unlock()
		// Expired timers can crash the race detector in tests (https://go.dev/issue/78156).
		if wait := time.Until(next); wait > 0 {
			select {
			case <-time.After(wait):
			case <-recovered:
			case <-ctx.Done():
			}
		}
		began := time.Now()
		err := store.CatchPanic(func() error { return b.probe(ctx, timeout) })
		if b.recordProbe(ctx, began, err) {
			return
		}
		if time.Since(began) >= timeout {
			timeout = min(2*timeout, maxProbeTimeout)
		}
	}
}

// probe sends one request that does not involve any object, using the store of an arbitrary user.
func (b *Breaker) probe(ctx context.Context, timeout time.Duration) error {
	b.mu.Lock()
	var s store.Source
	for _, u := range b.users {
		s = u.Store
		break
	}
	b.mu.Unlock()
	if s == nil || ctx.Err() != nil {
		return context.Canceled
	}
	defer func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.prober.last = time.Now()
		b.prober.interval = min(max(b.prober.interval*3/2, MinProbeInterval), MaxProbeInterval)
	}()
	ctx, cancel := context.WithTimeout(store.WithHooks(ctx, &store.Hooks{InFlight: &b.probes}), timeout)
	defer cancel()
	b.probing.Store(true)
	_, err := s.Check(ctx)
	if err != nil && !store.IsRenewalPending(err) && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return &store.Error{Op: "check", Class: store.Transient, Err: probeTimeoutError{timeout}}
	}
	return err
}

// recordProbe opens or closes the breaker according to a probe, and reports whether to stop probing.
func (b *Breaker) recordProbe(ctx context.Context, began time.Time, err error) (last bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	// Work that waits for the probe must see its result. Otherwise it would start requests just before
	// the breaker opens, and their buffers would be held until the next probe has timed out.
	defer b.probing.Store(false)
	moving, timedOut, stopped := b.lastProgress().After(began), isProbeTimeout(err), ctx.Err() != nil
	switch {
	case stopped:
	case b.forCredentials:
		if !b.recordRenewalProbe(err) {
			return false
		}
	case !IsUnavailable(err), store.IsRenewalPending(err): // one job's credentials must not stop the others
		b.slowest = max(b.slowest, time.Since(began))
		b.recordResponse()
		b.responseLimit = min(max(2*b.responseLimit, responseTimeout), maxResponseTimeout)
	case !b.isOpen() && b.lastResponse.After(began): // other calls got a response in the meantime
	case !b.isOpen() && moving && timedOut && !b.prober.excused:
		// The transfers in progress may have left no bandwidth for the probe, so ignore one
		// timeout.
		b.prober.excused = true
		return false
	default: // a running transfer does not show that new calls are served
		if !b.isOpen() {
			b.partial = moving
		}
		rejecting := !b.firstFailure.IsZero() && time.Since(b.firstFailure) >= rejectionGrace
		if rejecting || IsUnreachable(err) && (!moving || timedOut) {
			b.open(err)
		}
		// Cancel the hanging requests, or each would keep its buffer until its own timeout.
		if b.stalled() {
			for _, u := range b.users {
				u.InFlight.Cut(b.probes.Last())
			}
		}
		return false
	}
	close(b.prober.done)
	b.prober.done = nil
	b.prober.stop()
	b.broadcast()
	if stopped && b.isOpen() {
		// Restart the prober with the store of a job that still uses the breaker.
		b.startProber()
	}
	return true
}

// probeTimeoutError is the net.Error of a probe that got no response.
type probeTimeoutError struct{ after time.Duration }

func (e probeTimeoutError) Error() string { return fmt.Sprintf("no response within %v", e.after) }
func (probeTimeoutError) Timeout() bool   { return true }
func (probeTimeoutError) Temporary() bool { return true }

func isProbeTimeout(err error) bool {
	_, ok := errors.AsType[probeTimeoutError](err)
	return ok
}

// Package tick provides sleeps and tickers that end with a context.
package tick

import (
	"context"
	"iter"
	"time"
)

// Sleep waits for d. It returns false if ctx ends first.
func Sleep(ctx context.Context, d time.Duration) bool {
	// Expired timers can crash the race detector in tests (https://go.dev/issue/78156).
	if d <= 0 {
		return ctx.Err() == nil
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}

// Every yields the time once per interval until ctx ends. The first value comes after one interval.
// Like a time.Ticker, it drops ticks while the loop body is slow.
func Every(ctx context.Context, interval time.Duration) iter.Seq[time.Time] {
	return ticks(ctx, interval, false)
}

// NowAndEvery is like Every, but yields once at the start, even if ctx has already ended.
func NowAndEvery(ctx context.Context, interval time.Duration) iter.Seq[time.Time] {
	return ticks(ctx, interval, true)
}

func ticks(ctx context.Context, interval time.Duration, atStart bool) iter.Seq[time.Time] {
	return func(yield func(time.Time) bool) {
		ticker := time.NewTicker(interval)
		defer ticker.Stop()
		if atStart && !yield(time.Now()) {
			return
		}
		for {
			select {
			case now := <-ticker.C:
				if !yield(now) {
					return
				}
			case <-ctx.Done():
				return
			}
		}
	}
}

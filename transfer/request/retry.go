package request

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/cenkalti/backoff/v5"

	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/transfer/breaker"
	"github.com/bucketbrigade/brigade/transfer/internal/blame"
	"github.com/bucketbrigade/brigade/transfer/store"
)

const (
	// MaxAttempts is the maximum number of attempts for an operation, not counting those that fail
	// because of an outage or while a store is throttling.
	MaxAttempts = 5

	minBackoff, maxBackoff = 200 * time.Millisecond, 20 * time.Second
	retryTimeout           = 5 * time.Minute // the time limit for all attempts together

	// RetryAbort repeats Retry up to abortRounds times, but starts no round after abortTimeout.
	abortRounds  = 10
	abortPause   = time.Second
	abortTimeout = 30 * time.Second
)

// Retry runs an operation until it succeeds, fails permanently or runs out of attempts. Transient,
// throttled, mismatch and network errors are retried after an exponential backoff, or after the
// delay that the store requested. During an outage, or while the scope of its key is blamed, the
// operation waits instead, and while it is throttled it gets more attempts. Once ctx is done or the
// lease is lost, Retry returns an error of class Canceled.
func (c Client) Retry(ctx context.Context, operation func() error) error {
	pauses := backoff.ExponentialBackOff{InitialInterval: minBackoff, Multiplier: 2, MaxInterval: maxBackoff}
	pauses.Reset()
	began, outages := c.task.Now(), c.outages
	if outages == nil {
		outages = new(outageLog)
	}
	var throttled throttleWait
	var report retryReport
	defer report.end()
	unexplained := 0 // failures that count as rejections only if a later attempt succeeds
	for attempt := 1; ; attempt++ {
		if err := c.CheckLease(ctx); err != nil {
			return err
		}
		waited, err := c.awaitEndpoints(ctx, outages)
		if err != nil {
			return err
		}
		if waited { // earlier failures were part of the outage
			attempt, began, unexplained = 1, c.task.Now(), 0
			pauses.Reset()
		}

		tried := time.Now()
		err = retryIfStale(ctx, operation)
		if err == nil {
			outages.Succeeded()
			throttled.succeeded(c)
			c.object.passed(tried)
			for range unexplained {
				c.admission.Rejected()
			}
			return nil
		}
		if stop := c.CheckLease(ctx); stop != nil {
			return Canceled(errors.Join(stop, err))
		}
		failure := store.Attempt{Err: err, Number: attempt}
		if !retryable(err) && !c.lostNetwork(err) {
			c.object.passed(tried)
			c.logAttempt(failure)
			return err
		}
		outages.Failed(tried, err)
		verdict, hung := c.object.failed(tried, err)
		if hung {
			attempt++ // Five timeouts would take longer than the leader waits for the task.
		}

		pause := c.jittered(pauses.NextBackOff(), err)
		if verdict == blame.Wait && (c.throttleTimeout < 0 || pause > maxBackoff) {
			verdict = blame.Retry
		}
		throttled.failed(c, err, pause)
		last := attempt >= MaxAttempts || c.task.Now().Add(pause).Sub(began) > retryTimeout || throttled.timedOut(c)
		last = verdict == blame.GiveUp || last && verdict == blame.Retry
		excused, stop := c.outageSince(ctx, tried, last && verdict == blame.Retry)
		if excused && outages.Update(c.task.breakers, MaxAttempts) {
			c.logAttempt(failure)
			return err // the operation itself seems to cause the outages
		}
		switch {
		case excused, !IsUnavailable(err), c.object.failedAtHost():
		case !suggestsOverload(err):
			unexplained++
		case !c.object.isAside() && (verdict == blame.Retry || c.object.state().Early):
			c.admission.Rejected()
		}
		if stop == nil {
			stop = throttled.stopped(c)
		}
		switch {
		case stop != nil:
			c.logAttempt(failure)
			return Canceled(errors.Join(stop, err))
		case excused:
			pause, attempt, began, outages.waited, unexplained = 0, 0, c.task.Now(), true, 0
			pauses.Reset()
			throttled.paused, throttled.pause = 0, 0
			c.object.excuse()
		case verdict == blame.Wait:
			attempt, began, unexplained = 0, c.task.Now(), 0
			outages.scopePause, pauses.MaxInterval = pause, maxThrottledBackoff
		case last && throttled.extend(c, err):
			attempt, began, pauses.MaxInterval = 0, c.task.Now(), maxThrottledBackoff
		case last:
			c.object.gaveUp()
			c.logAttempt(failure)
			return throttled.explain(err)
		}
		failure.Retry, failure.Delay = true, pause
		c.logAttempt(failure)
		c.countRetry(err)
		report.failed(ctx, err)
		if stop := c.backOff(ctx, outages, pause); stop != nil {
			return stop
		}
	}
}

// backOff pauses an operation after a failed attempt. It returns an error if the operation must
// end.
func (c Client) backOff(ctx context.Context, log *outageLog, pause time.Duration) error {
	switch {
	case pause == 0:
		return nil
	case log.scopePause > 0 && c.holdsMemory:
		return Canceled(errRelease)
	case log.scopePause > 0:
		return c.awaitScope(ctx, log)
	}
	c.object.backOff(log.Err)
	if stop := c.task.Sleep(ctx, pause); stop != nil {
		return Canceled(errors.Join(stop, log.Err))
	}
	return nil
}

// RetryRead is Retry, for an operation that writes nothing.
func (c Client) RetryRead(ctx context.Context, operation func() error) error {
	return c.Retry(ctx, operation)
}

// RetryAbort is like Retry with more attempts, for aborting an upload. An abort is likely to hit
// the same problem that just made its object fail, and it is never retried after the task has
// ended.
func (c Client) RetryAbort(ctx context.Context, operation func() error) error {
	began := c.task.Now()
	for round := 1; ; round++ {
		err := c.WithThrottleTimeout(-1).Retry(ctx, operation)
		if err == nil || !retryable(err) || round == abortRounds {
			return err
		}
		pause := c.jittered(abortPause, err)
		if pause > abortTimeout-c.task.Now().Sub(began) {
			return err
		}
		if stop := c.task.Sleep(ctx, pause); stop != nil {
			return Canceled(errors.Join(stop, err))
		}
	}
}

// RetryListing is like RetryRead, for a page of a listing, which may take thousands of requests.
// The operation gets a new set of attempts as long as the value of progress keeps growing.
func (c Client) RetryListing(ctx context.Context, progress func() int64, operation func() error) error {
	for {
		before := progress()
		err := c.RetryRead(ctx, operation)
		if err == nil || !retryable(err) || progress() <= before {
			return err
		}
		c.task.Meter.Retries.Add(1)
		if stop := c.task.Sleep(ctx, c.jittered(minBackoff, err)); stop != nil {
			return Canceled(errors.Join(stop, err))
		}
	}
}

// logAttempt logs a failed attempt at debug level. It omits cancellations and expected responses.
func (c Client) logAttempt(a store.Attempt) {
	if !store.Debugging(c.task.Log) || IsAborted(a.Err) {
		return
	}
	if isAnswer(a.Err) {
		return
	}
	if c.task.job.ID == "" {
		a.Log(c.task.Log)
		return
	}
	a.Log(c.task.Log, slog.String("job", c.task.job.ID))
}

// isAnswer reports whether err is a result that its caller has asked for, rather than a failure.
func isAnswer(err error) bool {
	e, ok := errors.AsType[*store.Error](err)
	switch {
	case !ok:
		return false
	case errors.Is(err, errors.ErrUnsupported): // The server lacks a feature.
		return true
	case e.Class == store.Precondition: // A probe has shown that the server checks conditions.
		return store.IsTemporary(e.Key)
	}
	return e.Class == store.NotFound && e.Op == string(OpStat)
}

func retryable(err error) bool {
	return store.Retryable(err) && !IsAborted(err) && !blame.IsUntried(err)
}

// lostNetwork reports whether err is a network error for a server that was reachable before. In
// that case even a failed name lookup is worth retrying.
func (c Client) lostNetwork(err error) bool {
	return len(c.task.breakers) > 0 && !IsAborted(err) && breaker.IsUnreachable(err)
}

// jittered scales a pause by 0.5 to 1.5, so that nodes that failed together do not retry together.
// The Retry-After of err is a lower bound.
func (c Client) jittered(d time.Duration, err error) time.Duration {
	d = time.Duration(float64(d) * (0.5 + c.task.Jitter()))
	if e, ok := errors.AsType[*store.Error](err); ok {
		d = max(d, e.RetryAfter)
	}
	return d
}

// Pause waits for d, using Config.Sleep.
func (c Client) Pause(ctx context.Context, d time.Duration) error { return c.task.Sleep(ctx, d) }

// Sleep waits for d or until ctx is done. It is the usual value of Config.Sleep.
func Sleep(ctx context.Context, d time.Duration) error {
	if !tick.Sleep(ctx, d) {
		return fmt.Errorf("wait before retry: %w", context.Cause(ctx))
	}
	return nil
}

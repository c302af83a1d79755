package request

import (
	"cmp"
	"errors"
	"time"

	"github.com/bucketbrigade/brigade/transfer/breaker"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// maxThrottledBackoff replaces maxBackoff for an operation that waits for throttling to end.
const maxThrottledBackoff = 5 * time.Second

// WithThrottleTimeout returns a client that waits for a throttling store for d instead of
// breaker.ThrottleTimeout. Zero selects that default, and a negative value disables waiting.
func (c Client) WithThrottleTimeout(d time.Duration) Client {
	c.throttleTimeout = d
	return c
}

// Throttling reports whether one of the job's stores is throttling calls. If so, expired reports
// whether that has lasted so long that operations no longer wait for it to end.
func (c Client) Throttling() (active, expired bool) {
	left, active := c.throttleTimeLeft()
	return active, active && left <= 0
}

// MayRepeat reports whether to repeat work that has failed the given number of times. It is for
// work that has its own loop, because Retry must not repeat it.
func (c Client) MayRepeat(attempts int) bool {
	const maxThrottledAttempts = 20 * MaxAttempts
	active, expired := c.Throttling()
	return attempts < MaxAttempts || active && !expired && attempts < maxThrottledAttempts
}

func (c Client) throttleTimeLeft() (left time.Duration, active bool) {
	for _, period := range c.task.throttling {
		if lasted, ok := period.Lasted(time.Now()); ok {
			left, active = max(left, c.throttleLimit()-lasted), true
		}
	}
	return left, active
}

func (c Client) throttleLimit() time.Duration {
	return cmp.Or(c.throttleTimeout, breaker.ThrottleTimeout)
}

// throttleWait is the state of one operation that may have to wait for throttling to end.
type throttleWait struct {
	seen     bool          // one of the current set of attempts was throttled
	extended bool          // the operation has had more than one set of attempts
	paused   time.Duration // the sum of the pauses that have ended
	pause    time.Duration // the pause that follows the latest attempt
}

// failed records a failed attempt and the pause that would follow it.
func (w *throttleWait) failed(c Client, err error, pause time.Duration) {
	w.paused, w.pause = w.paused+w.pause, pause
	e, ok := errors.AsType[*store.Error](err)
	if !ok || e.Class != store.Throttled {
		return
	}
	w.seen = true
	if c.task.flow == nil { // Within a Hub, each breaker records the calls to its endpoint.
		c.task.throttling[0].Record(time.Now(), e.RetryAfter)
	}
}

// succeeded records a successful attempt.
func (w *throttleWait) succeeded(c Client) {
	if !w.seen && !w.extended {
		return
	}
	for _, period := range c.task.throttling {
		period.Passed(time.Now())
	}
}

// timedOut reports whether the operation has waited for throttling to end for as long as it may.
func (w *throttleWait) timedOut(c Client) bool {
	if !w.extended {
		return false
	}
	_, expired := c.Throttling()
	return expired
}

// extend reports whether an operation that has used up its attempts gets a new set.
func (w *throttleWait) extend(c Client, err error) bool {
	left, _ := c.throttleTimeLeft()
	if !w.seen || left <= 0 || max(w.paused, w.pause) > c.throttleLimit() {
		return false
	}
	if !w.extended && c.task.flow == nil && c.task.Log != nil { // no status shows this wait
		c.task.Log.Warn("the store is throttling requests; waiting for it to recover", "timeout", c.throttleLimit(), "error", err)
	}
	w.seen, w.extended = false, true
	return true
}

// explain adds a hint to the last error of an operation that has waited in vain.
func (w *throttleWait) explain(err error) error {
	e, ok := err.(*store.Error) //nolint:errorlint // a wrapped error cannot be replaced
	if !ok || !w.extended || e.Class != store.Throttled || e.Hint != "" {
		return err
	}
	explained := *e
	explained.Hint = "the store kept throttling requests; check its request limits, or try again later"
	return &explained
}

// stopped returns limit.ErrStopped if the operation is waiting and its task has been asked to stop.
func (w *throttleWait) stopped(c Client) error {
	if !w.extended {
		return nil
	}
	select {
	case <-c.task.lease.Stopping():
		return limit.ErrStopped
	default:
		return nil
	}
}

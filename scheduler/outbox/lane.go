package outbox

import (
	"errors"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

// Rate limits for the messages to one recipient.
const (
	minBackoff = 10 * time.Second // initial delay after a failed delivery; doubles with each failure
	MaxBackoff = 10 * time.Minute
	// A rate limit ends automatically, so the delays after ErrThrottled are shorter.
	minThrottledBackoff = 2 * time.Second
	maxThrottledBackoff = 30 * time.Second

	// A recipient gets at most HourlyCap routine messages in any hour. After HourlySingles
	// messages, the waiting notices are combined into digests. The gap between digests doubles from
	// minDigestGap to maxDigestGap, which spreads the remaining messages over the hour.
	HourlyCap     = 60
	HourlySingles = 50
	minDigestGap  = 10 * time.Second
	maxDigestGap  = 10 * time.Minute
)

// laneID identifies a lane, which is a queue of messages to one recipient. Every recipient has two
// lanes, so that a critical alert never waits behind routine notices.
type laneID struct {
	receiver string
	critical bool
}

// lane rate-limits either the critical or the routine messages to one recipient. It sends one
// message at a time.
type lane struct {
	critical bool
	sending  bool          // whether a message is in flight
	sent     []time.Time   // delivery times within the last hour, oldest first
	backoff  time.Duration // current delay after a failure, or 0 if the last delivery succeeded
	retryAt  time.Time     // end of the backoff
	retryNow bool          // a failure of the message in flight starts no backoff
}

// dueNotice is a notice that may be sent now.
type dueNotice struct {
	*fsm.Notice
	window time.Time // end of its digest window, or zero if it has none
}

// readyAt returns the earliest time at which the lane may send its next message.
func (l *lane) readyAt(now time.Time) time.Time {
	l.expire(now)
	n := len(l.sent)
	switch {
	case l.retryAt.After(now), l.critical, n < HourlySingles:
		return l.retryAt
	case n >= HourlyCap:
		return l.sent[n-HourlyCap].Add(time.Hour)
	}
	return l.sent[n-1].Add(min(minDigestGap<<(n-HourlySingles), maxDigestGap))
}

// nextMessage chooses the notices for the next message. It always includes the oldest ones, up to the
// given number.
func (l *lane) nextMessage(due []dueNotice, combined int) []*fsm.Notice {
	oldest, flooded := due[0], len(l.sent) >= HourlySingles
	message := []*fsm.Notice{oldest.Notice}
	for _, n := range due[1:] {
		switch {
		case len(message) < combined:
		case !n.window.IsZero() && n.window.Equal(oldest.window):
		case flooded && !l.critical:
		// Critical alerts are combined only with others of the same kind, so that the subject line
		// names the problem. A quota's message is already as long as it may be.
		case flooded && n.Kind == oldest.Kind && combined == 1:
		default:
			continue
		}
		message = append(message, n.Notice)
	}
	return message
}

// finish records the outcome of the message in flight.
func (l *lane) finish(now time.Time, err error) {
	l.sending = false
	if err == nil {
		l.sent, l.backoff = append(l.sent, now), 0
		return
	}
	if l.retryNow {
		return
	}
	// Package backoff does not expose the current delay, which the outbox logs.
	shortest, longest := minBackoff, MaxBackoff
	if errors.Is(err, ErrThrottled) {
		shortest, longest = minThrottledBackoff, maxThrottledBackoff
	}
	l.backoff = min(max(2*l.backoff, shortest), longest)
	l.retryAt = now.Add(l.backoff)
}

// endBackoff lets the lane send at once, or as soon as the message in flight has failed.
func (l *lane) endBackoff() {
	l.backoff, l.retryAt, l.retryNow = 0, time.Time{}, l.sending
}

// idle reports whether the lane has no message in flight and none that counts toward the hourly
// cap.
func (l *lane) idle(now time.Time) bool {
	l.expire(now)
	return !l.sending && len(l.sent) == 0
}

func (l *lane) expire(now time.Time) {
	l.sent = slices.DeleteFunc(l.sent, func(at time.Time) bool { return now.Sub(at) >= time.Hour })
}

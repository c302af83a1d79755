// Package outbox delivers the notices that are queued in the replicated state. It retries failed
// deliveries, combines notices into digests, and limits the number of messages per recipient and
// hour. It runs on the leader.
//
// This package is not a supported API; only api/client is.
package outbox

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

// Notifier delivers notices. It decides who receives each notice and in what format. The outbox
// decides when to send it, and tracks deliveries.
type Notifier interface {
	// Receivers returns the recipients of a notice under the current settings.
	Receivers(n *fsm.Notice) []string
	// Window returns how long a notice may wait to be combined with others, or 0 if it must be sent
	// immediately.
	Window(n *fsm.Notice) time.Duration
	// Quota returns a recipient's own rate limit: burst messages at once, and one more after each
	// interval. burst is 0 if the recipient has no limit.
	Quota(receiver string) (burst int, interval time.Duration)
	// Notify delivers notices to one recipient as a single message. The same notices always produce
	// the same message. It returns ErrUndeliverable if retrying cannot help. It may be called
	// concurrently, even for the same recipient.
	Notify(ctx context.Context, receiver string, notices []*fsm.Notice) error
}

// ErrUndeliverable means that a recipient has rejected a message permanently.
var ErrUndeliverable = errors.New("cannot be delivered")

// ErrThrottled means that a recipient has rejected a message because of its rate limit.
var ErrThrottled = errors.New("throttled")

// Timing of deliveries.
const (
	GiveUpAfter = 72 * time.Hour // age at which an undelivered notice is dropped
	outboxTick  = time.Minute    // longest wait between two rounds
)

// Config holds the dependencies of Run. Only Critical is optional.
type Config struct {
	Machine interface {
		Read(func(*fsm.State))
		Changed() <-chan struct{}
	}
	Acknowledge func(context.Context, fsm.AckNotices) error // commits the command
	Notifier    Notifier
	Critical    func(*fsm.Notice) bool // reports whether a notice is exempt from HourlyCap
	Now         func() time.Time
	Logger      *slog.Logger
}

// outbox delivers the notices in the replicated state while this node is the leader. Only Run's
// goroutine accesses it. Each message is sent in a separate goroutine, so that a slow recipient
// does not delay the others.
type outbox struct {
	cfg      *Config
	lanes    map[laneID]*lane
	quotas   map[string]*quota // by recipient
	results  chan deliveryResult
	inFlight int
	settings map[string]string // the cluster settings in the last round
}

// deliveryResult is the outcome of sending one message.
type deliveryResult struct {
	lane laneID
	err  error // nil if the notices need not be sent again
}

// Run delivers notices until ctx is canceled.
func Run(ctx context.Context, cfg Config) {
	o := &outbox{cfg: &cfg, lanes: map[laneID]*lane{}, quotas: map[string]*quota{}, results: make(chan deliveryResult)}
	for ctx.Err() == nil {
		changed := cfg.Machine.Changed()
		timer := time.NewTimer(o.round(ctx))
		select {
		case result := <-o.results:
			o.finish(ctx, result)
		case <-changed:
		case <-timer.C:
		case <-ctx.Done():
		}
		timer.Stop()
	}
	for o.inFlight > 0 {
		o.finish(ctx, <-o.results)
	}
}

// round sends the next message in each lane (see lane) that has one due, and returns the time until
// the next round.
func (o *outbox) round(ctx context.Context) time.Duration {
	now := o.cfg.Now()
	o.retryIfSettingsChanged()
	due, finished, next := o.collect(now)
	if len(finished) > 0 {
		if err := o.cfg.Acknowledge(ctx, fsm.AckNotices{IDs: finished, Final: true}); err != nil && ctx.Err() == nil {
			o.cfg.Logger.Warn("cannot remove delivered notifications from the outbox, will retry", "error", err)
		}
	}
	for id, l := range o.lanes {
		if l.idle(now) && len(due[id]) == 0 {
			delete(o.lanes, id)
		}
	}
	maps.DeleteFunc(o.quotas, func(_ string, q *quota) bool { return q.isFull(now) })
	for id, notices := range due {
		if o.lanes[id] == nil {
			o.lanes[id] = &lane{critical: id.critical}
		}
		l := o.lanes[id]
		if l.sending {
			continue
		}
		if at := l.readyAt(now); at.After(now) {
			next = earlier(next, at)
			continue
		}
		combined := 1
		if q := o.quotaOf(id.receiver); q != nil {
			if at := q.readyAt(now, id.critical); at.After(now) {
				next = earlier(next, at)
				continue
			}
			combined = q.take(now, id.critical, len(notices))
		}
		message := l.nextMessage(notices, combined)
		l.sending, l.retryNow = true, false
		o.inFlight++
		// Run waits for this goroutine.
		go func() { o.results <- deliveryResult{id, o.deliver(ctx, id.receiver, message)} }()
	}
	return max(next.Sub(now), 0)
}

// retryIfSettingsChanged ends every backoff after a change of the settings, which may have removed
// its cause.
func (o *outbox) retryIfSettingsChanged() {
	o.cfg.Machine.Read(func(s *fsm.State) {
		if maps.Equal(s.Settings(), o.settings) {
			return
		}
		o.settings = maps.Clone(s.Settings())
		for _, l := range o.lanes {
			l.endBackoff()
		}
	})
}

// quotaOf returns the quota of a recipient, or nil if it has no rate limit.
func (o *outbox) quotaOf(receiver string) *quota {
	if o.quotas[receiver] == nil {
		if burst, interval := o.cfg.Notifier.Quota(receiver); burst > 0 {
			o.quotas[receiver] = newQuota(burst, interval)
		}
	}
	return o.quotas[receiver]
}

// collect returns the notices that are due in each lane, oldest first. It also returns the IDs of
// notices that have no remaining recipients or have expired, and the time at which more notices
// become due.
func (o *outbox) collect(now time.Time) (due map[laneID][]dueNotice, finished []uint64, next time.Time) {
	cfg := o.cfg
	var waiting []*fsm.Notice
	cfg.Machine.Read(func(s *fsm.State) { waiting = s.Notices() })
	due, next = map[laneID][]dueNotice{}, now.Add(outboxTick)
	for _, n := range waiting {
		left := slices.DeleteFunc(slices.Clone(cfg.Notifier.Receivers(n)), func(name string) bool {
			return slices.Contains(n.Told, name)
		})
		at := time.Unix(0, n.At)
		if len(left) == 0 || now.Sub(at) > GiveUpAfter {
			if len(left) > 0 {
				cfg.Logger.Error("dropping a notification that could not be delivered", "kind", n.Kind, "job", n.Job, "receivers", left)
			}
			finished = append(finished, n.ID)
			continue
		}
		end := windowEnd(at, cfg.Notifier.Window(n))
		if end.After(now) {
			next = earlier(next, end)
			continue
		}
		critical := cfg.Critical != nil && cfg.Critical(n)
		for _, name := range left {
			id := laneID{name, critical}
			due[id] = append(due[id], dueNotice{n, end})
		}
	}
	return due, finished, next
}

// windowEnd returns the end of the digest window that contains at, or the zero time if length is
// not positive. Every leader computes the same windows, so if a new leader resends a digest, it is
// identical.
func windowEnd(at time.Time, length time.Duration) time.Time {
	if length <= 0 {
		return time.Time{}
	}
	return at.Truncate(length).Add(length)
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

// deliver sends one message and records the delivery in the state. After an error, this leader or
// the next one sends the message again.
func (o *outbox) deliver(ctx context.Context, receiver string, notices []*fsm.Notice) error {
	err := o.cfg.Notifier.Notify(ctx, receiver, notices)
	if errors.Is(err, ErrUndeliverable) && ctx.Err() == nil {
		o.cfg.Logger.Error("the recipient rejected a notification", "receiver", receiver, "error", err)
	} else if err != nil {
		return err
	}
	ack := fsm.AckNotices{Receivers: []string{receiver}}
	for _, n := range notices {
		ack.IDs = append(ack.IDs, n.ID)
	}
	if err := o.cfg.Acknowledge(ctx, ack); err != nil {
		return fmt.Errorf("record the delivery: %w", err)
	}
	return nil
}

// finish frees the lane of a message that was sent or has failed.
func (o *outbox) finish(ctx context.Context, result deliveryResult) {
	o.inFlight--
	l := o.lanes[result.lane]
	l.finish(o.cfg.Now(), result.err)
	if result.err != nil && ctx.Err() == nil {
		o.cfg.Logger.Warn("cannot deliver a notification, will retry", "receiver", result.lane.receiver, "in", l.backoff, "error", result.err)
	}
}

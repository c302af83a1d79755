package notices

import (
	"cmp"
	"context"
	"crypto/rand"
	"log/slog"
	"slices"
	"sync"
	"time"
)

// This file sends the alert that a cluster has no leader.
//
// Other notifications are queued in the replicated state and sent by the leader. This one cannot
// be, so the nodes that can reach each other agree on a sender. For each recipient, that is the
// node with the lowest ID that knows the recipient and has not just failed to deliver to it. A node
// defers only to a peer that responds and offers to send. The alert is therefore never blocked by a
// new node without settings, a hung node or a node that cannot reach the mail server.
//
// Every node that knows of a delivered alert reports it once there is a leader again. The nodes share
// the alert's ID, so that the leader queues only one all-clear.

const (
	// headStart is how long before its own timeout a node starts telling its peers that it will
	// send the alert. Nodes notice the loss of the leader a few seconds apart, so without this, two
	// of them might send it.
	headStart       = 10 * time.Second
	minAlertBackoff = 5 * time.Second // wait after a failed delivery; it doubles with each failure
	maxAlertBackoff = 2 * time.Minute
)

// NoLeaderStatus describes a node's progress in sending the current alert. It is empty while the node knows
// a leader.
type NoLeaderStatus struct {
	Leaderless bool     `json:"leaderless,omitempty"`
	Offered    []string `json:"offered,omitempty"`   // recipients that the node is about to send to
	Sending    []string `json:"sending,omitempty"`   // recipients with a message in flight from the node
	Delivered  []string `json:"delivered,omitempty"` // recipients known to have the alert, from any node
	// Ages holds the time since each delivery, and Alarm identifies the alert.
	Ages  map[string]time.Duration `json:"ages,omitempty"`
	Alarm NoLeaderAlarm            `json:"alarm,omitzero"`
}

// NoLeaderConfig connects an Alerter to its node.
type NoLeaderConfig struct {
	Self string // ID of this node
	// Settings returns how long the cluster may be without a leader, and the alert's recipients.
	Settings func() (timeout time.Duration, receivers []string)
	// Peers returns the Status of each other node that responds, by ID.
	Peers func(ctx context.Context) map[string]NoLeaderStatus
	// MaySend reports whether this node may send the alert now. If not, it only learns of the others'
	// deliveries, so that it does not repeat them later. A nil function always allows it.
	MaySend func() bool
	// ConfirmLeader reports whether the leader that would end an outage really is one. It may be nil.
	ConfirmLeader func(ctx context.Context) bool
	// Send delivers the alert to one recipient. The argument since is the time when the leader was
	// lost.
	Send func(ctx context.Context, receiver string, since time.Time, reminder bool) error
	// Resolve has the all-clear for an alert sent. It is retried until it succeeds.
	Resolve func(ctx context.Context, alarm NoLeaderAlarm) error
	// File keeps an unresolved alert across restarts, if it can be written. "" means no file.
	File        string
	RemindEvery time.Duration
	Now         func() time.Time
	Logger      *slog.Logger
}

// NoLeaderAlerter sends the alert to each recipient once per outage and RemindEvery.
// Status may be called concurrently with Tick.
type NoLeaderAlerter struct {
	cfg     NoLeaderConfig
	sending sync.WaitGroup

	mu         sync.Mutex
	outage     *leaderOutage // nil while there is a leader
	unresolved NoLeaderAlarm // the delivered alert that still needs its all-clear, or the zero value
	resolveAt  time.Time     // earliest time of the next call of Resolve
}

// leaderOutage is one period without a leader.
type leaderOutage struct {
	since      time.Time
	logged     bool
	alarm      NoLeaderAlarm             // zero until this node sends the alert or learns of it
	deliveries map[string]*alertDelivery // by recipient
}

// alertDelivery is the progress of the alert towards one recipient.
type alertDelivery struct {
	sending  bool
	remindAt time.Time // zero until the alert has been delivered
	backoff  time.Duration
	retryAt  time.Time
}

func (d *alertDelivery) done(now time.Time) bool { return now.Before(d.remindAt) }

func (o *leaderOutage) delivery(receiver string) *alertDelivery {
	if o.deliveries[receiver] == nil {
		o.deliveries[receiver] = &alertDelivery{}
	}
	return o.deliveries[receiver]
}

// NewNoLeaderAlerter returns an Alerter. It does nothing until Tick is called.
func NewNoLeaderAlerter(cfg NoLeaderConfig) *NoLeaderAlerter {
	return &NoLeaderAlerter{cfg: cfg, unresolved: loadAlarm(cfg.File)}
}

// Status returns this node's progress in sending the alert, for its peers.
func (a *NoLeaderAlerter) Status() NoLeaderStatus {
	s := a.progress()
	if !a.maySend() {
		s.Offered = nil
	}
	return s
}

func (a *NoLeaderAlerter) maySend() bool { return a.cfg.MaySend == nil || a.cfg.MaySend() }

// progress is like Status, but offers the recipients even if this node may not send.
func (a *NoLeaderAlerter) progress() NoLeaderStatus {
	timeout, receivers := a.cfg.Settings()
	a.mu.Lock()
	defer a.mu.Unlock()
	var s NoLeaderStatus
	if a.outage == nil {
		return s
	}
	now := a.cfg.Now()
	s.Leaderless, s.Alarm, s.Ages = true, a.outage.alarm, map[string]time.Duration{}
	for name, d := range a.outage.deliveries {
		if d.done(now) {
			s.Ages[name] = a.cfg.RemindEvery - d.remindAt.Sub(now)
			s.Delivered = append(s.Delivered, name)
		} else if d.sending {
			s.Sending = append(s.Sending, name)
		}
	}
	if now.Sub(a.outage.since) < timeout-headStart {
		return s
	}
	for _, name := range receivers {
		if d := a.outage.delivery(name); !d.done(now) && !d.sending && !d.retryAt.After(now) {
			s.Offered = append(s.Offered, name)
		}
	}
	return s
}

// Tick starts the deliveries that this node is responsible for. It should be called about once per
// second.
func (a *NoLeaderAlerter) Tick(ctx context.Context, hasLeader bool) {
	if hasLeader && a.cfg.ConfirmLeader != nil && a.Status().Leaderless {
		hasLeader = a.cfg.ConfirmLeader(ctx)
	}
	o := a.overdue(hasLeader)
	if hasLeader {
		a.resolve(ctx)
	}
	if o == nil {
		return
	}
	offered, maySend := a.progress().Offered, a.maySend()
	if len(offered) == 0 {
		return
	}
	asked := a.cfg.Now()
	peers := a.cfg.Peers(ctx)
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, peer := range peers {
		o.alarm = cmp.Or(o.alarm, peer.Alarm)
	}
	for _, name := range offered {
		d, taken := o.delivery(name), false
		for id, peer := range peers {
			if slices.Contains(peer.Delivered, name) {
				a.recordDelivery(o, d, asked.Add(-peer.Ages[name]))
			}
			taken = taken || peer.covers(name, id < a.cfg.Self)
		}
		if maySend && !taken {
			a.identify(o)
			d.sending = true
			reminder := !d.remindAt.IsZero()
			a.sending.Go(func() { a.send(ctx, name, o, reminder) })
		}
	}
}

// covers reports whether a peer takes care of a recipient. Its offer counts only if it has precedence.
func (s *NoLeaderStatus) covers(receiver string, precedes bool) bool {
	if slices.Contains(s.Delivered, receiver) || slices.Contains(s.Sending, receiver) {
		return true
	}
	return precedes && slices.Contains(s.Offered, receiver)
}

// identify gives the alert of an outage an ID, unless it has one. The caller must hold mu.
func (a *NoLeaderAlerter) identify(o *leaderOutage) {
	if o.alarm.ID == "" {
		o.alarm = NoLeaderAlarm{ID: rand.Text(), Node: a.cfg.Self}
	}
}

// recordDelivery notes that some node delivered the alert at the given time. The caller must hold mu.
func (a *NoLeaderAlerter) recordDelivery(o *leaderOutage, d *alertDelivery, at time.Time) {
	a.identify(o)
	d.remindAt = at.Add(a.cfg.RemindEvery)
	a.setUnresolved(o.alarm)
}

// overdue starts or ends the outage, and returns it if it has lasted long enough for an alert.
func (a *NoLeaderAlerter) overdue(hasLeader bool) *leaderOutage {
	timeout, receivers := a.cfg.Settings()
	a.mu.Lock()
	defer a.mu.Unlock()
	if hasLeader {
		a.outage = nil
		return nil
	}
	if a.outage == nil {
		a.outage = &leaderOutage{since: a.cfg.Now(), deliveries: map[string]*alertDelivery{}}
	}
	if a.cfg.Now().Sub(a.outage.since) < timeout {
		return nil
	}
	if !a.outage.logged && a.maySend() {
		a.outage.logged = true
		a.cfg.Logger.Error("the cluster has no leader", "for", timeout, "alert_receivers", len(receivers))
	}
	return a.outage
}

func (a *NoLeaderAlerter) send(ctx context.Context, receiver string, o *leaderOutage, reminder bool) {
	err := a.cfg.Send(ctx, receiver, o.since, reminder)
	a.mu.Lock()
	defer a.mu.Unlock()
	d := o.delivery(receiver)
	d.sending = false
	if err == nil {
		a.recordDelivery(o, d, a.cfg.Now())
	}
	if err != nil && ctx.Err() == nil {
		// Unlike the state of package backoff, this one works in the zero value of a delivery.
		d.backoff = min(max(2*d.backoff, minAlertBackoff), maxAlertBackoff)
		d.retryAt = a.cfg.Now().Add(d.backoff)
		a.cfg.Logger.Warn("no-leader alert not delivered, will retry", "receiver", receiver, "in", d.backoff, "error", err)
	}
}

// Wait returns when no message is in flight.
func (a *NoLeaderAlerter) Wait() { a.sending.Wait() }

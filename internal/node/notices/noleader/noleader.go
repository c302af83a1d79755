// Package noleader sends the alert that a cluster has no leader.
//
// Other notifications are queued in the replicated state and sent by the leader. This one cannot
// be, so the nodes that can reach each other agree on a sender. For each recipient, that is the
// node with the lowest ID that knows the recipient and has not just failed to deliver to it. A node
// defers only to a peer that responds and offers to send. The alert is therefore never blocked by a
// new node without settings, a hung node or a node that cannot reach the mail server.
package noleader

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"
)

const (
	// headStart is how long before its own timeout a node starts telling its peers that it will
	// send the alert. Nodes notice the loss of the leader a few seconds apart, so without this, two
	// of them might send it.
	headStart  = 10 * time.Second
	minBackoff = 5 * time.Second // wait after a failed delivery; it doubles with each failure
	maxBackoff = 2 * time.Minute
)

// Status describes a node's progress in sending the current alert. It is empty while the node knows
// a leader.
type Status struct {
	Leaderless bool     `json:"leaderless,omitempty"`
	Offered    []string `json:"offered,omitempty"`   // recipients that the node is about to send to
	Sending    []string `json:"sending,omitempty"`   // recipients with a message in flight from the node
	Delivered  []string `json:"delivered,omitempty"` // recipients known to have the alert, from any node
}

// Config connects an Alerter to its node.
type Config struct {
	Self string // ID of this node
	// Settings returns how long the cluster may be without a leader, and the alert's recipients.
	Settings func() (timeout time.Duration, receivers []string)
	// Peers returns the Status of each other node that responds, by ID.
	Peers func(ctx context.Context) map[string]Status
	// ConfirmLeader reports whether the leader that would end an outage really is one. It may be nil.
	ConfirmLeader func(ctx context.Context) bool
	// Send delivers the alert to one recipient. The argument since is the time when the leader was
	// lost.
	Send   func(ctx context.Context, receiver string, since time.Time) error
	Logger *slog.Logger
}

// Alerter sends the alert to each recipient once per outage. Status may be called concurrently with Tick.
type Alerter struct {
	cfg     Config
	sending sync.WaitGroup

	mu     sync.Mutex
	outage *outage // nil while there is a leader
}

// outage is one period without a leader.
type outage struct {
	since      time.Time
	logged     bool
	deliveries map[string]*delivery // by recipient
}

// delivery is the progress of the alert towards one recipient.
type delivery struct {
	sending, done bool
	backoff       time.Duration
	retryAt       time.Time
}

func (o *outage) delivery(receiver string) *delivery {
	if o.deliveries[receiver] == nil {
		o.deliveries[receiver] = &delivery{}
	}
	return o.deliveries[receiver]
}

// New returns an Alerter. It does nothing until Tick is called.
func New(cfg Config) *Alerter { return &Alerter{cfg: cfg} }

// Status returns this node's progress in sending the alert, for its peers.
func (a *Alerter) Status() Status {
	timeout, receivers := a.cfg.Settings()
	a.mu.Lock()
	defer a.mu.Unlock()
	var s Status
	if a.outage == nil {
		return s
	}
	s.Leaderless = true
	for name, d := range a.outage.deliveries {
		if d.done {
			s.Delivered = append(s.Delivered, name)
		} else if d.sending {
			s.Sending = append(s.Sending, name)
		}
	}
	if time.Since(a.outage.since) < timeout-headStart {
		return s
	}
	for _, name := range receivers {
		if d := a.outage.delivery(name); !d.done && !d.sending && !d.retryAt.After(time.Now()) {
			s.Offered = append(s.Offered, name)
		}
	}
	return s
}

// Tick starts the deliveries that this node is responsible for. It should be called about once per
// second.
func (a *Alerter) Tick(ctx context.Context, hasLeader bool) {
	if hasLeader && a.cfg.ConfirmLeader != nil && a.Status().Leaderless {
		hasLeader = a.cfg.ConfirmLeader(ctx)
	}
	o := a.overdue(hasLeader)
	if o == nil {
		return
	}
	offered := a.Status().Offered
	if len(offered) == 0 {
		return
	}
	peers := a.cfg.Peers(ctx)
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, name := range offered {
		d, taken := o.delivery(name), false
		for id, peer := range peers {
			d.done = d.done || slices.Contains(peer.Delivered, name)
			taken = taken || slices.Contains(peer.Sending, name) || id < a.cfg.Self && slices.Contains(peer.Offered, name)
		}
		if !d.done && !taken {
			d.sending = true
			a.sending.Go(func() { a.send(ctx, name, o.since, d) })
		}
	}
}

// overdue starts or ends the outage, and returns it if it has lasted long enough for an alert.
func (a *Alerter) overdue(hasLeader bool) *outage {
	timeout, receivers := a.cfg.Settings()
	a.mu.Lock()
	defer a.mu.Unlock()
	if hasLeader {
		a.outage = nil
		return nil
	}
	if a.outage == nil {
		a.outage = &outage{since: time.Now(), deliveries: map[string]*delivery{}}
	}
	if time.Since(a.outage.since) < timeout {
		return nil
	}
	if !a.outage.logged {
		a.outage.logged = true
		a.cfg.Logger.Error("the cluster has no leader", "for", timeout, "alert_receivers", len(receivers))
	}
	return a.outage
}

func (a *Alerter) send(ctx context.Context, receiver string, since time.Time, d *delivery) {
	err := a.cfg.Send(ctx, receiver, since)
	a.mu.Lock()
	defer a.mu.Unlock()
	d.sending, d.done = false, err == nil
	if err != nil && ctx.Err() == nil {
		d.backoff = min(max(2*d.backoff, minBackoff), maxBackoff)
		d.retryAt = time.Now().Add(d.backoff)
		a.cfg.Logger.Warn("no-leader alert not delivered, will retry", "receiver", receiver, "in", d.backoff, "error", err)
	}
}

// Wait returns when no message is in flight.
func (a *Alerter) Wait() { a.sending.Wait() }

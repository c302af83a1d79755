package api

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/api/internal/wire"
	"github.com/bucketbrigade/brigade/fsm"
)

const (
	lossInterval = time.Second // between the reports of one node
	// maxSenders bounds the maps of a lossReporter. It exceeds the number of tokens.
	maxSenders = 4 * fsm.MaxTokens
	maxJobID   = 256 // in bytes; longer than any valid ID
)

// loss describes events that did not become changes.
type loss struct {
	Dropped int64  `json:"dropped,omitempty"`
	Gap     string `json:"gap,omitempty"` // if set, the reason why changes may have been missed
}

// eventSender identifies the job that a caller submits to.
type eventSender struct {
	job   string
	nonce string // as in Caller; "" for an operator, who may submit to any job with that ID
}

func senderOf(r *http.Request) eventSender {
	return eventSender{wire.Sanitize(r.PathValue("id"), maxJobID), callerOf(r.Context()).Nonce}
}

// caller returns a Caller with the sender's permissions.
func (s eventSender) caller() Caller {
	if s.nonce == "" {
		return Caller{Name: "node", Role: fsm.Operator}
	}
	return Caller{Name: "node", Role: fsm.EventSender, Job: s.job, Nonce: s.nonce}
}

// senderAddress is a network from which events for a job have arrived.
type senderAddress struct {
	network netip.Prefix
	job     string
}

// lossReporter adds up a node's losses for each job, and reports them to the leader until that
// succeeds. Memory is enough, because the leader opens a gap for a webhook when a node restarts.
type lossReporter struct {
	state  *localState
	peers  *peerClient
	record func(context.Context, eventSender, loss) error // commits a loss if this node is the leader
	closed <-chan struct{}
	log    *slog.Logger

	mu        sync.Mutex
	pending   map[eventSender]loss
	running   bool
	addresses map[senderAddress]eventSender
}

// add schedules the report of a loss. It does not block.
func (lr *lossReporter) add(from eventSender, l loss) {
	lr.mu.Lock()
	defer lr.mu.Unlock()
	lr.addLocked(from, l)
}

func (lr *lossReporter) addLocked(from eventSender, l loss) {
	old, known := lr.pending[from]
	if !known && from.nonce == "" && len(lr.pending) >= maxSenders {
		return // Only an operator can name this many jobs.
	}
	lr.pending[from] = loss{old.Dropped + l.Dropped, cmp.Or(old.Gap, l.Gap)}
	if !lr.running {
		lr.running = true
		go lr.run()
	}
}

// take removes and returns the pending losses. If there are none, run must return.
func (lr *lossReporter) take() map[eventSender]loss {
	lr.mu.Lock()
	defer lr.mu.Unlock()
	taken := maps.Clone(lr.pending)
	clear(lr.pending)
	lr.running = len(taken) > 0
	return taken
}

func (lr *lossReporter) run() {
	for losses := lr.take(); len(losses) > 0; losses = lr.take() {
		for from, l := range losses {
			if err := lr.report(from, l); err != nil {
				lr.log.Debug("cannot report lost events to the leader, will retry", "job", from.job, "error", err)
				lr.add(from, l)
			} else if l.Gap != "" {
				lr.log.Warn("events were lost", "job", from.job, "reason", l.Gap)
			}
		}
		select {
		case <-time.After(lossInterval):
		case <-lr.closed:
			return
		}
	}
}

func (lr *lossReporter) report(from eventSender, l loss) error {
	ctx, cancel := context.WithTimeout(context.Background(), submitTimeout)
	defer cancel()
	if lr.state.leads() {
		return lr.record(ctx, from, l)
	}
	if lr.peers.transport == nil || lr.peers.members.Leader() == "" {
		return ErrNoLeader
	}
	body, err := json.Marshal(l)
	if err != nil {
		return err
	}
	resp, err := lr.peers.send(ctx, http.MethodPost, "/v1/jobs/"+url.PathEscape(from.job)+"/losses", body, from.caller())
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	// A leader without the route has no watching jobs.
	if resp.StatusCode != http.StatusOK && resp.StatusCode != http.StatusNotFound {
		return errors.New(resp.Status)
	}
	return nil
}

// rememberSender records the address of an authenticated sender for connectionRefused and
// tokenRejected.
func (lr *lossReporter) rememberSender(host string, from eventSender) {
	lr.mu.Lock()
	defer lr.mu.Unlock()
	if len(lr.addresses) >= maxSenders {
		clear(lr.addresses) // Active senders are added again by their next event.
	}
	lr.addresses[senderAddress{networkOf(host), from.job}] = from
}

// tokenRejected opens a gap for a submission whose token was not accepted. A stranger must not be able
// to cause passes, so either the token must have been issued for the job, or a sender must have
// authenticated for the job from the same network before.
func (lr *lossReporter) tokenRejected(r *http.Request, c Caller) {
	job, _ := submissionTarget(r)
	if job == "" || len(job) > maxJobID || r.Method != http.MethodPost || r.ContentLength == 0 {
		return
	}
	lr.mu.Lock()
	defer lr.mu.Unlock()
	from, known := lr.addresses[senderAddress{networkOf(c.From), job}]
	if c.maySubmit(job) {
		from, known = eventSender{job, c.Nonce}, true
	}
	if known {
		lr.addLocked(from, loss{Dropped: 1, Gap: gapToken})
	}
}

// connectionRefused opens a gap for the jobs that receive events from a network which has exceeded
// the connection limit. A sender may open one connection for each key of a bulk deletion.
func (lr *lossReporter) connectionRefused(network netip.Prefix) {
	lr.mu.Lock()
	defer lr.mu.Unlock()
	for a, from := range lr.addresses {
		if a.network == network {
			lr.addLocked(from, loss{Gap: gapFlood})
		}
	}
}

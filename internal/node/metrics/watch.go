package metrics

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/outbox"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

var (
	_ request.Observer = (*Metrics)(nil)
	_ cluster.Watcher  = (*Metrics)(nil)
)

// Cardinality limits for labels whose values are not a fixed set.
const (
	maxEndpoints = 50
	maxClasses   = 40
	maxCalls     = 40
)

const (
	outcomeOK    = "ok"
	otherName    = "other"
	unnamedStore = "unknown"
)

// labelSet limits the cardinality of a label. Once it has seen limit distinct values, it maps new
// values to "other".
type labelSet struct {
	limit int
	mu    sync.RWMutex
	known map[string]bool
}

func (n *labelSet) label(name string) string {
	n.mu.RLock()
	known := n.known[name]
	n.mu.RUnlock()
	if known {
		return name
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.known[name] {
		return name
	}
	if len(n.known) >= n.limit {
		return otherName
	}
	if n.known == nil {
		n.known = map[string]bool{}
	}
	n.known[strings.Clone(name)] = true
	return name
}

func (m *Metrics) endpoint(name string) string {
	if name == "" {
		return unnamedStore
	}
	return m.endpoints.label(name)
}

// outcomeOf returns the label value for an error class, or "ok" if class is empty.
func (m *Metrics) outcomeOf(class store.Class) string {
	if class == "" {
		return outcomeOK
	}
	return m.classes.label(labelOf(string(class)))
}

// labelOf converts an error class to a label value by replacing spaces with underscores.
func labelOf(class string) string { return strings.ReplaceAll(class, " ", "_") }

// Requested implements request.Observer.
func (m *Metrics) Requested(endpoint, operation string, class store.Class, took time.Duration) {
	endpoint = m.endpoint(endpoint)
	m.requestTime.WithLabelValues(endpoint, operation).Observe(took.Seconds())
	m.requests.WithLabelValues(endpoint, operation, m.outcomeOf(class)).Inc()
}

// Retried implements request.Observer.
func (m *Metrics) Retried(class store.Class) { m.retries.WithLabelValues(m.outcomeOf(class)).Inc() }

// Read implements request.Observer.
func (m *Metrics) Read(endpoint string, bytes int) {
	m.bytesRead.WithLabelValues(m.endpoint(endpoint)).Add(float64(bytes))
}

// Wrote implements request.Observer.
func (m *Metrics) Wrote(endpoint string, bytes int) {
	m.bytesWritten.WithLabelValues(m.endpoint(endpoint)).Add(float64(bytes))
}

// Committed implements cluster.Watcher.
func (m *Metrics) Committed(took time.Duration, err error) {
	if err != nil {
		m.commitFailures.Inc()
		return
	}
	m.commitTime.Observe(took.Seconds())
}

// Called implements cluster.Watcher.
func (m *Metrics) Called(call string, status int, took time.Duration) {
	call = m.calls.label(call)
	m.peerTime.WithLabelValues(call).Observe(took.Seconds())
	outcome := "error"
	switch {
	case status >= 400:
		outcome = "refused"
	case status > 0:
		outcome = outcomeOK
	}
	m.peerCalls.WithLabelValues(call, outcome).Inc()
}

// Notifier wraps t so that its deliveries are counted by recipient type. Labels never contain the
// recipients themselves.
func (m *Metrics) Notifier(t outbox.Notifier) outbox.Notifier { return countedNotifier{t, m} }

type countedNotifier struct {
	outbox.Notifier
	m *Metrics
}

// Notify implements outbox.Notifier.
func (c countedNotifier) Notify(ctx context.Context, receiver string, notices []*fsm.Notice) error {
	err := c.Notifier.Notify(ctx, receiver, notices)
	outcome := "told"
	switch {
	case errors.Is(err, outbox.ErrUndeliverable):
		outcome = "refused"
	case err != nil:
		outcome = "failed"
	}
	c.m.deliveries.WithLabelValues(receiverKind(receiver), outcome).Inc()
	return err
}

// receiverKind returns the type of a recipient: the prefix before the first colon if it is a known
// type, "mail" for a bare email address, and "other" otherwise.
func receiverKind(receiver string) string {
	kind, _, named := strings.Cut(receiver, ":")
	if named && slices.Contains([]string{"mail", "webhook", "json", "slack", "dingtalk", "feishu", "lark", "wecom"}, kind) {
		return kind
	}
	if strings.Contains(receiver, "@") && !strings.Contains(receiver, "/") {
		return "mail"
	}
	return otherName
}

package api

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler"
)

// deposed believes that it leads, and cannot prove it.
type deposed struct{ Leader }

func (deposed) Verify(context.Context) error { return scheduler.ErrNotLeader }

func TestDeposedLeaderDeniesNoJob(t *testing.T) {
	t.Parallel()
	b := newBench(t, func(c *Config) { c.Leader = deposed{c.Leader} })
	if resp, text := b.request(http.MethodPost, "/v1/jobs/added-elsewhere/pause", "", nil); resp.StatusCode != http.StatusServiceUnavailable {
		t.Errorf("%s: %s", resp.Status, text)
	}
}

// leaderAhead is a leader whose first entry reaches the follower only once that has asked how far the log is.
type leaderAhead struct{ replicate func() }

func (l leaderAhead) Forward(*http.Request) (*http.Response, error) {
	l.replicate()
	w := httptest.NewRecorder()
	w.WriteString(`{"index": 1}`)
	return w.Result(), nil
}

func TestFollowerCatchesUpBeforeRecords(t *testing.T) {
	t.Parallel()
	ahead := &leaderAhead{}
	b := newBench(t, func(c *Config) { c.Forwarder = ahead })
	ahead.replicate = func() {
		b.must(fsm.SubmitJob{ID: "new", Nonce: make([]byte, nonceBytes), Kind: "copy", Spec: []byte("{}")})
	}
	b.server.currency.is.Store(true)
	b.leads("node-2")
	if _, err := b.client.Records(t.Context(), "new", "", 0); err != nil {
		t.Error(err)
	}
}

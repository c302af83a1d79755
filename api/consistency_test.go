package api

import (
	"context"
	"net/http"
	"testing"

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

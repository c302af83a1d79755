package api

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
)

// haltedMembers are Members that need the node nas.
type haltedMembers struct{ Members }

func (haltedMembers) Halt() *client.Halt {
	return jobstatus.NewHalt(1, []client.HaltedNode{{ID: "node-2", Name: "nas", Address: "10.0.0.2:7461"}}, nil)
}

func TestResponsesNameTheMissingNodes(t *testing.T) {
	b := newBench(t, func(c *Config) { c.Members, c.WriteTimeout = haltedMembers{c.Members}, time.Millisecond })
	b.bring(fsm.Running)
	const remedy = "start nas (10.0.0.2:7461)"
	if _, body := b.request(http.MethodGet, "/v1/jobs", "", nil); strings.Contains(body, "halt") {
		t.Errorf("GET /v1/jobs with a leader = %s, want no halt", body)
	}
	b.leads("")
	for _, test := range []struct{ method, path, want string }{
		{http.MethodGet, "/v1/jobs", `"remedy":"` + remedy},
		{http.MethodGet, "/v1/jobs/j", `"remedy":"` + remedy},
		{http.MethodPost, "/v1/jobs/j/pause", `"detail":"no leader; ` + remedy + "; after a permanent loss"},
	} {
		if _, body := b.request(test.method, test.path, "", nil); !strings.Contains(body, test.want) {
			t.Errorf("%s %s = %s, want %s", test.method, test.path, body, test.want)
		}
	}
	resp, body := b.request(http.MethodGet, readyPath, "", nil)
	if resp.StatusCode != http.StatusServiceUnavailable || strings.Contains(body, "10.0.0.2") {
		t.Errorf("GET %s = %s %s, want 503 without an address, since it needs no token", readyPath, resp.Status, body)
	}
}

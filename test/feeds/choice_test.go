//go:build integration

package feeds

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// respond starts a server that gives every request the same response, and counts the requests.
func respond(t *testing.T, name string, status int, body string) (*servers.S3Server, *atomic.Int64) {
	var requests atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		w.Header().Set("Server", name)
		w.WriteHeader(status)
		io.WriteString(w, body)
	}))
	t.Cleanup(server.Close)
	return &servers.S3Server{URL: server.URL, AccessKey: "access-key", SecretKey: "secret-key"}, &requests
}

func TestOnlyAServerWithoutAStreamFallsBackToPasses(t *testing.T) {
	for _, status := range []int{200, 400, 403, 501} {
		server, _ := respond(t, "nginx", status, "")
		awaitAdvice(t, watch(t, source(t, server, "photos"), fsm.Spec{}, nil), "does not offer MinIO's event stream")
	}
	server, _ := respond(t, "nginx", 502, "")
	if err := watch(t, source(t, server, "photos"), fsm.Spec{}, nil).AwaitError(); store.ClassOf(err) != store.Transient {
		t.Errorf("Watch() behind a failing proxy = %v, want a transient error", err)
	}
}

func TestWebhookAndPollSendNoRequests(t *testing.T) {
	server, requests := respond(t, "", 200, "")
	side := source(t, server, "photos")
	awaitAdvice(t, watch(t, side, fsm.Spec{Watch: fsm.WatchSpec{Source: fsm.WatchPoll}}, nil), "poll")
	r := watch(t, side, fsm.Spec{Watch: fsm.WatchSpec{Source: fsm.WatchWebhook}}, nil).AwaitCaughtUp()
	if r.Kind != fsm.WatchWebhook || !strings.Contains(r.Detail, "/v1/jobs/move/events") || requests.Load() != 0 {
		t.Errorf("Watch() reported %+v after %d requests, want the webhook's path and no request", r, requests.Load())
	}
}

func queueSpec(url string) fsm.Spec { return fsm.Spec{Watch: fsm.WatchSpec{Queue: url}} }

func TestQueueGetsTheNodesTokenOnlyIfItsHostIsAllowed(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "node-key")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "node-secret")
	t.Setenv("AWS_SESSION_TOKEN", "node-token")
	server, requests := respond(t, "", 200, "{}")
	side := source(t, &servers.S3Server{URL: strings.Replace(server.URL, "127.0.0.1", "localhost", 1)}, "photos")
	spec := queueSpec(server.URL + "/1/events")
	guard := &store.Guard{}
	guard.LimitTokens("localhost")
	if err := watch(t, side, spec, guard).AwaitError(); !strings.Contains(err.Error(), "tokens to 127.0.0.1") || requests.Load() != 0 {
		t.Errorf("Watch() = %v after %d requests, want a refusal before the first", err, requests.Load())
	}
	watch(t, source(t, server, "photos"), spec, guard).AwaitLive() // the job's own credentials
	guard.LimitTokens("localhost", "127.0.0.1")
	watch(t, side, spec, guard).AwaitLive()
}

func TestQueueGetsARemotesCredentialsOnlyAtItsEndpoint(t *testing.T) {
	own, _ := respond(t, "", 200, "{}")
	other, requests := respond(t, "", 200, "{}")
	side := source(t, own, "photos")
	side.Remote = "old"
	err := watch(t, side, queueSpec(other.URL+"/1/events"), nil).AwaitError()
	if !strings.Contains(err.Error(), "remote old") || requests.Load() != 0 {
		t.Errorf("Watch() = %v after %d requests, want a refusal before the first", err, requests.Load())
	}
	watch(t, side, queueSpec(own.URL+"/1/events"), nil).AwaitLive()
}

func TestQueueUsesTheSourcesProxy(t *testing.T) {
	server, direct := respond(t, "", 200, "{}")
	proxy, _ := respond(t, "", 200, "{}")
	side := source(t, server, "photos")
	side.Connection.Proxy = proxy.URL
	watch(t, side, queueSpec(server.URL+"/1/events"), nil).AwaitLive()
	if n := direct.Load(); n != 0 {
		t.Errorf("%d requests bypassed the proxy, want 0", n)
	}
}

package api

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/internal/auth"
	"github.com/bucketbrigade/brigade/api/internal/wire"
	"github.com/bucketbrigade/brigade/fsm"
)

// TestCallsAreLimited sends as much as one token may, and more. Another token is not made to wait.
func TestCallsAreLimited(t *testing.T) {
	var now atomic.Int64
	b := newBench(t, func(c *Config) { c.Now = func() time.Time { return time.Unix(0, now.Load()) } })
	b.server.limits.calls = newRateLimiters(5, time.Second)
	b.server.limits.probes = newRateLimiters(5, time.Second)
	ann, bob := b.hold("ann", fsm.Viewer, 0), b.hold("bob", fsm.Viewer, 0)
	ask := func(path string, token client.Token) (*http.Response, string) {
		return b.request(http.MethodGet, path, "", map[string]string{"Authorization": "Bearer " + auth.Bearer(token)})
	}
	for _, path := range []string{"/v1/node", healthPath} {
		for i := range 5 {
			if resp, _ := ask(path, ann); resp.StatusCode != 200 {
				t.Fatalf("%s, request %d: status = %s, want 200", path, i, resp.Status)
			}
		}
		if resp, body := ask(path, ann); resp.StatusCode != 429 || resp.Header.Get("Retry-After") != "1" || resp.Close {
			t.Errorf("%s, one more: %s, %v: %s", path, resp.Status, resp.Header, body)
		}
	}
	if resp, _ := ask("/v1/node", bob); resp.StatusCode != 200 {
		t.Errorf("another token: %s", resp.Status)
	}
	now.Add(int64(time.Second))
	if resp, _ := ask("/v1/node", ann); resp.StatusCode != 200 {
		t.Errorf("a second later: %s", resp.Status)
	}
}

// serve serves a bench as a node does, with shorter times where a test needs them.
func (b *bench) serve(change func(*http.Server), l net.Listener) {
	b.t.Helper()
	server := HTTPServer(b.server.Handler(), slog.New(slog.DiscardHandler))
	change(server)
	served := make(chan error, 1)
	go func() { served <- server.Serve(l) }()
	b.t.Cleanup(func() {
		if err := server.Close(); err != nil {
			b.t.Error(err)
		}
		<-served
	})
}

func listenLocal(t *testing.T) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func dial(t *testing.T, l net.Listener) net.Conn {
	t.Helper()
	c, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	if err := c.SetDeadline(time.Now().Add(2 * time.Minute)); err != nil {
		t.Fatal(err)
	}
	return c
}

// TestConnectionsAreLimited opens more than may be open.
func TestConnectionsAreLimited(t *testing.T) {
	b := newBench(t)
	l := limitConnections(listenLocal(t), nil).(*limitedListener)
	if l.Conns.Max != 1024 || l.Conns.MaxPerKey != 256 {
		t.Errorf("%d, %d of one", l.Conns.Max, l.Conns.MaxPerKey)
	}
	l.Conns.MaxPerKey = 3
	b.serve(func(*http.Server) {}, l)
	answers := func(c net.Conn) error {
		if _, err := fmt.Fprintf(c, "GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n"); err != nil {
			return err
		}
		resp, err := http.ReadResponse(bufio.NewReader(c), nil)
		if err != nil {
			return err
		}
		return resp.Body.Close()
	}
	var open []net.Conn
	for range 3 {
		c := dial(t, l)
		if err := answers(c); err != nil {
			t.Fatal(err)
		}
		open = append(open, c)
	}
	if err := answers(dial(t, l)); err == nil {
		t.Error("one more connection is served")
	}
	if err := open[0].Close(); err != nil {
		t.Fatal(err)
	}
	b.eventually("there is room again", func() bool { return answers(dial(t, l)) == nil })
}

// TestSlowClients keep a connection open and send nothing, half a header, half a body, or nothing after an answer.
func TestSlowClients(t *testing.T) {
	b := newBench(t)
	whole := HTTPServer(nil, slog.New(slog.DiscardHandler))
	if whole.ReadHeaderTimeout != 5*time.Second || whole.ReadTimeout != 30*time.Second || whole.WriteTimeout != 60*time.Second ||
		whole.IdleTimeout != 2*time.Minute || whole.MaxHeaderBytes != maxHeader {
		t.Errorf("HTTPServer() = %+v, want timeouts of 5s (header), 30s (read), 60s (write) and 2m (idle), and MaxHeaderBytes %d",
			whole, maxHeader)
	}
	authorized := "Host: x\r\nAuthorization: Bearer " + auth.Bearer(b.token) + "\r\n"
	for name, sent := range map[string]string{
		"nothing":     "",
		"half header": "GET /healthz HTTP/1.1\r\nHos",
		"half body":   "POST /v1/jobs HTTP/1.1\r\n" + authorized + "Content-Length: 100\r\n\r\n{",
		"idle":        "GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n",
	} {
		// In real time, limits that a test can wait for would also cut off a client or a server that is only held up.
		synctest.Test(t, func(t *testing.T) {
			c, accepted := net.Pipe()
			defer c.Close()
			l := make(pipes, 1)
			l <- accepted
			server := HTTPServer(b.server.Handler(), slog.New(slog.DiscardHandler))
			go server.Serve(l)
			defer server.Close()
			if err := c.SetDeadline(time.Now().Add(time.Hour)); err != nil {
				t.Fatal(err)
			}
			if _, err := io.WriteString(c, sent); err != nil {
				t.Fatal(err)
			}
			answer, err := io.ReadAll(c) // until the server closes it
			if err != nil {
				t.Errorf("%s: ReadAll() = %v, want the server to close the connection", name, err)
			}
			if name == "half body" && !strings.Contains(string(answer), "body is incomplete") {
				t.Errorf(`%s: response = %s, want "body is incomplete"`, name, answer)
			}
		})
	}
}

// pipes is a listener that accepts what is sent to it.
type pipes chan net.Conn

func (p pipes) Accept() (net.Conn, error) {
	c, open := <-p
	if !open {
		return nil, net.ErrClosed
	}
	return c, nil
}

func (p pipes) Close() error   { close(p); return nil }
func (p pipes) Addr() net.Addr { return &net.TCPAddr{} }

// TestEventsOutliveTimeouts follows events for longer than any other request may take.
func TestEventsOutliveTimeouts(t *testing.T) {
	b := newBench(t)
	l := listenLocal(t)
	b.serve(func(s *http.Server) { s.ReadTimeout, s.WriteTimeout = 50*time.Millisecond, 50*time.Millisecond }, l)
	b.http.URL = "http://" + l.Addr().String()
	stream := b.listen(b.token, "")
	stream.next(client.EventReset, nil)
	over := time.After(300 * time.Millisecond)
	for waiting := true; waiting; {
		select {
		case _, ok := <-stream.got:
			if !ok {
				t.Fatal("the stream ends")
			}
		case <-over:
			waiting = false
		}
	}
	b.bring(fsm.Running)
	stream.next(client.EventJob, nil)
}

func TestHeadersAreLimited(t *testing.T) {
	b := newBench(t)
	l := listenLocal(t)
	b.serve(func(*http.Server) {}, l)
	b.http.URL = "http://" + l.Addr().String()
	if resp, _ := b.request(http.MethodGet, "/v1/node", "", map[string]string{"X-Large": strings.Repeat("x", 2*maxHeader)}); resp.StatusCode != 431 {
		t.Errorf("status with an oversized header = %s, want 431", resp.Status)
	}
}

// TestPaths sends what a mux would answer by itself.
func TestPaths(t *testing.T) {
	b := newBench(t)
	for _, test := range []struct {
		method, path string
		status       int
		allow        string
	}{
		{"GET", "//v1/jobs", 404, ""}, {"GET", "/v1/../v1/jobs", 404, ""}, {"GET", "/v1/jobs/", 404, ""}, {"GET", "/", 404, ""},
		{"GET", "/v1/jobs/..%2fsettings", 404, ""},
		{"DELETE", "/v1/settings", 405, "GET, PUT"}, {"OPTIONS", "/v1/jobs", 405, "GET, POST"}, {"BREW", "/v1/jobs", 405, "GET, POST"},
		{"POST", "/openapi.json", 405, "GET"}, {"POST", "/healthz", 405, "GET"},
	} {
		resp, body := b.request(test.method, test.path, "", nil)
		if resp.StatusCode != test.status || resp.Header.Get("Allow") != test.allow {
			t.Errorf("%s %s = %s, Allow %q: %s; want %d, Allow %q",
				test.method, test.path, resp.Status, resp.Header.Get("Allow"), body, test.status, test.allow)
		}
	}
	if resp, _ := b.request(http.MethodHead, "/v1/jobs", "", nil); resp.StatusCode != 200 {
		t.Errorf("HEAD /v1/jobs = %s, want 200", resp.Status)
	}
}

// TestBodies sends bodies that are wrong in every way.
func TestBodies(t *testing.T) {
	b := newBench(t)
	for name, test := range map[string]struct {
		path, media, body string
		status            int
		code, field       string
	}{
		"form":            {"/v1/tokens", "application/x-www-form-urlencoded", `{"name":"x"}`, 415, client.CodeMediaType, ""},
		"not a kind":      {"/v1/tokens", ";;", `{"name":"x"}`, 415, client.CodeMediaType, ""},
		"YAML":            {"/v1/tokens", "application/yaml", `name: x`, 415, client.CodeMediaType, ""},
		"nothing":         {"/v1/tokens", "", "", 400, client.CodeMalformed, ""},
		"half":            {"/v1/tokens", wire.MediaJSON, `{"name":"x"`, 400, client.CodeMalformed, ""},
		"no JSON":         {"/v1/tokens", wire.MediaJSON, `name`, 400, client.CodeMalformed, ""},
		"unknown field":   {"/v1/tokens", wire.MediaJSON, `{"name":"x","sudo":true}`, 400, client.CodeUnknownField, "sudo"},
		"wrong type":      {"/v1/tokens", wire.MediaJSON, `{"name":7}`, 400, client.CodeWrongType, "name"},
		"list":            {"/v1/tokens", wire.MediaJSON, `[]`, 400, client.CodeWrongType, ""},
		"wrong inside":    {"/v1/settings", wire.MediaJSON, `{"settings":{"a":{}}}`, 400, client.CodeWrongType, "settings"},
		"with parameters": {"/v1/tokens", "application/json; charset=utf-8", `{"name":"x","role":"root"}`, 400, client.CodeBadRequest, ""},
		"job in YAML":     {"/v1/jobs", "application/yaml", `{"id":"y"}`, 201, "", ""},
		"job as a form":   {"/v1/jobs", "multipart/form-data; boundary=x", `{"id":"y"}`, 415, client.CodeMediaType, ""},
	} {
		method := http.MethodPost
		if test.path == "/v1/settings" {
			method = http.MethodPut
		}
		resp, body := b.request(method, test.path, test.body, map[string]string{"Content-Type": test.media})
		var p client.Problem
		if err := json.Unmarshal([]byte(body), &p); err != nil || resp.StatusCode != test.status || p.Code() != test.code || p.Field != test.field {
			t.Errorf("%s: response = %s: %s; want status %d, code %q and field %q",
				name, resp.Status, body, test.status, test.code, test.field)
		}
	}
}

// TestVersions has clients of other versions ask for what this node does not know.
func TestVersions(t *testing.T) {
	follower, _, _ := pair(t)
	for name, test := range map[string]struct {
		method, path, body, version string
		named                       bool
	}{
		"field, at the leader": {"POST", "/v1/tokens", `{"name":"x","colour":"red"}`, "0.1.0", true},
		"route that is gone":   {"GET", "/v1/gone", "", "0.1.0", true},
		"method":               {"PATCH", "/v1/jobs", "", "0.1.0", true},
		"same version":         {"GET", "/v1/gone", "", "2.0.0", false},
		"no version":           {"GET", "/v1/gone", "", "", false},
		"something else":       {"GET", "/v1/jobs/none", "", "0.1.0", false},
		"not printable":        {"GET", "/v1/gone", "", strings.Repeat("x", 200), true},
	} {
		resp, body := follower.request(test.method, test.path, test.body, map[string]string{client.VersionHeader: test.version})
		var p client.Problem
		if err := json.Unmarshal([]byte(body), &p); err != nil {
			t.Fatal(err)
		}
		said := strings.Contains(p.Detail, "this node runs brigade 2.0.0, but the client is version ") && p.NodeVersion == "2.0.0"
		if said != test.named || len(p.ClientVersion) > maxName || resp.Header.Get(client.VersionHeader) != "2.0.0" {
			t.Errorf("%s: response = %s: %s; want version header 2.0.0, a bounded client version, and versions named = %v",
				name, resp.Status, body, test.named)
		}
	}
	if resp, body := follower.request("GET", "/v1/gone", "", map[string]string{client.VersionHeader: "0.1.0", "Authorization": ""}); resp.Header.Get(client.VersionHeader) != "" ||
		strings.Contains(body, "2.0.0") {
		t.Errorf("strangers are told the version: %v %s", resp.Header, body)
	}
	follower.client.Version = "1.9.9"
	_, err := follower.client.StepKey(t.Context(), "gone", nil) // There is no such route.
	if err == nil || !strings.Contains(err.Error(), "the client is version 1.9.9") {
		t.Error(err)
	}
}

// narrow takes connections with buffers that are soon full.
type narrow struct{ net.Listener }

func (n narrow) Accept() (net.Conn, error) {
	c, err := n.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return c, c.(*net.TCPConn).SetWriteBuffer(4 << 10)
}

// TestSlowListenersAreDropped follows events and does not read them.
func TestSlowListenersAreDropped(t *testing.T) {
	t.Parallel()
	b := newBench(t, func(c *Config) { c.Patience = 100 * time.Millisecond })
	l := listenLocal(t)
	b.serve(func(*http.Server) {}, narrow{l})
	c := dial(t, l)
	if err := c.(*net.TCPConn).SetReadBuffer(4 << 10); err != nil {
		t.Fatal(err)
	}
	if _, err := fmt.Fprintf(c, "GET /v1/events HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer %s\r\n\r\n", auth.Bearer(b.token)); err != nil {
		t.Fatal(err)
	}
	following := func() int {
		return b.server.waiting.count.Total()
	}
	b.eventually("the stream has begun", func() bool { return following() == 1 })
	jobs := 0
	b.eventually("the stream is given up", func() bool {
		for range 100 {
			b.must(fsm.SubmitJob{ID: fmt.Sprintf("a-job-with-a-long-name-to-fill-the-buffers-%d", jobs), Nonce: testNonce, Kind: "copy", Spec: []byte(`{}`)})
			jobs++
		}
		return following() == 0
	})
	t.Logf("given up after %d jobs", jobs)
}

// Total returns the current number of users.
func (c *connCounter[K]) Total() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.total
}

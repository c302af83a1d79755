//go:build integration && linux

package gate

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/tlstest"
)

// observation is how long a test watches for something that must not happen.
const observation = 300 * time.Millisecond

// fixture is a gate in front of two web servers that respond with their names. They show exactly
// which requests arrive, and keep those for the path /slow in flight until finishSlow is called.
type fixture struct {
	*Gate
	t          *testing.T
	deadline   int // in seconds; the default is too long for a hold to lapse
	client     *http.Client
	finishSlow func()

	mu       sync.Mutex
	arrivals []string // for example, "old PUT /key"
}

// newFixture starts the servers and the gate. The servers use TLS if cert is not nil.
func newFixture(t *testing.T, o Options, cert *tlstest.Certificate) *fixture {
	t.Helper()
	slow := make(chan struct{})
	f := &fixture{t: t, deadline: 3600, finishSlow: sync.OnceFunc(func() { close(slow) })}
	f.client = &http.Client{Timeout: timeout, Transport: &http.Transport{DisableKeepAlives: true}}
	serve := func(name string) string {
		handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if _, err := io.Copy(io.Discard, r.Body); err != nil {
				return
			}
			f.mu.Lock()
			f.arrivals = append(f.arrivals, name+" "+r.Method+" "+r.RequestURI)
			f.mu.Unlock()
			if r.URL.Path == "/slow" {
				<-slow
			}
			w.Header().Set("Served-By", name)
		})
		if cert != nil {
			return cert.Serve(t, handler, nil)
		}
		server := httptest.NewServer(handler)
		t.Cleanup(server.Close)
		return server.URL
	}
	o.Old, o.New = serve("old"), serve("new")
	f.Gate = Start(t, o)
	t.Cleanup(f.finishSlow)
	return f
}

func plainFixture(t *testing.T) *fixture {
	t.Helper()
	t.Parallel()
	return newFixture(t, Options{}, nil)
}

func (f *fixture) arrived() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.arrivals)
}

func (f *fixture) program() driver.Program {
	return driver.Program{Path: f.Program, Env: []string{fmt.Sprint("BRIGADE_SWITCH_DEADLINE=", f.deadline)}}
}

func (f *fixture) begin(step string) *driver.Captured {
	f.t.Helper()
	run, err := driver.Capture(f.program().Command(f.t.Context(), step))
	must(f.t, err)
	return run
}

// run runs the steps in order, and requires the exit code of each.
func (f *fixture) run(code int, steps ...string) {
	f.t.Helper()
	for _, step := range steps {
		if got := f.begin(step).Result(); got.Code != code {
			f.t.Fatalf("haproxy-switch %s exited with %d, want %d: %s", step, got.Code, code, got.Stderr)
		}
	}
}

func (f *fixture) waitForHold(want string) {
	f.t.Helper()
	waitFor(f.t, "hold="+want, func() bool {
		_, hold := f.Status(f.t)
		return hold == want
	})
}

// do sends a request such as "PUT /key". It returns the name of the server that responded, or the
// failure.
func (f *fixture) do(line string) string {
	method, path, _ := strings.Cut(line, " ")
	req, err := http.NewRequest(method, f.URL+path, nil)
	if err != nil {
		return err.Error()
	}
	resp, err := f.client.Do(req)
	if err != nil {
		return err.Error()
	}
	resp.Body.Close()
	server, header := resp.Header.Get("Served-By"), resp.Header.Get("Brigade-Gate")
	if server != header {
		return fmt.Sprintf("status %d with Brigade-Gate: %s", resp.StatusCode, header)
	}
	return server
}

// expect requires that the requests reach a server.
func (f *fixture) expect(server string, lines ...string) {
	f.t.Helper()
	for _, line := range lines {
		if got := f.do(line); got != server {
			f.t.Fatalf("%s: got %q, want %q", line, got, server)
		}
	}
}

// pending sends requests, and requires that they get no response for now. The function that it
// returns waits for the responses, and requires that they come from a server.
func (f *fixture) pending(lines ...string) (expect func(server string)) {
	f.t.Helper()
	results := make(chan [2]string, len(lines))
	for _, line := range lines {
		go func() { results <- [2]string{line, f.do(line)} }()
	}
	select {
	case got := <-results:
		f.t.Fatalf("%s: got %q, want it to wait", got[0], got[1])
	case <-time.After(observation):
	}
	return func(server string) {
		f.t.Helper()
		for range lines {
			if got := <-results; got[1] != server {
				f.t.Fatalf("%s: got %q, want %q", got[0], got[1], server)
			}
		}
	}
}

// inFlight is like pending, for a request for /slow that has reached the old server.
func (f *fixture) inFlight(line string) (expect func(server string)) {
	f.t.Helper()
	expect = f.pending(line)
	waitFor(f.t, line, func() bool { return slices.Contains(f.arrived(), "old "+line) })
	return expect
}

//go:build integration

package localcmd_test

import (
	"maps"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/s3op"
	"github.com/bucketbrigade/brigade/test/sink"
)

// roundTrip counts concurrent requests by server and kind.
type roundTrip map[string]int

// lockstep holds the requests of each round trip until all of them have arrived. A client that sends
// one of them only after the response to another is therefore stuck, however fast the machine is.
type lockstep struct {
	t     *testing.T
	minio bool // the servers call themselves MinIO, whose listings can hide keys

	mu      sync.Mutex
	left    []roundTrip // the current round trip, and those after it
	arrived roundTrip
	release chan struct{} // closed when the current round trip is complete
}

// arrive counts a request, and returns a channel that is closed when it may be served.
func (l *lockstep) arrive(kind string) <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	release := l.release
	l.arrived[kind]++
	switch {
	case l.t.Failed():
	case len(l.left) == 0 || l.arrived[kind] > l.left[0][kind]:
		l.t.Errorf("concurrent requests = %v, want the first of %v", l.arrived, l.left)
	case !maps.Equal(l.arrived, l.left[0]):
		return release
	default:
		l.left = l.left[1:]
	}
	close(release)
	l.arrived, l.release = roundTrip{}, make(chan struct{})
	return release
}

// serve starts a distant server, and returns the options that select it in a URL.
func (l *lockstep) serve(name string) string {
	bucket := sink.New(sink.Options{Latency: 60 * time.Millisecond, MinIO: l.minio})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case <-l.arrive(name + " " + requestKind(r)):
		case <-time.After(20 * time.Second):
			l.arrive("timeout")
		}
		bucket.ServeHTTP(w, r)
	}))
	l.t.Cleanup(server.Close)
	return endpointOptions + server.URL
}

func requestKind(r *http.Request) string {
	switch q := s3op.Parse(r); {
	case q.Key != "":
		return r.Method
	case q.Query.Has("list-type"):
		return "list"
	}
	return "setting"
}

// The table is that of "Round trips of a short pass" in tools/bench/README.md.
func TestShortPassTakesSixRoundTrips(t *testing.T) {
	t.Run("unknown servers", func(t *testing.T) { checkSixRoundTrips(t, false) })
	t.Run("MinIO", func(t *testing.T) { checkSixRoundTrips(t, true) })
}

func checkSixRoundTrips(t *testing.T, minio bool) {
	servers := &lockstep{t: t, minio: minio, arrived: roundTrip{}, release: make(chan struct{}), left: []roundTrip{
		{"source list": 1, "destination list": 1, "source setting": 3},
		{"source list": 1, "destination list": 1},
		{"source list": 2, "destination list": 1, "source GET": 1},
		{"source list": 1, "source GET": 99, "destination PUT": 1},
		{"destination PUT": 99},
		{"destination list": 1},
	}}
	copyBucket(t, "s3://syn100-4096/"+servers.serve("source"), "s3://copy/"+servers.serve("destination"))
	servers.mu.Lock()
	defer servers.mu.Unlock()
	if len(servers.left) > 0 {
		t.Errorf("round trips left after the pass = %v, want none", servers.left)
	}
}

// A short pass starts to copy before it knows that the listing has ended, and reads its first object early.
func TestShortPassSurvivesAFalseEndAndAFailedEarlyRead(t *testing.T) {
	t.Parallel()
	objects, copies := sink.New(sink.Options{Latency: 60 * time.Millisecond}), sink.New(sink.Options{})
	var reads atomic.Int64
	source := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch kind := requestKind(r); {
		case kind == "list" && !r.URL.Query().Has("start-after"):
			r.URL.Path, r.RequestURI = "/syn4-100", "/syn4-100?"+r.URL.RawQuery
		case kind == http.MethodGet && reads.Add(1) == 1:
			w.WriteHeader(http.StatusInternalServerError)
			return
		}
		objects.ServeHTTP(w, r)
	}))
	defer source.Close()
	destination := httptest.NewServer(copies)
	defer destination.Close()
	copyBucket(t, "s3://syn10-100/"+endpointOptions+source.URL, "s3://copy/"+endpointOptions+destination.URL)
	if got := copies.Stats().Objects; got != 10 || reads.Load() != 11 {
		t.Errorf("copied %d objects with %d reads, want 10 with 11", got, reads.Load())
	}
}

// endpointOptions is the query of a bucket's URL, up to the address of its server.
const endpointOptions = "?region=us-east-1&endpoint="

func copyBucket(t *testing.T, from, to string) {
	t.Helper()
	b := treetest.NewBench(t)
	for _, side := range []string{"BRIGADE_SRC_", "BRIGADE_DST_"} {
		b.Env[side+"ACCESS_KEY"], b.Env[side+"SECRET_KEY"] = "access", "secret"
	}
	b.Run(exitcode.OK, "import", "--yes", from, to)
}

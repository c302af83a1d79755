//go:build integration

package e2e_test

import (
	"context"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/faults"
	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/test/s3op"
	"github.com/bucketbrigade/brigade/test/sink"
)

// newSink starts a synthetic server in this process that keeps contents, with one bucket.
func newSink(t *testing.T) *bucket {
	t.Helper()
	server := httptest.NewServer(sink.New(sink.Options{Keep: 64 << 20}))
	t.Cleanup(server.Close)
	return &bucket{name: "bucket", access: "ak", secret: "sk", url: server.URL, client: clientOf(server.URL, "ak", "sk")}
}

// maxMemory is what a run may use with default settings, in bytes.
const maxMemory = 256 << 20

// Descriptors in use stay below what requests in flight explain.
func TestDescriptorsAreBounded(t *testing.T) {
	needs.Root(t, "the program disables core dumps, which hides its descriptors from other users")
	source, b := filepath.Join(t.TempDir(), "source"), newBucket(t)
	writeFiles(t, source, 1500, 2000)
	p := b.behind(t)
	counted := make(chan struct{}) // The run must not end before the last count.
	p.Add(faults.Rule{Ops: []s3op.Operation{s3op.PutObject}, Key: "d001/f001499", Fault: faults.Fault{Until: counted}})
	p.Add(faults.Rule{Ops: []s3op.Operation{s3op.PutObject}, Fault: faults.Fault{Latency: 10 * time.Millisecond}})
	c := command{env: b.env("DST")}
	run := c.start(t, "import", source, b.location(""), "--yes", "--concurrency", fmt.Sprint(concurrency))
	most := 0
	for n := 100; n <= 1400; n += 100 {
		ctx, cancel := context.WithTimeout(t.Context(), runTimeout)
		if err := p.Wait(ctx, s3op.PutObject, n); err != nil {
			t.Fatal(err)
		}
		cancel()
		entries, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", run.PID()))
		if err != nil {
			t.Fatal(err)
		}
		most = max(most, len(entries))
	}
	close(counted)
	run.wait().want(t, 0)
	// A file and a connection for each request in flight, and some for the node itself.
	if limit := 2*concurrency + 64; most > limit {
		t.Errorf("%d descriptors open, want at most %d", most, limit)
	}
}

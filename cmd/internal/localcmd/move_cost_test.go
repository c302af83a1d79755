//go:build integration

package localcmd_test

import (
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	fakes3 "github.com/bucketbrigade/brigade/test/fakes/s3"
)

// countedMinIO starts a server that behaves like MinIO and adds its requests to the counter. It
// returns the location of a prefix.
func countedMinIO(t *testing.T, requests *atomic.Int64) func(prefix string) string {
	server := fakes3.New(fakes3.Habits{MinIO: true})
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		from, copies := strings.CutPrefix(r.Header.Get("X-Amz-Copy-Source"), "bucket/")
		if !copies {
			server.ServeHTTP(w, r)
			return
		}
		copied := *server.Get(from)
		copied.Key = strings.TrimPrefix(r.URL.Path, "/bucket/")
		if err := server.Put(&copied, nil); err != nil {
			t.Errorf("copy %s: %v", from, err)
		}
		fmt.Fprintf(w, "<CopyObjectResult><ETag>%s</ETag></CopyObjectResult>", copied.ETag)
	}))
	t.Cleanup(front.Close)
	return func(prefix string) string {
		return "s3://bucket/" + prefix + "?region=us-east-1&anonymous=true&endpoint=" + front.URL
	}
}

// TestRequestsOfAMove moves the same objects along each route in turn. Each has a directory of its
// own.
func TestRequestsOfAMove(t *testing.T) {
	t.Parallel()
	const objects, fixed = 250, 60
	b := moveBench(t)
	for i := range objects - filesIn(b.Src) {
		b.Write(fmt.Sprintf("dir%03d/file.bin", i), "\x00\x01")
	}
	var requests atomic.Int64
	first, second := countedMinIO(t, &requests), countedMinIO(t, &requests)
	from := b.Src
	for _, route := range []struct {
		name, to string
		budget   int64 // requests per object
	}{
		{"disk to S3", first("a/"), 2}, {"S3 to S3", second("b/"), 6}, {"within a bucket", second("c/"), 6}, {"S3 to disk", b.Dst, 4},
	} {
		var plan struct{ Requests map[string]float64 }
		stdout, _ := b.Run(exitcode.OK, "plan", from, route.to, "--set=move.enabled=true", "--json")
		if err := json.Unmarshal([]byte(stdout), &plan); err != nil {
			t.Fatal(err)
		}
		planned := 0.0
		for _, n := range plan.Requests {
			planned += n
		}
		requests.Store(0)
		var job struct{ Objects struct{ Moved int } }
		stdout, _ = b.Run(exitcode.OK, "move", from, route.to, atOnce, "--yes", "--json")
		if err := json.Unmarshal([]byte(stdout), &job); err != nil {
			t.Fatal(err)
		}
		moved, sent := job.Objects.Moved, requests.Load()
		if moved != objects || sent > route.budget*objects+fixed {
			t.Errorf("%s: moving %d of %d objects took %d requests, want at most %d each", route.name, moved, objects, sent, route.budget)
		}
		if math.Abs(planned/float64(sent)-1) > 0.2 {
			t.Errorf("%s: the plan has %v requests, want within 20%% of %d", route.name, planned, sent)
		}
		from = route.to
	}
}

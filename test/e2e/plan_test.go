//go:build integration

package e2e_test

import (
	"encoding/json"
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/figure"
	"github.com/bucketbrigade/brigade/test/sink"
)

// TestPlanForetellsTheRun holds plans against the runs that follow, without a limit of bandwidth. The servers are slow, so that they
// set the pace and not this machine.
func TestPlanForetellsTheRun(t *testing.T) {
	busy.Parallel(t)
	for name, c := range map[string]struct {
		bucket    string
		oneServer bool
		flags     []string
	}{
		"small objects": {bucket: "syn600-1024"},
		"by the store":  {bucket: "syn900-1024", oneServer: true},
		"in parts":      {bucket: "syn150-200000", flags: []string{"--set", "multipart.threshold=100KiB"}},
	} {
		t.Run(name, func(t *testing.T) {
			parallelInCI(t)
			var requests atomic.Int64
			serve := func() string {
				s3 := sink.New(sink.Options{Latency: 400 * time.Millisecond})
				server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					requests.Add(1)
					s3.ServeHTTP(w, r)
				}))
				t.Cleanup(server.Close)
				return server.URL
			}
			src := bucket{name: c.bucket, access: "access", secret: "secret", url: serve()}
			dst := src
			if dst.name = "copy"; !c.oneServer {
				dst.url = serve()
			}
			run := command{env: src.env("SRC", "DST")}
			args := append([]string{src.location(""), dst.location(""), "--json"}, c.flags...)
			var plan struct {
				Requests struct{ List, Read, Write float64 }
				Seconds  float64
			}
			if err := json.Unmarshal([]byte(run.run(t, slices.Concat([]string{"plan"}, args)...).want(t, 0).Stdout), &plan); err != nil {
				t.Fatal(err)
			}
			requests.Store(0)
			took := run.run(t, slices.Concat([]string{"import", "--yes"}, args)...).want(t, 0).Elapsed.Seconds()
			told, sent := plan.Requests.List+plan.Requests.Read+plan.Requests.Write, float64(requests.Load())
			t.Logf("plan: %.0f requests, %.0f s; run: %.0f requests, %.1f s", told, plan.Seconds, sent, took)
			if math.Abs(told-sent) > 0.05*sent {
				t.Error("want the requests within 5 %")
			}
			figure.Check(t, math.Abs(plan.Seconds-took) <= 0.3*took, "the plan has %.0f s, want within 30%% of %.1f s", plan.Seconds, took)
		})
	}
}

// TestPlanNamesWhatIsRefused: the destination's own rules decide, and its prefix counts.
func TestPlanNamesWhatIsRefused(t *testing.T) {
	busy.Parallel(t)
	src, dst := t.TempDir(), newBucket(t)
	for _, name := range []string{"good", "latin\xe9", strings.Repeat("n", 250)} {
		if err := os.WriteFile(filepath.Join(src, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	run := command{env: dst.env("DST")}
	out := run.run(t, "plan", src, dst.location(strings.Repeat("folder/", 120))).want(t, 0).Stdout
	for _, want := range []string{"1  copied", "1  rejected: the key is not valid UTF-8", "1  rejected: the key is 1090 bytes long"} {
		if !strings.Contains(out, want) {
			t.Errorf("%q is not in\n%s", want, out)
		}
	}
}

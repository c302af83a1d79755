//go:build integration && figures

package cluster_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/test/sink"
)

// arrivals are what came to a server, requests or bytes, by when it came.
type arrivals struct {
	mu   sync.Mutex
	at   []time.Time
	size []float64
	sum  float64
}

func (a *arrivals) add(n float64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.at, a.size, a.sum = append(a.at, time.Now()), append(a.size, n), a.sum+n
}

func (a *arrivals) total() float64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.sum
}

// busiest is the most that came within any time so long, a second.
func (a *arrivals) busiest(window time.Duration) float64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	most, in, first := 0.0, 0.0, 0
	for i, at := range a.at {
		for in += a.size[i]; at.Sub(a.at[first]) > window; first++ {
			in -= a.size[first]
		}
		most = max(most, in/window.Seconds())
	}
	return most
}

// stingy answers 503 to what comes above a rate within a second of the clock; 0 refuses nothing.
type stingy struct {
	http.Handler
	most     int
	requests arrivals
	refused  arrivals

	mu     sync.Mutex
	second int64
	n      int
}

// ServeHTTP counts a request, and answers it or not.
func (r *stingy) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	r.requests.add(1)
	r.mu.Lock()
	if now := time.Now().Unix(); now != r.second {
		r.second, r.n = now, 0
	}
	r.n++
	over := r.most > 0 && r.n > r.most
	r.mu.Unlock()
	if !over {
		r.Handler.ServeHTTP(w, req)
		return
	}
	r.refused.add(1)
	w.Header().Set("Content-Type", "application/xml")
	w.WriteHeader(http.StatusServiceUnavailable)
	_, _ = fmt.Fprint(w, "<Error><Code>SlowDown</Code><Message>Please reduce your request rate.</Message></Error>")
}

// copyTo has a cluster copy a synthetic bucket to a server. Its objects have so many bytes, and are more than it gets through with.
func copyTo(t *testing.T, at *node, to, objects string, more ...string) *job {
	t.Helper()
	from := servers.Count(t, sink.New(sink.Options{}))
	side := func(bucket, url string) string {
		return fmt.Sprintf(`{url: "s3://%s/?endpoint=%s&region=us-east-1&path_style=true", access_key: a, secret_key: b}`, bucket, url)
	}
	text := fmt.Sprintf("id: measured\nsource: %s\ndestination: %s\ntask: {objects: 500}\n%s\n", side(objects, from.URL), side("to", to), strings.Join(more, "\n"))
	path := filepath.Join(t.TempDir(), "job.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	at.must(t, "ctl", "add", path)
	return &job{id: "measured"}
}

// startUncapped starts a cluster whose nodes have the default concurrency.
func startUncapped(t *testing.T, nodes int) *cluster {
	t.Helper()
	c := newCluster(t, nodes)
	for _, n := range c.nodes {
		uncapped(n).start(t)
	}
	c.waitWhole(t)
	return c
}

func uncapped(n *node) *node {
	if i := slices.Index(n.args, "--concurrency"); i >= 0 {
		n.args = slices.Delete(n.args, i, i+2)
	}
	return n
}

// wantHeldBack waits until status and report name a bottleneck.
func wantHeldBack(t *testing.T, at *node, by string) {
	t.Helper()
	for _, verb := range []string{"status", "report"} {
		eventually(t, verb+" names "+by, func() bool {
			out := string(at.must(t, "ctl", verb, "measured"))
			return strings.Contains(out, "bottleneck "+by) || strings.Contains(out, "bottleneck: "+by)
		})
	}
}

// TestLimitsMeasured holds limits over three nodes against what comes to the destination: never above 5 % more within any 10 s, and at least
// 95 % again 20 s after a node joined, one died, and the leader did. It takes minutes and holds wall times, so only `make limits` builds it.
func TestLimitsMeasured(t *testing.T) {
	for _, test := range []struct {
		name, objects, limits, named string
		limit                        float64
	}{
		{"20 MB a second", "syn20000-262144", "limits: {bandwidth: 20MB}", "the bandwidth limit of the job", 20e6},
		{"300 requests a second", "syn90000-4096", "", "the request rate limit of s3://127.0.0.1", 300},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := startUncapped(t, 3)
			leader, others := c.leader(t)
			counted := &stingy{Handler: sink.New(sink.Options{})}
			to := servers.Count(t, counted)
			total, busiest := func() float64 { return float64(to.Total()) }, to.Busiest
			if test.limits == "" {
				total, busiest = counted.requests.total, counted.requests.busiest
				leader.must(t, "ctl", "set", "endpoint.to.url=s3://"+strings.TrimPrefix(to.URL, "http://"), "endpoint.to.requests=300")
			}
			copyTo(t, leader, to.URL, test.objects, test.limits)
			rate := func(when string) {
				t.Helper()
				<-time.After(20 * time.Second)
				before, begin := total(), time.Now()
				<-time.After(10 * time.Second)
				part := (total() - before) / time.Since(begin).Seconds() / test.limit
				t.Logf("%s: %.3f of the limit", when, part)
				if part < 0.95 {
					t.Errorf("%s: %.3f of the limit", when, part)
				}
			}
			rate("three nodes")
			wantHeldBack(t, others[0], test.named)
			uncapped(c.addNode(t)).start(t)
			rate("after one joined")
			others[0].proc.Kill()
			rate("after one died")
			uncapped(others[0]).start(t) // two of three voters must be left
			rate("after it came back")
			leader, _ = c.leader(t)
			leader.proc.Kill()
			rate("after the leader died")
			most := busiest(10*time.Second) / test.limit
			t.Logf("within any 10 s at most %.3f of the limit", most)
			if most > 1.05 {
				t.Errorf("within 10 s %.3f of the limit", most)
			}
		})
	}
}

// TestRefusalsMeasured: an endpoint that answers 503 above 300 requests a second is made use of, and refuses little, for one node and for three.
func TestRefusalsMeasured(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint("nodes=", nodes), func(t *testing.T) {
			c := startUncapped(t, nodes)
			leader, _ := c.leader(t)
			to := &stingy{Handler: sink.New(sink.Options{}), most: 300}
			copyTo(t, leader, servers.Count(t, to).URL, "syn90000-4096")
			eventually(t, "requests come", func() bool { return to.requests.total() > 100 })
			const span = 40 * time.Second
			asked, refused := to.requests.total(), to.refused.total()
			<-time.After(span)
			asked, refused = to.requests.total()-asked, to.refused.total()-refused
			used, part := (asked-refused)/span.Seconds()/300, refused/asked
			t.Logf("%.3f of what it takes, %.3f refused", used, part)
			if used < 0.8 || part > 0.05 {
				t.Errorf("%.3f of what it takes, %.3f refused", used, part)
			}
			wantHeldBack(t, leader, "the destination, which is throttling requests")
		})
	}
}

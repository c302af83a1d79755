//go:build integration && figures

package cluster_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/sink"
)

// soakMark is how far a cluster had come at some time.
type soakMark struct {
	at       time.Time
	objects  int64
	cpu      float64 // seconds of all nodes
	resident []int   // the peak of each node so far, in MiB
}

func markSoak(t *testing.T, c *cluster, objects int64) soakMark {
	t.Helper()
	m := soakMark{at: time.Now(), objects: objects}
	for _, n := range c.nodes {
		field := func(file, after string, i int) int {
			text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", n.proc.PID(), file))
			_, rest, found := strings.Cut(string(text), after)
			if !found {
				t.Fatalf("%s has ended: %v", n.name, err)
			}
			value, _ := strconv.Atoi(strings.Fields(rest)[i])
			return value
		}
		m.cpu += float64(field("stat", ") ", 11)+field("stat", ") ", 12)) / 100 // utime and stime, in ticks
		m.resident = append(m.resident, field("status", "VmHWM:", 0)>>10)
	}
	return m
}

func (m soakMark) since(before soakMark) (perSecond, perCPUSecond float64) {
	n := float64(m.objects - before.objects)
	return n / m.at.Sub(before.at).Seconds(), n / (m.cpu - before.cpu)
}

// TestSoak has three nodes copy SOAK_OBJECTS objects of 1 KiB from one synthetic bucket to another: make soak. None may ever have 256 MiB
// resident, and the last fifth must cost about what the first did. That is judged by CPU time, which other load disturbs least.
func TestSoak(t *testing.T) {
	objects, err := strconv.ParseInt(os.Getenv("SOAK_OBJECTS"), 10, 64)
	if err != nil || objects < 100_000 {
		t.Skip("SOAK_OBJECTS is no number from 100000 up")
	}
	var written atomic.Int64
	side := func(bucket string) string {
		store := sink.New(sink.Options{Now: func() time.Time { return time.Now().Truncate(time.Second) }})
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPut {
				written.Add(1)
			}
			store.ServeHTTP(w, r)
		}))
		t.Cleanup(server.Close)
		return fmt.Sprintf(`{url: "s3://%s/?endpoint=%s&region=us-east-1&path_style=true", access_key: a, secret_key: b}`, bucket, server.URL)
	}
	path := filepath.Join(t.TempDir(), "job.yaml")
	text := fmt.Sprintf("id: soak\nsource: %s\ndestination: %s\n", side(fmt.Sprintf("syn%d-1024", objects)), side("to"))
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // of the servers, which share the machine with the nodes
	c := newCluster(t, 3)
	for _, n := range c.nodes {
		at := slices.Index(n.args, "--concurrency") // memory is measured with the default
		n.args = slices.Delete(n.args, at, at+2)
		n.start(t)
	}
	c.waitWhole(t)
	leader, _ := c.leader(t)
	leader.must(t, "ctl", "add", path)
	marks := []soakMark{markSoak(t, c, 0)}
	for i := range int64(10) {
		eventually(t, "another tenth", func() bool { return written.Load() >= objects*(i+1)/10 })
		m := markSoak(t, c, written.Load())
		rate, yield := m.since(marks[i])
		t.Logf("%9d objects: %5.0f a second, %5.0f a CPU second, at most %v MiB resident", m.objects, rate, yield, m.resident)
		marks = append(marks, m)
	}
	var d driver.Job
	eventually(t, "the end of the job", func() (ok bool) {
		d, ok = (&job{id: "soak"}).status(t, leader)
		return ok && d.State != "running"
	})
	if d.State != "succeeded" || d.Objects["copied"] != objects {
		t.Errorf("the job has %s: %v", d.State, d.Objects)
	}
	for i, peak := range markSoak(t, c, objects).resident {
		if peak >= 256 {
			t.Errorf("%s had %d MiB resident", c.nodes[i].name, peak)
		}
	}
	_, first := marks[2].since(marks[0])
	if _, last := marks[10].since(marks[8]); last < 0.85*first {
		t.Errorf("%.0f objects a CPU second at the end, %.0f at the start", last, first)
	}
}

//go:build integration

package cluster_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/figure"
	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/test/sink"
)

const (
	sharedLimit   = 6 << 20 // bytes a second, over all nodes
	limitWindow   = 8 * time.Second
	limitedSize   = 256 << 10
	limitedNumber = 1800 // objects, 75 s of them
)

// limited is a job with a limit between two servers that count.
type limited struct {
	*job
	to        *servers.Counted
	submitted time.Time
}

// addLimited submits the job at a node.
func addLimited(t *testing.T, at *node) *limited {
	t.Helper()
	from := servers.Count(t, sink.New(sink.Options{}))
	l := &limited{job: &job{id: "move"}, to: servers.Count(t, sink.New(sink.Options{}))}
	side := func(bucket, url string) string {
		return fmt.Sprintf(`{url: "s3://%s/?endpoint=%s&region=us-east-1&path_style=true", access_key: a, secret_key: b}`, bucket, url)
	}
	text := fmt.Sprintf("id: %s\nsource: %s\ndestination: %s\ntask: {objects: 20}\nlimits: {bandwidth: %d}\n",
		l.id, side(fmt.Sprintf("syn%d-%d", limitedNumber, limitedSize), from.URL), side("to", l.to.URL), sharedLimit)
	path := filepath.Join(t.TempDir(), "job.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	l.submitted = time.Now()
	at.must(t, "ctl", "add", path)
	return l
}

// waitWork waits until all nodes hold tasks, and a moment more for their shares.
func (l *limited) waitWork(t *testing.T, nodes ...*node) {
	t.Helper()
	eventually(t, "all nodes hold tasks", func() bool {
		m, ok := nodes[0].machines(t)
		for _, n := range nodes {
			if _, up := n.machines(t); !up {
				return false
			}
			ok = ok && m.Node(n.id(t)).Busy > 0
		}
		return ok
	})
	before := l.to.Total()
	eventually(t, "bytes of two seconds went by", func() bool { return l.to.Total()-before > 2*sharedLimit })
}

// measure checks that the job has not exceeded its limit since it was submitted, which no load can
// make it do. As a figure, it also checks the rate within a window.
func (l *limited) measure(t *testing.T, when string) {
	t.Helper()
	if total, most := l.to.Total(), 1.02*sharedLimit*time.Since(l.submitted).Seconds(); float64(total) > most {
		t.Errorf("%s: %d bytes have arrived, want at most %.0f", when, total, most)
	}
	if !figure.Enforced() {
		return
	}
	before, begin := l.to.Total(), time.Now()
	time.Sleep(limitWindow)
	part := float64(l.to.Total()-before) / time.Since(begin).Seconds() / sharedLimit
	figure.Check(t, part >= 0.85 && part <= 1.02, "%s: %.3f of the limit, want 0.85 to 1.02", when, part)
	peak := l.to.Busiest(5*time.Second) / sharedLimit
	figure.Check(t, peak <= 1.05, "%s: the busiest 5 s had %.3f of the limit, want at most 1.05", when, peak)
}

// TestLimitIsSharedOverNodes: the nodes of a cluster together keep to a job's limit and make use of it, also when one of
// them dies and one joins.
func TestLimitIsSharedOverNodes(t *testing.T) {
	parallel(t)
	c := startCluster(t, 3)
	leader, others := c.leader(t)
	l := addLimited(t, leader)
	l.waitWork(t, c.nodes...)
	if d, ok := l.status(t, others[0]); !ok || d.Limits.Bandwidth != sharedLimit {
		t.Errorf("the status tells a limit of %d", d.Limits.Bandwidth)
	}
	l.measure(t, "three nodes")

	gone := others[0].id(t)
	others[0].proc.Kill()
	eventually(t, "the lease of the dead node ends", func() bool {
		m, ok := leader.machines(t)
		return ok && m.Node(gone).Busy == 0
	})
	l.waitWork(t, leader, others[1])
	l.measure(t, "after a node was killed")

	joined := c.addNode(t)
	joined.start(t)
	l.waitWork(t, leader, others[1], joined)
	l.measure(t, "after a node joined")

	leader.must(t, "ctl", "edit", l.id, "--set", "limits.bandwidth=off")
	if d := l.ends(t, leader); d.State != "succeeded" || d.Bytes["copied"] != limitedNumber*limitedSize {
		t.Errorf("the job is %s with %d bytes copied, want succeeded with %d", d.State, d.Bytes["copied"], limitedNumber*limitedSize)
	}
}

// TestLimitOutlivesItsLeader: the next leader gives out nothing that may still be in use, and then all of it.
func TestLimitOutlivesItsLeader(t *testing.T) {
	parallel(t)
	c := startCluster(t, 3)
	leader, others := c.leader(t)
	l := addLimited(t, leader)
	l.waitWork(t, c.nodes...)
	gone := leader.id(t)
	leader.proc.Kill()
	eventually(t, "the lease of the dead leader ends", func() bool {
		m, ok := others[0].machines(t)
		return ok && m.Leader != gone && m.Leader != "" && !m.Stale && m.Node(gone).Busy == 0 && m.Node(others[0].id(t)).Busy > 0
	})
	l.waitWork(t, others...)
	l.measure(t, "after the leader was killed")
}

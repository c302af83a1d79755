//go:build integration

package cluster_test

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/faults"
	"github.com/bucketbrigade/brigade/test/s3op"
)

// wantWholeReport checks that a node can sign a report with a record for each of the job's objects.
func (j *job) wantWholeReport(t *testing.T, at *node) {
	t.Helper()
	at.must(t, "ctl", "report", j.id, "-o", filepath.Join(t.TempDir(), "report.csv"))
	if got := j.reported(t, at); len(got) != len(j.want) {
		t.Errorf("the report of %s has %d objects, want %d", at.name, len(got), len(j.want))
	}
}

// leaveAtOnce runs node leave on the nodes at the same time, and waits until they have exited.
func leaveAtOnce(t *testing.T, nodes ...*node) {
	t.Helper()
	var leaving sync.WaitGroup
	for _, n := range nodes {
		leaving.Go(func() {
			if _, err := n.brigade("node", "leave"); err != nil {
				t.Error(err)
			}
		})
	}
	leaving.Wait()
	for _, n := range nodes {
		n.waitExit(t, 0)
	}
}

func TestScaleDownKeepsRecords(t *testing.T) {
	parallel(t)
	for name, scaleDown := range map[string]func(t *testing.T, leader, follower *node){
		"one by one": func(t *testing.T, leader, follower *node) {
			leaveAtOnce(t, leader)
			leaveAtOnce(t, follower)
		},
		"two at once": func(t *testing.T, leader, follower *node) { leaveAtOnce(t, leader, follower) },
	} {
		t.Run(name, func(t *testing.T) {
			parallel(t)
			j := newJob(t)
			j.files(t, newRandom(t), 200)
			c := startCluster(t, 3)
			j.add(t, c.nodes[0], 5)
			j.succeed(t, c.nodes[0])
			leader, others := c.leader(t)
			scaleDown(t, leader, others[0])
			c.waitWhole(t)
			j.wantWholeReport(t, others[1])
		})
	}
}

// TestReplacingAllNodesKeepsSegments replaces three nodes, one by SIGTERM and two by node leave, while
// one job has failed keys and another is working through an uploaded key list.
func TestReplacingAllNodesKeepsSegments(t *testing.T) {
	parallel(t)
	failed, listed := newJob(t), newJob(t)
	listed.id = "listed"
	failed.files(t, newRandom(t), 100)
	listed.files(t, newRandom(t), 300)
	failed.refuse("d000/f00007", "d000/f00055")
	c := startCluster(t, 3)
	old := slices.Clone(c.nodes)
	failed.add(t, old[0], 5)
	if d := failed.ends(t, old[0]); d.Objects["failed"] != 2 {
		t.Fatalf("the first job ended with %v, want 2 failed objects", d.Objects)
	}

	list, keys := filepath.Join(t.TempDir(), "keys.txt"), slices.Sorted(maps.Keys(listed.want))
	if err := os.WriteFile(list, []byte(strings.Join(keys, "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	// Hold the last upload, so that the job is still running however long the replacement takes.
	last, replaced := keys[len(keys)-1], make(chan struct{})
	listed.proxy.Add(faults.Rule{
		Ops: []s3op.Operation{s3op.PutObject}, Match: func(key string) bool { return strings.HasSuffix(key, last) }, Fault: faults.Fault{Until: replaced},
	})
	listed.slow(2 * time.Second)
	old[0].must(t, "ctl", "add", listed.jobFile(t, 5), "--set", "filter.keys_from="+list)
	listed.waitWrites(t, 1)
	for range old {
		n := c.addNode(t)
		n.start(t)
		n.waitSaid(t, "node started")
	}
	c.waitWhole(t)

	leaveAtOnce(t, old[0], old[1])
	old[2].stop(t)
	fresh := c.nodes[len(old):]
	for name := range old[2].spooled(t) {
		holders := slices.DeleteFunc(slices.Clone(fresh), func(n *node) bool { return !n.spooled(t)[name] })
		if len(holders) < 2 {
			t.Fatalf("after SIGTERM, segment %s is on %d of the new nodes, want at least 2", name, len(holders))
		}
	}
	old[2].waitSaid(t, "all segments handed over")
	c.waitWhole(t)
	if d, ok := listed.status(t, fresh[0]); ok && d.State != "running" {
		t.Errorf("the job with the key list is %s after the replacement, want running", d.State)
	}

	close(replaced)
	listed.proxy.Clear()
	failed.proxy.Clear()
	fresh[0].must(t, "ctl", "retry", failed.id)
	for _, j := range []*job{failed, listed} {
		j.finish(t, fresh[0])
		j.wantWholeReport(t, fresh[1])
	}
}

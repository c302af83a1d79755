//go:build integration

package cluster_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/faults"
	"github.com/bucketbrigade/brigade/test/figure"
	"github.com/bucketbrigade/brigade/test/s3op"
	"github.com/bucketbrigade/brigade/test/servers"
)

// startWorkers starts temporary workers with the label pool=spot, from one invitation.
func (c *cluster) startWorkers(t *testing.T, count int) (workers []*node) {
	t.Helper()
	first := c.nodes[0]
	eventually(t, "the cluster has raised its level", func() bool { return first.version(t) == currentFormat })
	token := strings.TrimSpace(string(first.must(t, "node", "invite", "--worker")))
	for range count {
		n := c.addNode(t)
		n.env = append(slices.Clone(n.env), "BRIGADE_INVITATION="+token)
		n.args = append(n.ports.NodeArgs(n.data), "--name", n.name, "--bind", "127.0.0.1", "--concurrency", "8",
			"--label", "pool=spot", "--join", fmt.Sprint("127.0.0.1:", first.ports.Gossip), "--worker")
		n.start(t)
		workers = append(workers, n)
	}
	for _, n := range workers {
		n.waitSaid(t, "node started")
	}
	c.waitWhole(t)
	return workers
}

// waitBusy waits until each of the workers has been seen with a task.
func (c *cluster) waitBusy(t *testing.T, workers []*node) {
	t.Helper()
	idle := slices.Clone(workers)
	eventually(t, "the workers have tasks", func() bool {
		m, _ := c.nodes[0].machines(t)
		idle = slices.DeleteFunc(idle, func(n *node) bool {
			seen := m.Node(n.id(t))
			return seen.Busy > 0 && seen.Temporary && seen.Role == "nonvoter"
		})
		return len(idle) == 0
	})
}

// reclaim kills workers at the same moment, and deletes their data directories.
func reclaim(t *testing.T, workers []*node) {
	t.Helper()
	for _, n := range workers {
		n.signal(t, syscall.SIGSTOP)
	}
	for _, n := range workers {
		n.proc.Kill()
		if err := os.RemoveAll(n.data); err != nil {
			t.Fatal(err)
		}
	}
}

// verifyReport writes a job's signed report, which fails if records are missing, and verifies it.
func verifyReport(t *testing.T, at *node, id string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "report.jsonl")
	at.must(t, "ctl", "report", id, "--output", file)
	if _, err := (driver.Program{Path: shared.binary}).Output(t.Context(), "verify-report", file); err != nil {
		t.Error(err)
	}
}

// checkOnlyResultsMailed waits for the outbox, and checks that all mail is about the results of jobs.
func (c *cluster) checkOnlyResultsMailed(t *testing.T, m *servers.Mail) {
	t.Helper()
	waitMail(t, m, "job-done")
	c.emptied(t)
	for _, e := range m.Kept(t) {
		for kind := range strings.SplitSeq(e.Header(t, "X-Brigade-Kind"), ", ") {
			// A busy machine can cause an election, which is mailed only at the severity info.
			if !slices.Contains([]string{"job-done", "cutover", "leader-changed"}, kind) {
				t.Errorf("got mail of kind %s (%s), want only results", kind, e.Header(t, "Subject"))
			}
		}
	}
}

// TestTemporaryWorkers is the small form of TestWorkersAreReclaimedTwice. It also checks that workers
// keep moved objects, and hand back tasks whose requests hang.
func TestTemporaryWorkers(t *testing.T) {
	parallel(t)
	c, mail := startCluster(t, 1), servers.StartGoSMTP(t)
	first, random := c.nodes[0], newRandom(t)
	c.sendBy(t, mail, "ops@test.local", "notify.node_dead=5s")
	workers := c.startWorkers(t, 2)
	const onWorkers = "placement: {labels: [pool=spot]}"

	move := newJob(t)
	move.files(t, random, 20)
	first.must(t, "ctl", "set", "allow_move=on")
	first.must(t, "ctl", "add", move.telling(t, 4, onWorkers), "--move", "--set", "move.min_age=0s", "--yes")
	move.finish(t, first)

	hung := newJob(t)
	hung.id = "hung"
	hung.files(t, random, 100)
	hang, release := context.WithCancel(t.Context())
	defer release()
	hung.proxy.Add(faults.Rule{Ops: []s3op.Operation{s3op.PutObject}, Fault: faults.Fault{Until: hang.Done()}})
	hung.add(t, first, 2)
	c.waitBusy(t, workers)
	reclaim(t, workers[1:])
	began := time.Now()
	workers[0].stop(t)
	if m, ok := first.machines(t); !ok || m.Node(workers[0].id(t)).Busy > 0 {
		t.Errorf("after a worker has stopped, the nodes are %+v, want no tasks on it", m)
	}
	figure.AtMost(t, "handing back hung tasks", time.Since(began), 20*time.Second)
	hung.proxy.Clear()
	release()
	hung.finish(t, first)
	verifyReport(t, first, move.id)
	verifyReport(t, first, hung.id)
	c.checkOnlyResultsMailed(t, mail)

	workers[0].start(t)
	again := *move
	again.id, again.source, again.want = "again", t.TempDir(), map[string]object{}
	again.files(t, random, 21)
	first.must(t, "ctl", "add", again.telling(t, 4, onWorkers), "--yes")
	if d := again.ends(t, first); d.Objects["copied"] != 1 {
		t.Errorf("a copy over moved objects ended as %+v, want only the new object copied", d)
	}
	move.want["d000/f00020"] = again.want["d000/f00020"]
	move.checkContent(t)
}

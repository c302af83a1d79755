//go:build integration

package cluster_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/figure"
)

// crashInterval is the time between two kills that the default timers must survive.
const crashInterval = 30 * time.Second

// TestMachinesAreReplaced replaces machines during a job: a new node starts, and as soon as it is
// ready the oldest one goes. The long form replaces every machine twice.
func TestMachinesAreReplaced(t *testing.T) {
	parallel(t)
	type run struct {
		how                string
		size, replacements int
	}
	runs := []run{{"leave", 3, 3}, {"SIGTERM", 3, 3}, {"SIGTERM", 1, 2}, {"kill", 3, 1}}
	if shared.long {
		runs = []run{
			{"kill", 5, 10}, {"kill", 3, 6}, {"leave", 3, 6}, {"leave", 5, 10},
			{"SIGTERM", 1, 2}, {"SIGTERM", 3, 6}, {"SIGTERM", 5, 10},
		}
	}
	for _, r := range runs {
		t.Run(fmt.Sprintf("%s/%d nodes", r.how, r.size), func(t *testing.T) {
			busy.Parallel(t)
			replaceMachines(t, r.how, r.size, r.replacements)
		})
	}
}

func replaceMachines(t *testing.T, how string, size, replacements int) {
	// Each node copies about four objects a second. The job must outlast the replacements.
	secondsEach := 15
	if how == "kill" {
		secondsEach = 35
	}
	j := newJob(t)
	j.files(t, newRandom(t), 200+4*size*replacements*secondsEach)
	c := startCluster(t, size)
	j.slow(2 * time.Second)
	j.add(t, c.nodes[0], 8)
	eventually(t, "the job has records", func() bool { return j.tasksDone(t, c.nodes[0]) > 0 })

	for i := range replacements {
		old := c.nodes[i]
		fresh := c.startReplacement(t)
		begin := time.Now()
		switch how {
		case "leave":
			old.leave(t)
			old.waitExit(t, 0)
		case "SIGTERM":
			old.stop(t)
		case "kill":
			old.proc.Kill()
			eventually(t, "the vote of the killed node moves", func() bool {
				return slices.Equal(fresh.voters(t), sortedIDs(t, c.nodes[i+1:]))
			})
		}
		figure.AtMost(t, "replacing "+old.name, time.Since(begin), crashInterval)
		if got, want := fresh.voters(t), sortedIDs(t, c.nodes[i+1:]); !slices.Equal(got, want) {
			t.Fatalf("after %s of %s the voters are %v, want %v", how, old.name, got, want)
		}
		if how == "kill" && i < replacements-1 {
			waitUntil(t, begin.Add(crashInterval))
		}
	}

	last := c.nodes[len(c.nodes)-1]
	want := fmt.Sprintf("failure tolerance: %d (healthy voters: %d of %d)", size/2, size, size)
	eventually(t, "ctl status --machine prints "+want, func() bool {
		return strings.Contains(string(last.must(t, "ctl", "status", "--machine")), want)
	})
	if d, ok := j.status(t, last); !ok || d.State != "running" {
		t.Errorf("the job is %q after the last replacement, want running: %s", d.State, d.Reason)
	}
	j.proxy.Clear()
	j.finish(t, last)
	j.checkSignedReport(t, last, how == "kill")
}

// startReplacement starts a node that joins the newest one, and returns the moment it is ready.
func (c *cluster) startReplacement(t *testing.T) *node {
	t.Helper()
	seed := c.nodes[len(c.nodes)-1]
	n := c.addNode(t)
	n.args[slices.Index(n.args, "--join")+1] = fmt.Sprintf("127.0.0.1:%d", seed.ports.Gossip)
	n.start(t)
	client := &http.Client{Timeout: answerLimit, Transport: &http.Transport{DisableKeepAlives: true}}
	eventually(t, n.name+" is ready", func() bool {
		resp, err := client.Get(fmt.Sprintf("http://127.0.0.1:%d/readyz", n.ports.HTTP))
		if err != nil {
			return false
		}
		defer resp.Body.Close()
		return resp.StatusCode == http.StatusOK
	})
	return n
}

// leave runs node leave, which may take longer than other commands.
func (n *node) leave(t *testing.T) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	if _, err := n.executable().Output(ctx, "node", "leave", "--data", n.data); err != nil {
		t.Fatalf("node leave on %s failed: %v", n.name, err)
	}
}

// voters returns the sorted IDs of the voters as a node knows them.
func (n *node) voters(t *testing.T) (ids []string) {
	t.Helper()
	m, _ := n.machines(t)
	for _, machine := range m.Nodes {
		if machine.Role != "nonvoter" {
			ids = append(ids, machine.ID)
		}
	}
	slices.Sort(ids)
	return ids
}

// sortedIDs returns the sorted IDs of nodes.
func sortedIDs(t *testing.T, nodes []*node) (ids []string) {
	t.Helper()
	for _, n := range nodes {
		ids = append(ids, n.id(t))
	}
	slices.Sort(ids)
	return ids
}

// checkSignedReport checks that the signed report has a record for every object. After crashes it
// may instead say which records are missing.
func (j *job) checkSignedReport(t *testing.T, at *node, crashed bool) {
	t.Helper()
	j.checkReportRecords(t, at, len(j.want), crashed)
}

// checkReportRecords is checkSignedReport for the given number of records.
func (j *job) checkReportRecords(t *testing.T, at *node, want int, crashed bool) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "report.jsonl")
	out := at.must(t, "ctl", "report", j.id, "-o", file, "--json")
	var report struct {
		Records int
		Lacks   []string
	}
	if err := json.Unmarshal(out, &report); err != nil {
		t.Fatalf("ctl report -o printed %s: %v", out, err)
	}
	complete := report.Records == want && len(report.Lacks) == 0
	if !complete && (!crashed || len(report.Lacks) == 0) {
		t.Errorf("ctl report -o printed %s, want %d records and nothing missing", out, want)
	}
	t.Logf("the report has %d of %d records and lacks %q", report.Records, want, report.Lacks)
}

// TestClusterRestartsWithoutTheSpare stops three voters and a spare at once. The spare must not get
// a vote, so that any two of the voters can start the cluster again.
func TestClusterRestartsWithoutTheSpare(t *testing.T) {
	parallel(t)
	c := startCluster(t, 3)
	c.startReplacement(t)
	c.waitWhole(t)
	for _, n := range c.nodes {
		n.signal(t, syscall.SIGTERM)
	}
	for _, n := range c.nodes {
		n.waitExit(t, 0)
	}
	c.nodes[0].start(t)
	c.nodes[1].start(t)
	c.waitWhole(t)
	const want = "failure tolerance: 0 (healthy voters: 2 of 3)"
	eventually(t, "ctl status --machine prints "+want, func() bool {
		return strings.Contains(string(c.nodes[0].must(t, "ctl", "status", "--machine")), want)
	})
}

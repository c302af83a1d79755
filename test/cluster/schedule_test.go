//go:build integration && nightly

package cluster_test

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/driver"
)

// rests waits until the job has ended a pass, and is to begin another one.
func (j *job) rests(t *testing.T, at *node, pass int) driver.Job {
	t.Helper()
	var d driver.Job
	eventually(t, "the job rests after a pass", func() bool {
		got, ok := j.status(t, at)
		if ok {
			d = got
		}
		return ok && !got.Stale && got.Pass >= pass && got.State != "running"
	})
	if d.State != "waiting" || d.NextPassAt == "" {
		t.Fatalf("the job is %s in pass %d, the next one at %q, want it to wait after pass %d: %s", d.State, d.Pass, d.NextPassAt, pass, d.Reason)
	}
	return d
}

// TestPassesSurviveLeaders: a job with a schedule makes a pass that was asked for, whose leader is killed in the middle, and one by itself,
// for which the leader that planned it is there no more.
func TestPassesSurviveLeaders(t *testing.T) {
	parallel(t)
	j, random := newJob(t), newRandom(t)
	j.files(t, random, 20)
	c := startCluster(t, 3)
	c.nodes[0].must(t, "ctl", "add", j.jobFile(t, 4), "--every", "24h")
	j.rests(t, c.nodes[0], 1)

	for _, name := range []string{"a", "b", "c", "d", "e", "f", "g", "h"} {
		j.file(t, random, "new/"+name, 100)
	}
	j.slow(time.Second)
	killed, others := c.leader(t)
	others[0].must(t, "ctl", "run", j.id)
	j.waitWrites(t, 1)
	killed.proc.Kill()
	j.proxy.Clear()
	d := j.rests(t, others[0], 2)
	if got := d.Objects["copied"] + d.Objects["skipped"] + d.Objects["failed"]; got != 28 || d.Objects["failed"] != 0 {
		t.Errorf("pass 2 tells of %v", d.Objects)
	}
	j.checkContent(t)

	killed.start(t)
	c.waitWhole(t)
	j.file(t, random, "later", 100)
	planner, others := c.leader(t)
	others[0].must(t, "ctl", "edit", j.id, "--set", "schedule.every=60s")
	planner.proc.Kill()
	d = j.rests(t, others[0], 3)
	if d.Pass == 3 && (d.Objects["copied"] != 1 || d.Objects["skipped"] != 28) { // a slow machine may have seen the next one
		t.Errorf("pass 3 tells of %v", d.Objects)
	}
	j.checkContent(t)
}

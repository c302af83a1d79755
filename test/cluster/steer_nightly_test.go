//go:build integration && nightly

package cluster_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/faults"
	"github.com/bucketbrigade/brigade/test/figure"
	"github.com/bucketbrigade/brigade/test/s3op"
)

// TestPauseStopsWrites pauses a job of three nodes while they send large objects, whole and in parts, and small ones. The
// writes are cut off, and no request follows. Then the job goes on.
func TestPauseStopsWrites(t *testing.T) {
	parallel(t)
	j := newJob(t)
	random := newRandom(t)
	j.files(t, random, 300)
	for i := range 6 {
		j.file(t, random, fmt.Sprintf("d%03d/whole", i), wholeSize)
	}
	j.file(t, random, "parts", 200<<20)
	c := startCluster(t, 3)
	_, others := c.leader(t)
	// So slow that all writes are still under way when the last node has begun, however busy the machine is.
	const crawl = 256 << 10
	large := func(key string) bool { return strings.HasSuffix(key, "whole") }
	j.proxy.Add(faults.Rule{Ops: []s3op.Operation{s3op.PutObject}, Match: large, Fault: faults.Fault{Bandwidth: crawl}})
	j.proxy.Add(faults.Rule{Ops: []s3op.Operation{s3op.UploadPart}, Fault: faults.Fault{Bandwidth: crawl}})
	j.slow(time.Second)
	j.add(t, c.nodes[0], 4)
	eventually(t, "all kinds of writes are under way at every node", func() bool {
		m, ok := others[0].machines(t)
		return ok && j.proxy.Count(s3op.UploadPart) > 0 && j.proxy.KeyCount(s3op.PutObject, "d000/whole") > 0 &&
			!slices.ContainsFunc(c.nodes, func(n *node) bool { return m.Node(n.id(t)).Busy == 0 })
	})

	asked := time.Now()
	others[0].must(t, "ctl", "pause", j.id)
	j.waitStill(t, others[0])
	figure.AtMost(t, "ending all writes", time.Since(asked), pauseLimit)
	writes := j.writes()
	time.Sleep(pauseWatch)
	if now := j.writes(); now != writes {
		t.Errorf("%d writes began after the paused job had stopped, want none", now-writes)
	}
	if d, ok := j.status(t, others[0]); !ok || d.State != "paused" || d.Tasks["running"] != 0 || d.Bytes["copied"] >= wholeSize {
		t.Errorf("the job is %s and has the bytes %v, want it paused before a large object is complete", d.State, d.Bytes)
	}
	j.proxy.Clear()
	others[1].must(t, "ctl", "continue", j.id)
	j.finish(t, others[0])
}

//go:build integration

package ctl_test

import (
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

// TestLimitsAreShown: the limit of a job file holds at a node, and status and look tell of it.
func TestLimitsAreShown(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos", "limits: {bandwidth: 50M}"))
	n.Reaches("photos", fsm.Succeeded)
	n.CheckCopied()
	if d := n.Status("photos"); d.Limits == nil || d.Limits.Bandwidth != 50<<20 {
		t.Errorf("limits in the document: %+v", d.Limits)
	}
	out, _ := n.Run(exitcode.OK, "ctl", "status", "--jobID=photos")
	output.Contains(t, "status of the job", out, "limit      50 MiB/s across all nodes")
	out, _ = n.Run(exitcode.OK, "ctl", "look", "photos")
	output.Contains(t, "look", out, "limits:", "bandwidth: 50M")
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("free"), "--yes")
	n.Reaches("free", fsm.Succeeded)
	if d := n.Status("free"); d.Limits != nil {
		t.Errorf("a job without limits has %+v", d.Limits)
	}
}

// TestLimitsOfTheCluster: the lowest limit that holds for a job is told, with whose it is.
func TestLimitsOfTheCluster(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	n.Run(exitcode.OK, "ctl", "set", "limit.bandwidth=40M", "limit.node.requests=5000", "limit.requests=9000")
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos", "limits: {bandwidth: 50M}"))
	n.Reaches("photos", fsm.Succeeded)
	n.CheckCopied()
	var d client.Job
	n.Eventually("all nodes are known to know such limits", func() bool {
		d = n.Status("photos")
		return d.Limits != nil && d.Limits.Requests > 0
	})
	want := client.Limits{Bandwidth: 40 << 20, BandwidthOf: "cluster", Requests: 5000, RequestsOf: "nodes"}
	if d.Limits == nil || *d.Limits != want {
		t.Errorf("limits %+v, want %+v", d.Limits, want)
	}
	out, _ := n.Run(exitcode.OK, "ctl", "status", "--jobID=photos")
	output.Contains(t, "status of the job", out, "40 MiB/s across all nodes (cluster limit)", "5000 requests/s across all nodes (from the per-node limit)")
}

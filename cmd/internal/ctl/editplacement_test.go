//go:build integration

package ctl_test

import (
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

func TestEditOfPlacementChecksAPathDestination(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	n.Run(exitcode.OK, "ctl", "add", t.TempDir(), n.Src, "--id", "j", "--set", "placement.nodes=absent", "--yes")
	_, stderr := n.Run(exitcode.OK, "ctl", "edit", "j", "--set", "placement.nodes=other")
	output.Contains(t, "edit of the placement", stderr, "may overwrite")
	if _, stderr = n.Run(exitcode.OK, "ctl", "edit", "j", "--set", "limits.bandwidth=1M"); stderr != "" {
		t.Errorf("an edit of the bandwidth printed %q, want no warning", stderr)
	}
	_, stderr = n.Run(exitcode.Fatal, "ctl", "edit", "j", "--set", "placement.nodes=")
	output.Contains(t, "edit that selects a node with files", stderr, "already contains")
}

func TestEditOfTheSourceIsConfirmed(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	n.Run(exitcode.OK, "ctl", "add", n.Src, n.Dst, "--id", "j", "--yes")
	n.Run(exitcode.OK, "ctl", "status", "j", "--watch")
	n.Run(exitcode.OK, "ctl", "redo", "j", "--paused")
	_, stderr := n.Run(exitcode.Fatal, "ctl", "edit", "j", "--set", "source.url="+t.TempDir())
	output.Contains(t, "edit of the source", stderr, "already contains")
}

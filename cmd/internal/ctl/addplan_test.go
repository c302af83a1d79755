package ctl_test

import (
	"os"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

func TestAddPlan(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	file := n.JobFile("photos")
	out, _ := n.Run(exitcode.OK, "ctl", "add", file, "--plan", "--set", "filter.exclude=d/3")
	output.Contains(t, "plan", out, "photos would be submitted", "10 objects at the source", "filtered: excluded by d/3", "duration:")
	out, _ = n.Run(exitcode.OK, "ctl", "add", file, "--plan", "--bandwidth", "1M", "--json")
	output.Contains(t, "JSON", out, `"plan":{"id":"photos"`, `"rate":1048576`)
	n.Run(exitcode.Usage, "ctl", "add", file, "--rate", "1M")
	n.Run(exitcode.Fatal, "ctl", "look", "photos")
	if left, _ := os.ReadDir(n.Dst); len(left) > 0 {
		t.Errorf("a plan wrote %v", left)
	}
}

func TestReasonsKeepReleasedWordingOnlyInJSON(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	add := []string{"ctl", "add", n.JobFile("photos"), "--set", "filter.min_size=1000000"}
	out, _ := n.Run(exitcode.OK, append(add, "--plan", "--json")...)
	output.Contains(t, "plan as JSON", out, `"left out: smaller than 1000000 bytes":10`)
	n.Run(exitcode.OK, add...)
	n.Reaches("photos", fsm.Succeeded)
	out, _ = n.Run(exitcode.OK, "ctl", "report", "photos", "--json")
	output.Contains(t, "report as JSON", out, `"filtered":{"smaller than 1000000 bytes":10}`)
	out, _ = n.Run(exitcode.OK, "ctl", "report", "photos")
	output.Contains(t, "report", out, "10  below the minimum size of 1000000 B")
}

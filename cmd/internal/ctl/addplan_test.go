//go:build integration

package ctl_test

import (
	"os"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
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

func TestPlansRespectTheClustersLimit(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	n.Write("large", strings.Repeat("x", 100<<10))
	n.Run(exitcode.OK, "ctl", "set", "limit.bandwidth=1K")
	out, _ := n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos"), "--plan", "--bandwidth", "1M", "--json")
	output.Contains(t, "JSON", out, `"rate":1024,`)
	c, err := n.Client()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	p, err := c.Plan(t.Context(), client.PlanRequest{Job: map[string]any{
		"id": "photos", "source": map[string]any{"url": n.Src}, "destination": map[string]any{"url": n.Dst},
	}})
	if err != nil || p.Seconds < 100 {
		t.Errorf("Plan(100 KiB at 1 KiB/s) = %+v, %v; want at least 100 seconds", p, err)
	}
}

func TestReasonsHaveOneWording(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	add := []string{"ctl", "add", n.JobFile("photos"), "--set", "filter.min_size=1000000"}
	out, _ := n.Run(exitcode.OK, append(add, "--plan", "--json")...)
	output.Contains(t, "plan as JSON", out, `"filtered: below the minimum size of 1000000 B":10`)
	n.Run(exitcode.OK, add...)
	n.Reaches("photos", fsm.Succeeded)
	out, _ = n.Run(exitcode.OK, "ctl", "report", "photos", "--json")
	output.Contains(t, "report as JSON", out, `"filtered":{"below the minimum size of 1000000 B":10}`)
	out, _ = n.Run(exitcode.OK, "ctl", "report", "photos")
	output.Contains(t, "report", out, "10  below the minimum size of 1000000 B")
}

//go:build integration

package ctl_test

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

// TestCtlPatterns: add takes patterns as import does, and the report names those that had no effect.
func TestCtlPatterns(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	n.Write("x/cache/a", "a")
	n.Write("e/top/a", "a")
	_, errs := n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos", "filter: {exclude: [old]}"),
		"--exclude", "1", "--exclude", "cache", "--exclude", "/e/top/", "--exclude", "*.TMP", "--exclude", ".shh/")
	output.Contains(t, "add", errs, "--exclude replaces old")
	n.Reaches("photos", fsm.Succeeded)
	out, _ := n.Run(exitcode.OK, "ctl", "report", "photos")
	output.Contains(t, "report", out, "pattern matched no keys: exclude *.TMP\n", "pattern matched no keys: exclude .shh/\n")
	if o := n.Status("photos").Objects; o.Filtered != 3 || strings.Count(out, "pattern matched no keys") != 2 {
		t.Errorf("object counts = %+v, want 3 filtered and two \"pattern matched no keys\" warnings in:\n%s", o, out)
	}
}

// TestCtlReportNamesIdleIncludes: beside an include that works, a misspelled one leaves objects behind and the job succeeds.
func TestCtlReportNamesIdleIncludes(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	n.Write("x/a.jpg", "a")
	n.Write("x/b.png", "b")
	n.Write("x/raw/c", "c")
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos", `filter: {include: ["*.jpg", "*.pgn", raw/, "a.*"]}`))
	n.Reaches("photos", fsm.Succeeded)
	out, _ := n.Run(exitcode.OK, "ctl", "report", "photos")
	if !strings.Contains(out, "pattern matched no keys: include *.pgn\n") || strings.Count(out, "pattern matched no keys") != 1 {
		t.Errorf("only *.pgn matches nothing:\n%s", out)
	}
}

// TestCtlAddOfNoPlace: two words that name nothing are more likely SRC and DST than job files.
func TestCtlAddOfNoPlace(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	_, errs := b.Run(exitcode.Usage, "ctl", "add", b.Src+"x", b.Dst)
	output.Contains(t, "add", errs, b.Src+"x is not a job file or a directory")
}

// TestIdlePatternsAfterEdit: a pass is not judged by patterns that it did not have.
func TestIdlePatternsAfterEdit(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos", "filter: {exclude: [old]}"))
	n.Reaches("photos", fsm.Succeeded)
	n.Run(exitcode.OK, "ctl", "edit", "photos", "--set", "filter.exclude=new")
	if out, _ := n.Run(exitcode.OK, "ctl", "report", "photos"); strings.Contains(out, "pattern matched no keys") {
		t.Errorf("the pass had another filter:\n%s", out)
	}
	n.Run(exitcode.OK, "ctl", "run", "photos")
	n.Eventually("the second pass ends", func() bool { j := n.Status("photos"); return j.Pass == 2 && j.State == fsm.Succeeded })
	out, _ := n.Run(exitcode.OK, "ctl", "report", "photos")
	output.Contains(t, "the next pass", out, "pattern matched no keys: exclude new\n")
}

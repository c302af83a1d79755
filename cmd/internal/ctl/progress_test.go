//go:build integration

package ctl_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

// TestProgressOfALargeObject follows one object that takes minutes, ahead of ten small ones, through a pause.
func TestProgressOfALargeObject(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	if err := os.WriteFile(filepath.Join(n.Src, "a-large"), make([]byte, 100<<20), 0o600); err != nil {
		t.Fatal(err)
	}
	n.Run(exitcode.OK, "ctl", "add", n.Src, n.Dst, "--id", "big", "--bandwidth", "600k")
	n.Eventually("the small objects are done, and the large one is seen to go on", func() bool {
		j := n.Status("big")
		return j.Objects.Found == 10 && j.Bytes.InFlight > 1e6 && j.Rate.BytesPerSecond > 0 && j.ETASeconds != nil
	})
	if j := n.Status("big"); j.Percent() > 50 {
		t.Errorf("progress = %d%% with byte counts %+v, want at most 50%%", j.Percent(), j.Bytes)
	}

	_, errs := n.Run(exitcode.OK, "ctl", "pause", "big")
	output.Contains(t, "pause", errs, "MB of partially transferred data will be compared or sent again")
	if j := n.Status("big"); j.WorkDone().Objects != 10 {
		t.Errorf("paused with %+v done", j.WorkDone())
	}
	out, _ := n.Run(exitcode.OK, "ctl", "status")
	if !regexp.MustCompile(`(?m)^big +paused .* - +-$`).MatchString(out) {
		t.Errorf("a paused job has a rate:\n%s", out)
	}
	out, _ = n.Run(exitcode.OK, "ctl", "status", "big")
	output.Contains(t, "status", out, " 1 remaining")
	if n.Status("big").Objects.Found < 10 { // unless an early split gave them a task of their own, they are not settled before the large one
		report, _ := n.Run(exitcode.OK, "ctl", "report", "big")
		output.Contains(t, "status and report", out+report, "processed before an interruption", "been processed and will be counted")
	}

	n.Run(exitcode.OK, "ctl", "edit", "big", "--set", "limits.bandwidth=off")
	n.Run(exitcode.OK, "ctl", "continue", "big")
	n.Reaches("big", fsm.Succeeded)
	out, _ = n.Run(exitcode.OK, "ctl", "status", "big")
	output.Contains(t, "status", out, "100% processed", "105 MB found, 105 MB transferred")
	out, _ = n.Run(exitcode.OK, "ctl", "run", "big")
	if strings.Contains(out, "waiting") { // it may have begun already
		t.Errorf("a pass that is asked for: %s", out)
	}
}

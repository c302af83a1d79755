//go:build integration

package ctl_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

// A file at the destination is in the way of the source's directory d. Contradictory options only
// plan its deletion, and the job replaces it once it is allowed to delete.
func TestAddWithContradictoryDeleteOptions(t *testing.T) {
	t.Parallel()
	n := &treetest.Node{Bench: treetest.NewBench(t)}
	n.Data = filepath.Join(n.Dir, "data")
	n.Env["BRIGADE_DATA"] = n.Data
	if err := os.MkdirAll(n.Dst, 0o755); err != nil {
		t.Fatal(err)
	}
	stale := filepath.Join(n.Dst, "d")
	if err := os.WriteFile(stale, []byte("stale"), 0o600); err != nil {
		t.Fatal(err)
	}
	n.Start()
	add := []string{"ctl", "add", n.Src, n.Dst, "--id", "photos", "--delete", "--set", "delete.max_share=100%"}
	n.Eventually("the plan lists the file", func() bool {
		out, _ := n.Run(exitcode.OK, append(add, "--plan")...)
		return strings.Contains(out, "would be deleted:\n  d\n")
	})
	out, _ := n.Run(exitcode.OK, append(add, "--dry-run")...)
	output.Contains(t, "dry run", out, "the job deletes objects that are not at the source")

	_, warnings := n.Run(exitcode.OK, append(add, "--yes", "--set", "delete.mode=plan")...)
	output.Contains(t, "stderr", warnings, "using plan")
	n.Reaches("photos", fsm.Failed)
	if got, err := os.ReadFile(stale); string(got) != "stale" {
		t.Fatalf("ReadFile(d) = %q, %v after a plan, want it unchanged", got, err)
	}
	n.Run(exitcode.OK, "ctl", "rm", "photos")
	n.Run(exitcode.OK, append(add, "--yes")...)
	n.Reaches("photos", fsm.Succeeded)
	n.CheckCopied()
}

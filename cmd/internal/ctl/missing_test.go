//go:build integration

package ctl_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

// TestAddTellsOfAMissingSource: nobody is asked with --yes, and the job would only be seen to be paused later.
func TestAddTellsOfAMissingSource(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	none := filepath.Join(n.Dir, "fotos")
	out, errs := n.Run(exitcode.OK, "ctl", "add", "--yes", "file://"+none, n.Dst, "--set", "id=away")
	output.Contains(t, "what submitted", out, "away submitted")
	output.Contains(t, "what is missing", errs, "note: "+none+" does not exist on this machine")
	if _, errs = n.Run(exitcode.OK, "ctl", "add", "--yes", n.JobFile("photos")); strings.Contains(errs, "does not exist on this machine") {
		t.Errorf("the source is there: %s", errs)
	}
}

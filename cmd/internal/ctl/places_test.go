//go:build integration

package ctl_test

import (
	"encoding/json"
	"path/filepath"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

// TestAddPlaces: a job can be added without a file, and looked at before it is; a job is shown by its name alone.
func TestAddPlaces(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	add := []string{"ctl", "add", n.Src, n.Dst, "--set", "id=photos", "--since", "1d", "--bandwidth", "1G"}
	out, _ := n.Run(exitcode.OK, append(add, "--dry-run")...)
	output.Contains(t, "dry run", out, "photos would be submitted", "is empty")
	out, _ = n.Run(exitcode.OK, "ctl", "status")
	output.Contains(t, "after the dry run", out, "no jobs; submit one")
	n.Run(exitcode.OK, add...)
	n.Reaches("photos", fsm.Succeeded)
	n.CheckCopied()
	out, _ = n.Run(exitcode.OK, "ctl", "status", "photos")
	output.Contains(t, "status", out, "10 found: 10 copied")
	n.Run(exitcode.Usage, "ctl", "status", "photos", "--jobID", "others")
	_, errs := n.Run(exitcode.Fatal, "ctl", "add", n.Src, n.Dst+"2", "--set", "id=photos", "--yes")
	output.Contains(t, "another job of the ID", errs, "brigade ctl edit photos --set KEY=VALUE")
	file := n.JobFile("photos", "compare: size")
	_, errs = n.Run(exitcode.Fatal, "ctl", "add", file)
	output.Contains(t, "an edited job file", errs, "brigade ctl edit photos -f "+file)
	out, _ = n.Run(exitcode.OK, "ctl", "add", file, "--dry-run")
	output.Contains(t, "its dry run", out, "would be rejected", "brigade ctl edit photos -f "+file)
}

// TestNodeNames: a node is known by its name, and the only one is not taken out.
func TestNodeNames(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t, "--name", "storage-1")
	out, _ := n.Run(exitcode.OK, "ctl", "status", "--machine", "--json")
	var all client.Machines
	if err := json.Unmarshal([]byte(out), &all); err != nil || len(all.Nodes) != 1 || all.Nodes[0].Name != "storage-1" {
		t.Fatalf("Unmarshal() = %v for %s; want a single node named storage-1", err, out)
	}
	out, _ = n.Run(exitcode.OK, "ctl", "status", "--ip", "storage-1")
	output.Contains(t, "by name", out, "storage-1", "the node has no tasks")
	_, errs := n.Run(exitcode.Fatal, "node", "rm", "storage-1")
	output.Contains(t, "rm", errs, "the only node")
	_, errs = n.Run(exitcode.Fatal, "node", "rm", "storage-2")
	output.Contains(t, "rm of nobody", errs, `node "storage-2" not found`)
}

// TestAddJobFileToAPlace: a job file is not copied as if it were data, with the secrets in it.
func TestAddJobFileToAPlace(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	file := n.JobFile("photos")
	_, errs := n.Run(exitcode.Usage, "ctl", "add", file, n.Dir)
	output.Contains(t, "stderr", errs, file+" is a job file")
	n.Write("note.txt", "text")
	n.Run(exitcode.OK, "ctl", "add", filepath.Join(n.Src, "note.txt"), t.TempDir(), "--set", "id=note", "--yes")
}

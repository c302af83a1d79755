//go:build integration

package ctl_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/file"
)

// TestCtlDelete: a pass beyond its bounds deletes nothing; once they are raised, a retry deletes what that pass found.
func TestCtlDelete(t *testing.T) {
	t.Parallel() // it mostly waits
	n := &treetest.Node{Bench: treetest.NewBench(t)}
	n.Data = filepath.Join(n.Dir, "data")
	n.Env["BRIGADE_DATA"] = n.Data
	n.Start()
	n.Run(exitcode.OK, "import", n.Src, n.Dst)
	stranger := filepath.Join(n.Dst, "d", "stranger")
	if err := os.WriteFile(stranger, []byte("text"), 0o600); err != nil {
		t.Fatal(err)
	}
	n.Eventually("the file is old enough", func() bool {
		out, _ := n.Run(exitcode.OK, "import", n.Src, n.Dst, "--delete=plan")
		return strings.Contains(out, "selected for deletion")
	})
	n.Run(exitcode.OK, "ctl", "add", "--yes", n.JobFile("photos", "delete: {mode: apply}"))
	n.Reaches("photos", fsm.Failed)
	n.CheckReason(n.Status("photos"), reasoncode.DeleteLimit)
	out, _ := n.Run(exitcode.OK, "ctl", "status", "photos")
	output.Contains(t, "status", out, "delete.max_share")
	out, _ = n.Run(exitcode.OK, "ctl", "why", "photos", "d/stranger")
	output.Contains(t, "why", out, "to be deleted", "\nsize  ")
	if _, err := os.Lstat(stranger); err != nil {
		t.Fatal(err)
	}
	n.Run(exitcode.OK, "ctl", "edit", "photos", "--set", "delete.max_share=100%")
	out, _ = n.Run(exitcode.OK, "ctl", "look", "photos")
	output.Contains(t, "look", out, "mode: apply", "max: 1000", "max_share: 100%")
	n.Run(exitcode.OK, "ctl", "retry", "photos")
	n.Reaches("photos", fsm.Succeeded)
	if _, err := os.Lstat(stranger); !os.IsNotExist(err) {
		t.Errorf("the stranger's file: %v", err)
	}
	out, _ = n.Run(exitcode.OK, "ctl", "why", "photos", "d/stranger")
	output.Contains(t, "why", out, "only at the destination and was deleted", "2 of 2: deleted")
	out, _ = n.Run(exitcode.OK, "ctl", "report", "photos")
	output.Contains(t, "report", out, "1 deleted at the destination", "d/stranger")
}

func TestCtlDeletesExcludedObjectsAndPrunes(t *testing.T) {
	t.Parallel()
	n := &treetest.Node{Bench: treetest.NewBench(t)}
	n.Data = filepath.Join(n.Dir, "data")
	n.Env["BRIGADE_DATA"] = n.Data
	disks := n.App.Stores["file"]
	disks.Open = file.Open // The bench's own store hides the interface that pruning needs.
	n.App.Stores = store.Registry{"file": disks}
	n.Start()
	n.Write("logs/old.log", "text")
	n.Run(exitcode.OK, "import", n.Src, n.Dst)
	job := []string{n.Src, n.Dst, "--exclude", "*.log", "--delete-excluded", "--prune-dirs", "--set", "delete.max_share=100%"}
	n.Eventually("the file is old enough", func() bool {
		out, _ := n.Run(exitcode.OK, append([]string{"import", "--delete=plan"}, job...)...)
		return strings.Contains(out, "selected for deletion")
	})
	n.Run(exitcode.OK, append([]string{"ctl", "add", "--yes", "--id", "photos", "--delete"}, job...)...)
	n.Reaches("photos", fsm.Succeeded)
	if _, err := os.Lstat(filepath.Join(n.Dst, "logs")); !os.IsNotExist(err) {
		t.Errorf("Lstat(logs) = %v, want the directory to be removed", err)
	}
	out, _ := n.Run(exitcode.OK, "ctl", "why", "photos", "logs/old.log")
	output.Contains(t, "why", out, "1 of 3: filtered", "3 of 3: deleted", "excluded by the job's filters")
	out, _ = n.Run(exitcode.OK, "ctl", "report", "photos")
	output.Contains(t, "report", out, "1 deleted at the destination (excluded, or not at the source)")
	out, _ = n.Run(exitcode.OK, "ctl", "look", "photos")
	output.Contains(t, "look", out, "excluded: true", "prune_dirs: true")
}

// TestDeleteSparesNodes: the data directory of a node that runs, and the key beside it, stand at a destination that an import clears.
func TestDeleteSparesNodes(t *testing.T) {
	t.Parallel()
	n := &treetest.Node{Bench: treetest.NewBench(t)}
	n.Data = filepath.Join(n.Dst, "node")
	n.Env["BRIGADE_DATA"] = n.Data
	n.Start()
	other := treetest.NewBench(t)
	disks := other.App.Stores["file"]
	disks.Open = file.Open // with all that a disk can tell
	other.App.Stores = store.Registry{"file": disks}
	stranger := filepath.Join(n.Dst, "old", "er", "stranger")
	if err := errors.Join(os.MkdirAll(filepath.Dir(stranger), 0o755), os.WriteFile(stranger, []byte("text"), 0o600)); err != nil {
		t.Fatal(err)
	}
	n.Eventually("the stranger's file is deleted", func() bool {
		other.Run(exitcode.OK, "import", other.Src, n.Dst, "--delete", "--set", "delete.max_share=100%")
		_, err := os.Lstat(stranger)
		return os.IsNotExist(err)
	})
	for _, name := range []string{"node/node.json", "node.key"} {
		if _, err := os.Lstat(filepath.Join(n.Dst, name)); err != nil {
			t.Error(err)
		}
	}
	n.Run(exitcode.OK, "ctl", "status")
}

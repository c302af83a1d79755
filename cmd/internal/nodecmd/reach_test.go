//go:build integration

package nodecmd_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/busy"
)

// refusedJob adds a job, and waits until it says why it does not run.
func refusedJob(n *treetest.Node, id, source, destination string, reason string) {
	n.T.Helper()
	file := filepath.Join(n.Dir, id+".yaml")
	text := "id: " + id + "\nsource: {url: " + source + "}\ndestination: {url: " + destination + "}\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		n.T.Fatal(err)
	}
	n.Run(exitcode.OK, "ctl", "add", file, "--yes")
	n.Eventually(id+" is refused", func() bool {
		out, _ := n.Run(exitcode.OK, "ctl", "status", "--jobID", id)
		return strings.Contains(out, reason)
	})
}

// TestJobsDoNotReachTheNode: whoever may add jobs gets neither the admin's token nor the node's keys and configuration by one, and writes none.
func TestJobsDoNotReachTheNode(t *testing.T) {
	busy.Parallel(t)
	b := treetest.NewBench(t)
	config := filepath.Join(b.Dir, "node.yaml")
	if err := os.WriteFile(config, []byte("memory: 32MiB\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	n := treetest.StartNode(t, "--config", config)
	alias := filepath.Join(n.Dir, "alias")
	if err := os.Symlink(n.Data, alias); err != nil {
		t.Fatal(err)
	}
	const why = "Brigade's own state"
	refusedJob(n, "token", filepath.Join(n.Data, "token"), n.Dst, why)
	refusedJob(n, "alias", alias+"/", n.Dst, why)
	refusedJob(n, "config", config, n.Dst, why)
	refusedJob(n, "environment", "/proc/self/", n.Dst, "the machine's process information and secrets")
	refusedJob(n, "over", n.Src, n.Data, why)
	if entries, err := os.ReadDir(n.Dst); err == nil && len(entries) > 0 {
		t.Errorf("%d files were copied", len(entries))
	}
}

// TestPathsOfJobs: a node that names folders lets jobs use no others.
func TestPathsOfJobs(t *testing.T) {
	busy.Parallel(t)
	b := treetest.NewBench(t)
	n := treetest.StartNode(t, "--paths", b.Src)
	refusedJob(n, "out", n.Src, b.Src, "--paths")
}

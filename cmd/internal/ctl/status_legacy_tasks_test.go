//go:build integration

package ctl_test

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// TestStatOfRunningTasks: scripts divide what is done of a task by what it comes to, which is known while it runs.
func TestStatOfRunningTasks(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	if err := os.WriteFile(filepath.Join(n.Src, "large"), bytes.Repeat([]byte("x"), 4<<20), 0o600); err != nil {
		t.Fatal(err)
	}
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos", "limits: {bandwidth: 10K}")) // so that it runs for as long as this looks
	line := regexp.MustCompile(`(?m)^[0-9A-F]{32}_\d+:\d+/[1-9]\d* \d+/[1-9]\d*$`)
	n.Eventually("a running task tells what it comes to", func() bool {
		out, _ := n.Run(exitcode.OK, "ctl", "stat", "--format", "ossimport")
		return line.MatchString(out)
	})
	n.Run(exitcode.OK, "ctl", "edit", "photos", "--set", "limits.bandwidth=")
	n.Reaches("photos", fsm.Succeeded)
}

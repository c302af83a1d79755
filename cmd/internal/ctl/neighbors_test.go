//go:build integration

package ctl_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// TestDeleteSparesOtherJobs: what another job has copied to a folder of the destination stays, while what nobody brought goes.
func TestDeleteSparesOtherJobs(t *testing.T) {
	t.Parallel() // it mostly waits
	n := treetest.StartNode(t)
	team, stranger := filepath.Join(n.Dir, "team"), filepath.Join(n.Dst, "stranger")
	if err := errors.Join(os.MkdirAll(team, 0o755), os.WriteFile(filepath.Join(team, "1"), []byte("text"), 0o600)); err != nil {
		t.Fatal(err)
	}
	inner := filepath.Join(n.Dir, "inner.yaml")
	text := fmt.Sprintf("id: inner\nsource: {url: %q}\ndestination: {url: %q}\n", team, filepath.Join(n.Dst, "team"))
	if err := os.WriteFile(inner, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	n.Run(exitcode.OK, "ctl", "add", inner)
	n.Reaches("inner", fsm.Succeeded)
	if err := os.WriteFile(stranger, []byte("text"), 0o600); err != nil {
		t.Fatal(err)
	}
	n.Run(exitcode.OK, "ctl", "add", "--yes", n.JobFile("outer", "delete: {mode: apply, max_share: 100%}"))
	n.Reaches("outer", fsm.Succeeded)
	n.Eventually("the stranger's file is deleted", func() bool {
		n.Run(exitcode.OK, "ctl", "run", "outer")
		n.Reaches("outer", fsm.Succeeded)
		_, err := os.Lstat(stranger)
		return os.IsNotExist(err)
	})
	if _, err := os.Lstat(filepath.Join(n.Dst, "team", "1")); err != nil {
		t.Error(err)
	}
	out, _ := n.Run(exitcode.OK, "ctl", "why", "outer", "team/1")
	if !strings.Contains(out, "job inner also copies to this location") {
		t.Errorf("no reason is told: %s", out)
	}
}

//go:build integration

package ctl_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

// TestCtlEditNamesTheSameList: who names a list means what is in it now, also where the job has that name already.
func TestCtlEditNamesTheSameList(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	list := n.List("d/1")
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos", "filter: {keys_from: "+list+"}"))
	n.Reaches("photos", fsm.Succeeded)
	treetest.Rewrite(t, list, "d/1\nd/2\n")
	out, _ := n.Run(exitcode.OK, "ctl", "edit", "photos", "--set", "compare=size")
	output.Contains(t, "an edit of something else", out, "photos updated: compare\n")
	out, _ = n.Run(exitcode.OK, "ctl", "edit", "photos", "--set", "filter.keys_from="+list)
	output.Contains(t, "edit", out, "photos updated: list\n")
	n.Run(exitcode.OK, "ctl", "redo", "photos")
	n.Eventually("the new key is copied", func() bool {
		_, err := os.Stat(filepath.Join(n.Dst, "d", "2"))
		return err == nil
	})
	n.Reaches("photos", fsm.Succeeded)

	// The same keys in a file of another name.
	moved := filepath.Join(n.Dir, "moved.txt")
	treetest.Rewrite(t, moved, "d/1\nd/2\n")
	out, _ = n.Run(exitcode.OK, "ctl", "edit", "photos", "--set", "filter.keys_from="+moved)
	output.Contains(t, "edit", out, "is unchanged")
}

// TestCtlEditListMidPass: a pass takes its keys from the list that it began with. Another one is refused until the job starts afresh.
func TestCtlEditListMidPass(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	open := gated(n)
	list := n.List("d/1")
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos", "filter: {keys_from: "+list+"}"))
	n.Eventually("the list is read", func() bool { return n.Status("photos").Objects.Listed > 0 })
	longer := n.List("d/1\nd/2")
	change := []string{"ctl", "edit", "photos", "--set", "filter.keys_from=" + longer}
	_, errs := n.Run(exitcode.Fatal, change...)
	output.Contains(t, "stderr", errs, "ctl redo --paused")
	n.Run(exitcode.OK, "ctl", "pause", "photos")
	for _, set := range []string{"filter.keys_from=" + longer, "filter.keys_from=file://" + longer, "filter.keys_from="} {
		_, errs = n.Run(exitcode.Fatal, "ctl", "edit", "photos", "--set", set)
		output.Contains(t, "stderr", errs, `filter.keys_from`, ` cannot be changed: job "photos" is paused and in pass 1`, "ctl redo --paused")
	}
	n.Run(exitcode.OK, "ctl", "edit", "photos", "--set", "filter.exclude=*.tmp")
	n.Run(exitcode.OK, "ctl", "redo", "--paused", "photos")
	n.Run(exitcode.OK, change...)
	open()
	n.Run(exitcode.OK, "ctl", "continue", "photos")
	n.Reaches("photos", fsm.Succeeded)
	if o := n.Status("photos").Objects; o.Found != 2 {
		t.Errorf("object counts = %+v, want 2 found", o)
	}
}

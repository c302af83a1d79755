//go:build integration

package ctl_test

import (
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

// TestCtlListOfSomethingElse: a job has not succeeded whose source has none of what its list names, and every view says so. Once the list is
// right, a retry goes by it.
func TestCtlListOfSomethingElse(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	list := n.List("e/1\ne/2")
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos", "filter: {keys_from: "+list+"}"))
	n.Reaches("photos", fsm.Failed)
	for _, view := range []struct {
		args  []string
		wants []string
	}{
		{[]string{"stat", "photos"}, []string{"failed: the source has none of the 2 objects that the list names"}},
		{[]string{"stat", "--format", "ossimport"}, []string{"JobState:Failed\n"}},
		{[]string{"stat", "--format", "osstransfer"}, []string{"photos\tfailed\t"}},
		{[]string{"report", "photos"}, []string{"pass 1 finished, but the source has none of the 2 objects in the list"}},
	} {
		out, _ := n.Run(exitcode.OK, append([]string{"ctl"}, view.args...)...)
		output.Contains(t, view.args[0], out, view.wants...)
	}
	n.Run(exitcode.OK, "ctl", "edit", "photos", "--set", "filter.keys_from="+n.List("d/1\nd/2"))
	n.Run(exitcode.OK, "ctl", "retry", "photos")
	n.Reaches("photos", fsm.Succeeded)
	if o := n.Status("photos").Objects; o.Found != 2 || o.Skipped != 2 {
		t.Errorf("object counts = %+v, want 2 found and skipped by the pass that follows the edit", o)
	}
}

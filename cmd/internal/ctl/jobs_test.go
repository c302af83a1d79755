//go:build integration

package ctl_test

import (
	"os"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

func TestVerbsAcceptTheWordJob(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	run := func(want string, args ...string) (stderr string) {
		t.Helper()
		out, stderr := n.Run(exitcode.OK, append([]string{"ctl"}, args...)...)
		if out != want {
			t.Errorf("ctl %q printed %q, want %q", args, out, want)
		}
		return stderr
	}
	add := func(id string) {
		t.Helper()
		run(id+" submitted\n", "add", "job", n.JobFile(id), "--yes")
		n.Reaches(id, fsm.Succeeded)
	}
	add("photos")
	run("photos is paused\n", "redo", "job", "photos", "--paused")
	run("photos is paused\n", "pause", "job", "photos")
	n.Run(exitcode.OK, "ctl", "continue", "job", "photos")
	n.Reaches("photos", fsm.Succeeded)
	run("photos removed\n", "rm", "job", "photos")
	n.Run(exitcode.Fatal, "ctl", "pause", "job")

	add("job")
	add("photos")
	run("job is paused\n", "redo", "job", "--paused")
	run("job is paused\n", "pause", "job", "job")
	stderr := run("job removed\nphotos removed\n", "rm", "job", "photos")
	output.Contains(t, "rm of both jobs", stderr, `there is a job named "job"`)

	add("job")
	add("photos")
	answers(n, "n")
	run("photos removed\n", "rm", "job", "photos")
}

func TestAddOfAPathNamedJob(t *testing.T) {
	n := treetest.StartNode(t)
	t.Chdir(t.TempDir())
	if err := os.Rename(n.JobFile("first"), "job"); err != nil {
		t.Fatal(err)
	}
	out, _ := n.Run(exitcode.OK, "ctl", "add", "job", n.JobFile("second"), "--dry-run")
	output.Contains(t, "two job files", out, "first would be submitted", "second would be submitted")

	if err := os.Remove("job"); err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir("job", 0o755); err != nil {
		t.Fatal(err)
	}
	out, _ = n.Run(exitcode.OK, "ctl", "add", "job", t.TempDir(), "--id", "copy", "--dry-run")
	output.Contains(t, "a source directory", out, "copy would be submitted")
	out, _ = n.Run(exitcode.OK, "ctl", "add", "job", n.JobFile("third"), "--dry-run")
	output.Contains(t, "the word beside a directory", out, "third would be submitted")
}

//go:build integration

package cluster_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/faults"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/test/s3op"
)

// shell returns the program as it runs on the node's machine, where no flag has to select the node.
func (n *node) shell(t *testing.T) driver.Program {
	t.Helper()
	program, home := n.executable(), n.data+".home"
	if err := os.MkdirAll(home, 0o700); err != nil {
		t.Fatal(err)
	}
	program.Dir = home
	program.Env = append(slices.Clone(program.Env), "BRIGADE_DATA="+n.data, "XDG_CONFIG_HOME="+home, "XDG_STATE_HOME="+home, "KEY=key")
	return program
}

// script runs a command line on the node's machine without a terminal. It checks the exit code, and
// that the output contains all of want.
func (n *node) script(t *testing.T, line string, code int, want ...string) {
	t.Helper()
	got, err := n.shell(t).Run(t.Context(), strings.Fields(line)...)
	if err != nil || got.Code != code {
		t.Fatalf("brigade %s on %s = %+v, %v; want exit code %d", line, n.name, got, err, code)
	}
	output.Contains(t, line, got.Stdout+got.Stderr, want...)
}

// answering is like script, but runs the command on a terminal and types the answer.
func (n *node) answering(t *testing.T, line, answer string, code int, want ...string) {
	t.Helper()
	keyboard, terminal := openTerminal(t)
	defer keyboard.Close()
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	cmd := n.shell(t).Command(ctx, strings.Fields(line)...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = terminal, terminal, terminal
	err := cmd.Start()
	terminal.Close()
	if err != nil {
		t.Fatal(err)
	}
	fmt.Fprintln(keyboard, answer)
	var screen strings.Builder
	_, _ = keyboard.WriteTo(&screen) // It fails when the command exits.
	if err := cmd.Wait(); cmd.ProcessState.ExitCode() != code {
		t.Fatalf("brigade %s on %s: %v, want exit code %d:\n%s", line, n.name, err, code, &screen)
	}
	output.Contains(t, line, screen.String(), want...)
}

// TestBasicCommandsOnThreeMachines types each command on another machine than the one before.
func TestBasicCommandsOnThreeMachines(t *testing.T) {
	parallel(t)
	c, j := startNamedCluster(t, 3), newJob(t)
	one, two, three := c.nodes[0], c.nodes[1], c.nodes[2]
	j.id = "photos"
	j.files(t, newRandom(t), 800)
	lift := c.throttle(t)
	add := "ctl add job " + j.jobFile(t, 20)

	one.script(t, add, 0, "photos submitted")
	j.waitWrites(t, 3)
	two.script(t, "ctl status --machine", 0, "n1", "n2", "n3")
	three.script(t, "ctl pause job photos", 0, "photos is paused")
	one.script(t, "ctl continue job photos", 0, "photos is running")

	two.script(t, "ctl redo job photos", 1, "which is running", "brigade ctl redo photos --yes")
	three.answering(t, "ctl redo job photos", "n", 1, "Job photos is running.", "photos was not restarted")
	one.answering(t, "ctl redo job photos", "y", 0, "restart it from scratch?")
	two.script(t, "ctl redo job photos --yes", 0, "photos is ")
	j.waitWrites(t, 3)

	three.script(t, "ctl rm job photos", 1, "which is running", "brigade ctl rm photos --yes")
	one.answering(t, "ctl rm job photos", "n", 1, "Job photos is running.", "photos was not removed")
	two.answering(t, "ctl rm job photos", "y", 0, "photos removed")
	three.script(t, add+" --yes", 0, "photos submitted")
	j.waitWrites(t, 3)
	one.script(t, "ctl rm job photos --yes", 0, "photos removed")

	two.script(t, add+" --yes", 0, "photos submitted")
	lift(three)
	eventually(t, "the job succeeds", func() bool {
		status, ok := j.status(t, one)
		return ok && status.State == "succeeded"
	})
	j.checkContent(t)
}

func TestRemovingARunningJobLeavesNoUploads(t *testing.T) {
	parallel(t)
	c, j, r := startCluster(t, 3), newJob(t), newRandom(t)
	for i := range 3 {
		j.file(t, r, fmt.Sprint("large", i), 70<<20)
	}
	j.proxy.Add(faults.Rule{Ops: []s3op.Operation{s3op.UploadPart}, Fault: faults.Fault{Bandwidth: 64 << 10}})
	j.add(t, c.nodes[0], 1)
	openUploads := func() int {
		got, err := j.client.ListMultipartUploads(t.Context(), &s3.ListMultipartUploadsInput{Bucket: &j.bucket})
		if err != nil {
			t.Fatal(err)
		}
		return len(got.Uploads)
	}
	eventually(t, "an upload has begun", func() bool { return openUploads() > 0 })
	c.nodes[1].script(t, "ctl rm job move --yes", 0, "move removed")
	for _, n := range c.nodes {
		n.stop(t) // Nothing begins another upload after this.
	}
	if n := openUploads(); n != 0 {
		t.Errorf("%d multipart uploads remain, want none", n)
	}
}

func TestRemotesOfTheClusterAreNotMistaken(t *testing.T) {
	parallel(t)
	c := startCluster(t, 1)
	n, source := c.nodes[0], t.TempDir()
	n.script(t, "ctl remote add old --endpoint http://127.0.0.1:1 --access-key env:KEY --secret-key env:KEY", 0)
	for line, code := range map[string]int{
		"ls old:": 2, "copy old:photos here": 2, "remote show old": 1, "remote test old": 1, "remote rm old": 1, "remote list": 0,
	} {
		n.script(t, line, code, "the cluster has", "brigade ctl remote list")
	}
	n.script(t, "remote show other", 1, "see brigade remote list")

	directory := filepath.Join(n.shell(t).Dir, "new:x")
	question := "new:x is not a remote. Use the directory " + directory
	n.answering(t, "ctl add "+source+" new:x --id first", "n", 1, question, "not submitted")
	n.answering(t, "ctl add new:x "+source+" --id first", "n", 1, question, "not submitted")
	n.script(t, "ctl status first", 1, "not found")
	n.answering(t, "ctl add "+source+" new:x --id first", "y", 0, question, "first submitted")
	n.answering(t, "ctl add "+source+" ./new:y --id second", "n", 0, "second submitted")
	n.answering(t, "ctl add "+source+" new:z --id third --yes", "n", 0, "third submitted")
	n.script(t, "ctl add "+source+" new:w --id fourth", 0, "looks like a remote", "fourth submitted")
}

// TestCommandRightAfterStart runs a command while the node starts: for the first time, after a stop,
// and after a crash.
func TestCommandRightAfterStart(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1)
	c.useRealTime()
	n, source := c.nodes[0], t.TempDir()
	for round, end := range []func(){func() { n.stop(t) }, func() { n.proc.Kill() }, func() {}} {
		lock := filepath.Join(n.data, "lock")
		before, _ := os.ReadFile(lock)
		n.start(t)
		// A busy machine may not run the node at all for longer than a command waits for a sign of it.
		eventually(t, "the node locks its directory", func() bool {
			now, _ := os.ReadFile(lock)
			return len(now) > 0 && string(now) != string(before)
		})
		n.script(t, fmt.Sprintf("ctl add %s out%d --id job%[2]d", source, round), 0, "submitted")
		end()
	}
}

func TestTokenWorksWhereItWasCreated(t *testing.T) {
	parallel(t)
	c := startCluster(t, 1)
	open := c.addNode(t)
	open.args = append(open.args, "--http-tls", "always")
	open.start(t)
	open.waitSaid(t, "node started")
	c.waitWhole(t)
	if leader, _ := c.leader(t); leader == open {
		t.Fatal("the node with TLS leads, want the other one")
	}
	open.invite(t, "alice", "operator").may(t, open, "status")
}

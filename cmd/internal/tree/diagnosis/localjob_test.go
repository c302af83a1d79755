//go:build integration

package diagnosis_test

import (
	"bytes"
	"compress/gzip"
	"context"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

// newBench returns a bench without a node.
func newBench(t *testing.T) *treetest.Bench {
	t.Helper()
	b := treetest.NewBench(t)
	b.Env["BRIGADE_DATA"] = filepath.Join(b.Dir, "no-node")
	return b
}

// paste returns the arguments of the first command line in text that starts with "brigade ctl VERB",
// as a shell splits them.
func paste(t *testing.T, text, verb string) []string {
	t.Helper()
	line := regexp.MustCompile(`brigade (ctl ` + verb + ` .*)`).FindStringSubmatch(text)
	if line == nil {
		t.Fatalf("no hint for ctl %s in:\n%s", verb, text)
	}
	if _, err := exec.LookPath("sh"); err != nil {
		t.Skip("there is no shell")
	}
	words, err := exec.Command("sh", "-c", `printf '%s\n' `+line[1]).Output()
	must(t, err)
	return strings.Split(strings.TrimSuffix(string(words), "\n"), "\n")
}

func TestHintsOfAFailedRunWork(t *testing.T) {
	t.Parallel()
	for key, stateDir := range map[string]string{"d/it's $HOME": "", "-v": "my state"} {
		b := newBench(t)
		b.Write(key, "x")
		failKey(b, key)
		args := []string{"import", b.Src, b.Dst}
		if stateDir != "" {
			args = append(args, "--state-dir", filepath.Join(b.Dir, stateDir))
		}
		_, hints := b.Run(exitcode.Failed, args...)
		out, _ := b.Run(exitcode.OK, paste(t, hints, "errors")...)
		output.Contains(t, "ctl errors", out, "permanent error  "+key+"  ", "no room for this name")
		out, _ = b.Run(exitcode.OK, paste(t, hints, "why")...)
		output.Contains(t, "ctl why", out, key, "it failed; run the job's command again to retry it", "localhost")
	}
}

func TestLocalJobsAreFoundByIDAndAsLast(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	_, errs := b.Run(exitcode.Fatal, "ctl", "report", "@last")
	output.Contains(t, "stderr", errs, "no saved import state found")
	b.Run(exitcode.OK, "import", b.Src, b.Dst, "--id", "one")
	b.Run(exitcode.OK, "import", b.Src, b.Dst, "--id", "two")

	out, _ := b.Run(exitcode.OK, "ctl", "report", "one")
	output.Contains(t, "the report", out, "one", "copied")
	out, _ = b.Run(exitcode.OK, paste(t, out, "report")...)
	if got := strings.Count(out, `"outcome":"copied"`); got != 10 {
		t.Errorf("the report's hint printed %d copies, want 10:\n%s", got, out)
	}
	b.Run(exitcode.OK, "ctl", "report", "one", "-o", filepath.Join(b.Dir, "one.csv"))
	out, _ = b.Run(exitcode.OK, "ctl", "why", "@last", "d/1")
	output.Contains(t, "ctl why", out, "two", "it was skipped")
	out, _ = b.Run(exitcode.OK, "ctl", "report", "@last", "-o", filepath.Join(b.Dir, "two.csv"))
	output.Contains(t, "ctl report", out, "for job two")
	_, errs = b.Run(exitcode.Fatal, "ctl", "errors", "three")
	output.Contains(t, "stderr", errs, "no node is running", "the most recent local jobs are: two, one")
}

func TestRunningAndInterruptedJobsCanBeQueried(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	other := newBench(t)
	other.Env = b.Env
	blocked, release := make(chan struct{}), make(chan struct{})
	b.Put = func(_ context.Context, key string) error {
		if key == "d/5" {
			close(blocked)
			<-release
		}
		return nil
	}
	ended := make(chan int, 1)
	go func() { ended <- tree.Run(t.Context(), b.App, []string{"import", b.Src, b.Dst, "--id", "j"}) }()
	<-blocked
	query := func() {
		out, errs := other.Run(exitcode.OK, "ctl", "why", "j", "d/5")
		output.Contains(t, "ctl why", out+errs, "it has not been processed yet", "which has not finished", "j has not finished its pass")
		other.Run(exitcode.OK, "ctl", "report", "@last")
		other.Run(exitcode.OK, "ctl", "errors", "j", "--local")
	}
	query()
	// A copy of the state is what a kill at this moment would leave behind.
	killed := t.TempDir()
	must(t, os.CopyFS(killed, os.DirFS(b.Env["XDG_STATE_HOME"])))
	close(release)
	if code := <-ended; code != exitcode.OK {
		t.Fatalf("the import exited with %d, want 0:\n%s", code, &b.Stderr)
	}
	other.Env["XDG_STATE_HOME"] = killed
	query()
}

func TestClusterJobHidesLocalJobWithTheSameID(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	n.Run(exitcode.OK, "import", n.Src, n.Dst, "--id", "j")
	n.Run(exitcode.OK, "ctl", "why", "j", "d/1") // the cluster has no such job yet
	n.Run(exitcode.OK, "ctl", "add", "--yes", n.JobFile("j"))
	n.Reaches("j", fsm.Succeeded)
	out, _ := n.Run(exitcode.OK, "ctl", "why", "j", "d/1")
	output.Contains(t, "the cluster's job", out, "it was skipped")
	out, _ = n.Run(exitcode.OK, "ctl", "why", "j", "d/1", "--local")
	output.Contains(t, "the local job", out, "it was copied")
}

func TestProfilesAreForAdmins(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t, "--name", "name-on-the-command-line")
	file := filepath.Join(n.Dir, "p.pprof")
	for kind, unit := range map[string]string{"cpu": "nanoseconds", "heap": "inuse_space", "allocs": "alloc_space", "goroutine": "goroutine"} {
		n.Run(exitcode.OK, "ctl", "profile", kind, "--seconds", "1", "-o", file)
		r, err := gzip.NewReader(strings.NewReader(readFile(t, file)))
		must(t, err)
		profile, err := io.ReadAll(r)
		must(t, err)
		if !bytes.Contains(profile, []byte(unit)) || bytes.Contains(profile, []byte("name-on-the-command-line")) {
			t.Errorf("the %s profile lacks %q, or contains the command line", kind, unit)
		}
	}
	c, err := n.Client()
	must(t, err)
	defer c.Close()
	for kind, seconds := range map[string]int{"cmdline": 1, "cpu": 301} {
		if err := c.Profile(t.Context(), kind, seconds, io.Discard); err == nil || !strings.Contains(err.Error(), "invalid") {
			t.Errorf("Profile(%s, %d) = %v, want an error about the invalid parameter", kind, seconds, err)
		}
	}
	token, _ := n.Run(exitcode.OK, "ctl", "token", "add", "op", "--role", "operator")
	tokenFile := filepath.Join(n.Dir, "operator")
	must(t, os.WriteFile(tokenFile, []byte(token), 0o600))
	_, errs := n.Run(exitcode.Fatal, "ctl", "profile", "heap", "-o", file, "--token-file", tokenFile)
	output.Contains(t, "stderr", errs, "requires the admin role")
}

// TestGuideCommands runs the commands of the troubleshooting page, except that it replaces their paths.
func TestGuideCommands(t *testing.T) {
	t.Parallel()
	commands := func(page string) []string {
		return regexp.MustCompile(`(?m)^brigade .*`).FindAllString(readFile(t, "../../../../docs/"+page), -1)
	}
	lines := commands("troubleshooting.md")
	if zh := commands("zh/troubleshooting.md"); len(lines) == 0 || !slices.Equal(zh, lines) {
		t.Fatalf("the Chinese page has the commands %q, want %q", zh, lines)
	}
	n := treetest.StartNode(t)
	paths := map[string]string{
		"/data": n.Src, "/backup": n.Dst, "s3://archive/data/": flakyS3(t),
		"copy.log": filepath.Join(n.Dir, "copy.log"), "heap.pprof": filepath.Join(n.Dir, "heap.pprof"), "cpu.pprof": filepath.Join(n.Dir, "cpu.pprof"),
	}
	n.Run(exitcode.OK, "copy", n.Src, n.Dst) // The page starts by examining the last job.
	for _, line := range lines {
		args := strings.Fields(strings.Replace(line, "--seconds 60", "--seconds 1", 1))[1:]
		if slices.Contains(args, "cpu") {
			args[slices.Index(args, "cpu")] = "allocs" // a process records only one CPU profile at a time
		}
		for i, arg := range args {
			if path, ok := paths[arg]; ok {
				args[i] = path
			}
		}
		n.Run(exitcode.OK, args...)
	}
}

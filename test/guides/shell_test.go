//go:build integration && linux

package guides_test

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/needs"
)

// guideTimeout bounds all commands and waits of one guide.
const guideTimeout = 5 * time.Minute

// shell is one bash process, which keeps its variables and directory between commands.
type shell struct {
	t        *testing.T
	deadline time.Time
	stdin    io.Writer
}

func startShell(t *testing.T, dir string, env []string) *shell {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, needs.Tool(t, "bash", "bash"), "--norc", "-o", "pipefail")
	cmd.Dir, cmd.Env = dir, env
	// Killing the process group also stops the commands that are still running.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	stdin, err := cmd.StdinPipe()
	must(t, err)
	must(t, cmd.Start())
	t.Cleanup(func() {
		cancel()
		_ = cmd.Wait() // The shell was killed, so Wait always returns an error.
	})
	return &shell{t: t, deadline: time.Now().Add(guideTimeout), stdin: stdin}
}

// A launch is a line of bash that runs the command in the file $run/script.
type launch string

const (
	inShell launch = `source "$run/script" </dev/null >"$run/output" 2>&1; echo $? >"$run/code"`
	// asProcess needs a single program, which can then be signaled.
	asProcess launch = `(echo $BASHPID >"$run/pid"; eval "exec $(<"$run/script")") </dev/null >"$run/output" 2>&1
		echo $? >"$run/code"`
	inBackground launch = "{ " + asProcess + "; } &"
	onTerminal   launch = `SHELL=$BASH script -qefc "$(<"$run/script")" /dev/null <"$run/keyboard" >"$run/output" 2>&1
		echo $? >"$run/code"`
)

// process is a command that the shell has started. Its directory has the files that a launch names.
type process struct {
	sh       *shell
	command  string
	dir      string
	keyboard io.Writer
}

func (sh *shell) start(command string, how launch) *process {
	sh.t.Helper()
	dir, err := os.MkdirTemp("", "brigade-guide-")
	must(sh.t, err)
	sh.t.Cleanup(func() { os.RemoveAll(dir) })
	must(sh.t, os.WriteFile(filepath.Join(dir, "script"), []byte(command+"\n"), 0o600))
	must(sh.t, syscall.Mkfifo(filepath.Join(dir, "keyboard"), 0o600))
	keyboard, err := os.OpenFile(filepath.Join(dir, "keyboard"), os.O_RDWR, 0)
	must(sh.t, err)
	sh.t.Cleanup(func() { keyboard.Close() })
	_, err = fmt.Fprintf(sh.stdin, "run=%q; %s\n", dir, how)
	must(sh.t, err)
	return &process{sh: sh, command: command, dir: dir, keyboard: keyboard}
}

// try runs a command, and returns its exit code and output.
func (sh *shell) try(command string) (code int, output string) {
	sh.t.Helper()
	p := sh.start(command, inShell)
	return p.wait(), p.output()
}

// run runs a command that must succeed, and returns its output.
func (sh *shell) run(command string) string {
	sh.t.Helper()
	code, output := sh.try(command)
	if code != 0 {
		sh.t.Fatalf("%s\nexited with code %d, want 0; output:\n%s", command, code, output)
	}
	return output
}

// succeeds reports whether a command exits with code 0.
func (sh *shell) succeeds(command string) bool {
	sh.t.Helper()
	code, _ := sh.try(command)
	return code == 0
}

// waitFor polls until ready returns true, and fails the test at the shell's deadline.
func (sh *shell) waitFor(name string, ready func() bool) {
	sh.t.Helper()
	if !sh.poll(ready) {
		sh.t.Fatalf("timed out waiting for %s", name)
	}
}

// poll is like waitFor, but returns false at the deadline.
func (sh *shell) poll(ready func() bool) bool {
	for delay := time.Millisecond; !ready(); delay = min(2*delay, 200*time.Millisecond) {
		if now := <-time.After(delay); now.After(sh.deadline) {
			return false
		}
	}
	return true
}

// read returns one of the process's files, or "" if the shell has not written it yet.
func (p *process) read(name string) string {
	text, _ := os.ReadFile(filepath.Join(p.dir, name))
	return string(text)
}

func (p *process) output() string { return p.read("output") }

func (p *process) exited() bool { return strings.HasSuffix(p.read("code"), "\n") }

// wait returns the exit code.
func (p *process) wait() int {
	p.sh.t.Helper()
	if !p.sh.poll(p.exited) {
		p.sh.t.Fatalf("%s\ndid not finish; output:\n%s", p.command, p.output())
	}
	code, err := strconv.Atoi(strings.TrimSpace(p.read("code")))
	must(p.sh.t, err)
	return code
}

// await waits until ready accepts the output so far. The process must not exit before that.
func (p *process) await(name string, ready func(output string) bool) {
	p.sh.t.Helper()
	isReady := false
	p.sh.poll(func() bool {
		exited := p.exited()
		isReady = ready(p.output())
		return isReady || exited
	})
	if !isReady {
		p.sh.t.Fatalf("%s\nexited or timed out before %s; output:\n%s", p.command, name, p.output())
	}
}

// signal sends a signal to a command that was started asProcess or inBackground.
func (p *process) signal(signal syscall.Signal) {
	p.sh.t.Helper()
	p.sh.waitFor("the process ID", func() bool { return strings.HasSuffix(p.read("pid"), "\n") })
	pid, err := strconv.Atoi(strings.TrimSpace(p.read("pid")))
	must(p.sh.t, err)
	must(p.sh.t, syscall.Kill(pid, signal))
}

//go:build integration

package install_test

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/binary"
)

// shell runs command lines in a home folder of its own, and writes down what a terminal would show.
type shell struct {
	t       *testing.T
	dir     string
	env     []string
	exports string // the lines that every later command begins with
	shown   strings.Builder
}

func newShell(t *testing.T) *shell {
	dir := t.TempDir()
	return &shell{t: t, dir: dir, env: append(binary.Environment(), "HOME="+dir, "XDG_STATE_HOME=")}
}

func (s *shell) transcript() string { return strings.ReplaceAll(s.shown.String(), s.dir, "/home/ann") }

func (s *shell) write(name, content string) {
	path := filepath.Join(s.dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		s.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		s.t.Fatal(err)
	}
}

func (s *shell) export(variables string) {
	s.exports += "export " + variables + "\n"
	s.show("export "+variables, "", 0)
}

func (s *shell) show(line, out string, code int) {
	fmt.Fprintf(&s.shown, "\n$ %s\n%s", line, out)
	if code != 0 {
		fmt.Fprintf(&s.shown, "[exit %d]\n", code)
	}
}

// start begins a command. It takes the place of its shell, so that signals reach it.
func (s *shell) start(line string) (*exec.Cmd, *bytes.Buffer) {
	cmd, out := exec.CommandContext(s.t.Context(), "bash", "-c", s.exports+"exec "+line), &bytes.Buffer{}
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = s.dir, s.env, out, out
	if err := cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
	return cmd, out
}

// try runs a command that the transcript does not show.
func (s *shell) try(line string) (string, int) {
	cmd, out := s.start(line)
	cmd.Wait()
	return out.String(), cmd.ProcessState.ExitCode()
}

func (s *shell) run(want int, line string) {
	s.t.Helper()
	out, code := s.try(line)
	s.ended(line, out, code, want)
}

func (s *shell) ended(line, out string, code, want int) {
	s.t.Helper()
	s.show(line, out, code)
	if code != want {
		s.t.Fatalf("want exit code %d:\n%s", want, s.transcript())
	}
}

// runOnceItWorks repeats a command that may come too early, and shows the last attempt.
func (s *shell) runOnceItWorks(line string) {
	s.t.Helper()
	s.until(line, func() bool {
		out, code := s.try(line)
		if code == 0 {
			s.show(line, out, code)
		}
		return code == 0
	})
}

// interrupt runs a command, and presses Ctrl-C when the time has come.
func (s *shell) interrupt(line string, when func() bool) {
	s.t.Helper()
	cmd, out := s.start(line)
	s.until(line, when)
	if err := cmd.Process.Signal(os.Interrupt); err != nil {
		s.t.Fatal(err)
	}
	cmd.Wait()
	s.ended(line+"  # and Ctrl-C", out.String(), cmd.ProcessState.ExitCode(), 130)
}

// background starts a command that runs until the test ends.
func (s *shell) background(line string) *os.Process {
	cmd, _ := s.start(line)
	s.t.Cleanup(func() { cmd.Wait() })
	s.show(line+" &", "", 0)
	return cmd.Process
}

// await waits until a command prints a pattern, and returns what it printed.
func (s *shell) await(line, pattern string) (out string) {
	s.t.Helper()
	want := regexp.MustCompile(pattern)
	s.until(pattern, func() bool {
		out, _ = s.try(line)
		return want.MatchString(out)
	})
	return out
}

func (s *shell) until(what string, holds func() bool) {
	s.t.Helper()
	tick := time.NewTicker(200 * time.Millisecond)
	defer tick.Stop()
	for began := time.Now(); !holds(); <-tick.C {
		if time.Since(began) > 5*time.Minute {
			s.t.Fatalf("timed out waiting for %s after:\n%s", what, s.transcript())
		}
	}
}

//go:build integration && linux

package stories_test

import (
	"context"
	"crypto/rand"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/ports"
	"github.com/bucketbrigade/brigade/test/servers"
)

// timeout limits each command, and each wait for a condition.
const timeout = 2 * time.Minute

type storyKey struct{}

// story is the state of one running script.
type story struct {
	*testscript.TestScript
	t       testing.TB
	host    host
	program string   // a symbolic link to the installed version
	env     []string // the initial environment of the script

	unusedServers []*servers.S3Server // the shared servers for which the story has no remote yet
	remotes       map[string]*remote
	uploads       uploadTrap
	crontab       map[string][]string // the arguments of each line, by its name
	lastRun       result
	writes        int // the number of files written so far, which makes their content unique
}

// result is the outcome of a command or a pass.
type result struct {
	code   int
	output string // standard output and standard error
}

func setUpStory(env *testscript.Env, shared []*servers.S3Server, newHost func(*story) host) error {
	// Even a story without a node has its own address, so that ctl never tries the default one.
	address, err := ports.Address()
	if err != nil {
		return err
	}
	home := filepath.Join(env.WorkDir, ".home")
	env.Setenv("HOME", home)
	env.Setenv("PATH", home+":"+env.Getenv("PATH"))
	env.Setenv("XDG_STATE_HOME", filepath.Join(home, "state"))
	env.Setenv("BRIGADE_DATA", filepath.Join(home, "node"))
	env.Setenv("BRIGADE_ADDR", address)
	env.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	env.Setenv("BUCKET", "story-"+strings.ToLower(rand.Text()[:8]))

	s := &story{
		t: env.T().(testing.TB), program: filepath.Join(home, "brigade"), env: slices.Clone(env.Vars),
		unusedServers: shared, remotes: map[string]*remote{}, crontab: map[string][]string{},
	}
	s.host = newHost(s)
	env.Values[storyKey{}] = s
	return errors.Join(os.Mkdir(home, 0o700), os.Symlink(currentProgram, s.program))
}

func (s *story) install(args []string) {
	program := currentProgram
	if version := args[0]; version != "current" {
		i := slices.IndexFunc(binary.Releases, func(r binary.Release) bool { return r.Version == version })
		if i < 0 {
			s.Fatalf("unknown release %s", version)
		}
		var err error
		program, err = binary.Released(binary.Releases[i].Commit)
		s.Check(err)
	}
	s.host.stop()
	s.Check(os.Remove(s.program))
	s.Check(os.Symlink(program, s.program))
}

// newCommand prepares a program with the current values of the script's initial variables.
func (s *story) newCommand(ctx context.Context, program string, args ...string) *exec.Cmd {
	s.Logf("$ %s %s", filepath.Base(program), strings.Join(args, " "))
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir = s.MkAbs(".")
	for _, variable := range s.env {
		name, _, _ := strings.Cut(variable, "=")
		cmd.Env = append(cmd.Env, name+"="+s.Getenv(name))
	}
	return cmd
}

// brigade runs the installed program to its end.
func (s *story) brigade(args ...string) result {
	ctx, cancel := context.WithTimeout(s.t.Context(), timeout)
	defer cancel()
	cmd := s.newCommand(ctx, s.program, args...)
	output, err := cmd.CombinedOutput()
	code := cmd.ProcessState.ExitCode()
	if code < 0 {
		s.Fatalf("brigade did not exit by itself within %v: %v\n%s", timeout, err, output)
	}
	return result{code, string(output)}
}

// mustSucceed fails the story unless the exit code is 0, and returns the output.
func (s *story) mustSucceed(r result) string {
	if r.code != 0 {
		s.Fatalf("exit code %d, want 0:\n%s", r.code, r.output)
	}
	return r.output
}

// eventually polls a condition, and reports whether it became true before the timeout.
func eventually(condition func() bool) bool {
	deadline := time.Now().Add(timeout)
	for pause := 250 * time.Millisecond; time.Now().Before(deadline); pause = min(2*pause, 3*time.Second) {
		time.Sleep(pause)
		if condition() {
			return true
		}
	}
	return false
}

func (s *story) number(text string) int {
	n, err := strconv.Atoi(text)
	s.Check(err)
	return n
}

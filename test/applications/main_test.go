//go:build integration && linux

package applications

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/driver"
)

// timeout bounds each step. It is generous because test machines are often overloaded.
const timeout = 10 * time.Minute

// brigade is the path of the program under test.
var brigade string

func TestMain(m *testing.M) {
	binary.Main(func(program, _ string) (int, error) {
		brigade = program
		tools, err := filepath.Abs("../../bin/tools")
		if err != nil {
			return 1, err
		}
		// Debian's mc is another program, so the pinned tools come first.
		os.Setenv("PATH", tools+":"+os.Getenv("PATH"))
		if err := binary.UseScratch(); err != nil {
			return 1, err
		}
		return m.Run(), nil
	})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// shell runs the operator's commands.
type shell struct {
	t   *testing.T
	dir string
	env []string
}

// brigadeFunction stands in for an operator who confirms the plans of brigade migrate.
const brigadeFunction = `brigade() {
  if [[ $1 == migrate ]]; then set -- "$@" --yes; fi
  "$PROGRAM" "$@"
}
`

// with returns a shell that has additional environment variables.
func (s shell) with(env ...string) shell {
	s.env = slices.Concat(s.env, env)
	return s
}

// run runs a script, which must end with exit code 0 or one of alsoAllowed. It returns the standard
// output.
func (s shell) run(script string, alsoAllowed ...int) string {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), timeout)
	defer cancel()
	bash := driver.Program{Path: "bash", Dir: s.dir, Env: s.env}
	cmd := bash.Command(ctx, "-euo", "pipefail", "-c", brigadeFunction+script)
	cancelAsGroup(cmd)
	process, err := driver.Capture(cmd)
	must(s.t, err)
	result := process.Result()
	s.t.Logf("%s\nexit code %d after %.1f s\n%.8000s%s", script, result.Code, result.Elapsed.Seconds(), result.Stdout, result.Stderr)
	if result.Code != 0 && !slices.Contains(alsoAllowed, result.Code) {
		s.t.Fatalf("the commands above exited with code %d, want 0", result.Code)
	}
	return result.Stdout
}

// cancelAsGroup makes the end of a command's context kill its children too.
func cancelAsGroup(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
}

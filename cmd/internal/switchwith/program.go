package switchwith

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/internal/job/switchover"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
)

const (
	lapsedCode = 3
	// maxOutput is the number of bytes that are read from the end of a step's output.
	maxOutput = 4 << 10
)

// program implements switchover.Gate with the operator's program.
type program struct {
	path string
	env  []string
}

// Do implements switchover.Gate.
func (p *program) Do(ctx context.Context, action switchover.Action) (string, error) {
	// Unlike a pipe, a file lets the program leave a process behind, such as the timer that ends its hold.
	file, err := os.CreateTemp("", "brigade-gate-")
	cmd := exec.CommandContext(ctx, p.path, string(action))
	if err == nil { // A full disk must not prevent a release.
		defer discard(file)
		cmd.Stdout, cmd.Stderr = file, file
	}
	cmd.Env = p.env
	isolate(cmd)
	err = cmd.Run()
	output := tail(file)
	exit, exited := errors.AsType[*exec.ExitError](err)
	switch {
	case err == nil:
		return output, nil
	case action == switchover.Point && exited && exit.ExitCode() == lapsedCode:
		return output, switchover.ErrLapsed
	case ctx.Err() != nil && action == switchover.Hold:
		err = errors.New("it did not finish in time, so a long write may be in flight")
	case ctx.Err() != nil:
		err = errors.New("it did not finish in time")
	}
	if text := strings.Join(strings.Fields(output), " "); text != "" {
		err = fmt.Errorf("%w: %s", err, display.Printable(text))
	}
	return output, fmt.Errorf("the gate's step %s failed: %w", action, err)
}

func discard(file *os.File) {
	file.Close()
	_ = os.Remove(file.Name()) // It is a temporary file.
}

// tail returns the end of a file, which may be nil, or "" if it cannot be read.
func tail(file *os.File) string {
	info, err := file.Stat()
	if err != nil {
		return ""
	}
	data, _ := io.ReadAll(io.NewSectionReader(file, max(info.Size()-maxOutput, 0), maxOutput))
	return string(data)
}

// environment returns the program's variables. A job can take its keys from a variable of any name, so
// only known ones are passed on.
func environment(environ []string, deadline time.Duration) []string {
	allowed := []string{
		"PATH=", "HOME=", "USER=", "LOGNAME=", "LANG=", "LC_", "TZ=", "TMPDIR=", "XDG_RUNTIME_DIR=", "SYSTEMROOT=",
		"SSH_AUTH_SOCK=", "KUBECONFIG=", "GATE_", "HAPROXY_", "SWITCH_",
	}
	env := []string{fmt.Sprintf("BRIGADE_SWITCH_DEADLINE=%.0f", math.Ceil(deadline.Seconds()))}
	for _, entry := range environ {
		if slices.ContainsFunc(allowed, func(prefix string) bool { return strings.HasPrefix(strings.ToUpper(entry), prefix) }) {
			env = append(env, entry)
		}
	}
	return env
}

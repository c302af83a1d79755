package released

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"github.com/bucketbrigade/brigade/test/binary"
)

// patience bounds every wait; generous, since test machines are often overloaded.
const patience = 5 * time.Minute

// Program is a program of some version with the surroundings that it runs in.
type Program struct {
	Path string
	Dir  string   // working directory
	Env  []string // besides binary.Environment
	Wrap []string // what starts it
}

// Process is a program that runs.
type Process struct {
	cmd  *exec.Cmd
	said bytes.Buffer
	done chan struct{}
}

func (p *Program) command(ctx context.Context, args []string) *exec.Cmd {
	line := append(append(append([]string{}, p.Wrap...), p.Path), args...)
	cmd := exec.CommandContext(ctx, line[0], line[1:]...)
	cmd.Dir = p.Dir
	cmd.Env = append(binary.Environment(), p.Env...)
	return cmd
}

// Start runs the program beside its caller.
func (p *Program) Start(args ...string) (*Process, error) {
	r := &Process{cmd: p.command(context.Background(), args), done: make(chan struct{})}
	r.cmd.Stdout, r.cmd.Stderr = &r.said, &r.said
	if err := r.cmd.Start(); err != nil {
		return nil, fmt.Errorf("start %v: %w", args, err)
	}
	go func() {
		defer close(r.done)
		_ = r.cmd.Wait() // its exit code tells
	}()
	return r, nil
}

// End sends a signal, waits for the end and returns the exit code.
func (r *Process) End(s os.Signal) (int, error) {
	if err := r.cmd.Process.Signal(s); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return 0, fmt.Errorf("end process: %w", err)
	}
	return r.Wait()
}

// Wait waits for the end and returns the exit code.
func (r *Process) Wait() (int, error) {
	select {
	case <-r.done:
		return r.cmd.ProcessState.ExitCode(), nil
	case <-time.After(patience):
		return 0, errors.Join(errors.New("the process does not end"), r.cmd.Process.Kill())
	}
}

// Kill ends the process as a power loss would, if it runs.
func (r *Process) Kill() {
	_ = r.cmd.Process.Signal(syscall.SIGKILL) // it may have ended
	<-r.done
}

// Said is what the process printed; it has ended.
func (r *Process) Said() string {
	<-r.done
	return r.said.String()
}

// Run runs the program to its end and wants an exit code.
func (p *Program) Run(code int, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	cmd := p.command(ctx, args)
	var stdout, stderr strings.Builder
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); cmd.ProcessState == nil {
		return "", fmt.Errorf("run %v: %w", args, err)
	}
	if got := cmd.ProcessState.ExitCode(); got != code {
		return "", fmt.Errorf("%v ended with exit code %d, want %d: %s%s", args, got, code, stdout.String(), stderr.String())
	}
	return stdout.String(), nil
}

// Eventually waits for a condition.
func Eventually(what string, holds func() bool) error {
	over := time.After(patience)
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for !holds() {
		select {
		case <-tick.C:
		case <-over:
			return fmt.Errorf("waited in vain: %s", what)
		}
	}
	return nil
}

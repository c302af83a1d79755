package released

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"time"

	"github.com/bucketbrigade/brigade/test/driver"
)

// timeout bounds every wait. It is generous because test machines are often overloaded.
const timeout = 5 * time.Minute

// Program is some version of the program, with the methods that recording and replaying need.
type Program driver.Program

// Process is a running program.
type Process struct{ *driver.Captured }

// Command returns the command that runs the program.
func (p *Program) Command(ctx context.Context, args ...string) *exec.Cmd {
	return driver.Program(*p).Command(ctx, args...)
}

// Start runs the program in the background.
func (p *Program) Start(args ...string) (*Process, error) {
	run, err := driver.Capture(p.Command(context.Background(), args...))
	if err != nil {
		return nil, err
	}
	return &Process{run}, nil
}

// End sends a signal, waits for the process to exit and returns the exit code.
func (r *Process) End(s os.Signal) (int, error) { return r.Stop(s, timeout) }

// Output waits for the process to exit and returns everything that it printed.
func (r *Process) Output() string {
	result := r.Result()
	return result.Stdout + result.Stderr
}

// Run runs the program and returns its standard output. Any exit code other than code is an error.
func (p *Program) Run(code int, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	r, err := driver.Program(*p).Run(ctx, args...)
	if err != nil {
		return "", err
	}
	if r.Code != code {
		return "", fmt.Errorf("%v exited with code %d, want %d: %s%s", args, r.Code, code, r.Stdout, r.Stderr)
	}
	return r.Stdout, nil
}

// Eventually waits for a condition. The checks become rarer as the wait grows.
func Eventually(what string, holds func() bool) error {
	for began := time.Now(); !holds(); {
		waited := time.Since(began)
		if waited > timeout {
			return fmt.Errorf("timed out waiting until %s", what)
		}
		time.Sleep(min(20*time.Millisecond+waited/10, time.Second))
	}
	return nil
}

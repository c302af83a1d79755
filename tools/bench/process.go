//go:build linux

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"
	"syscall"
	"time"

	"github.com/bucketbrigade/brigade/tools/bench/results"
)

const (
	startTimeout = time.Minute     // for a server or a cluster to become ready
	runTimeout   = 3 * time.Minute // for one measured run
	// firstRunTimeout applies to the run before it. A migration then compares the headers of every copy.
	firstRunTimeout = time.Hour
)

// environment returns the base environment of every child process. It inherits only PATH, so the
// user's credentials, proxies and Go runtime settings have no effect.
func environment(home string) []string {
	return []string{"PATH=" + os.Getenv("PATH"), "HOME=" + home, "TMPDIR=" + home, "AWS_EC2_METADATA_DISABLED=true"}
}

// launchCommand is the first argument with which the benchmark runs itself as a launcher. Linux
// starts a child's peak memory at that of its parent, so a program that the benchmark started
// directly could never appear smaller than the benchmark. A fresh launcher uses about 10 MiB.
const launchCommand = "launch"

// launch runs a command and then, unless flushDir is empty, flushes that directory's file system. It
// writes the measurements of both together to file descriptor 3.
func launch(ctx context.Context, flushDir string, command []string) error {
	syscall.CloseOnExec(3)
	steps := [][]string{command}
	if flushDir != "" {
		steps = append(steps, []string{"sync", "-f", flushDir})
	}
	var run results.Run
	begin := time.Now()
	for _, args := range steps {
		cmd := exec.CommandContext(ctx, args[0], args[1:]...)
		cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
		if err := cmd.Run(); err != nil {
			return err
		}
		run.CPUSeconds += cpuSeconds(cmd.ProcessState)
		run.MaxRSS = max(run.MaxRSS, int64(cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss)<<10)
	}
	run.Seconds = time.Since(begin).Seconds()
	return json.NewEncoder(os.NewFile(3, "measurements")).Encode(run)
}

func cpuSeconds(state *os.ProcessState) float64 {
	return (state.UserTime() + state.SystemTime()).Seconds()
}

// timed runs a command through a launcher. It returns the measurements and the number of lines that
// the command printed.
func timed(ctx context.Context, c command, flushDir string) (run results.Run, lines int, err error) {
	self, err := os.Executable()
	if err != nil {
		return run, 0, err
	}
	r, w, err := os.Pipe()
	if err != nil {
		return run, 0, err
	}
	defer r.Close()
	if _, limited := ctx.Deadline(); !limited {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, runTimeout)
		defer cancel()
	}
	out := new(output)
	cmd := exec.CommandContext(ctx, self, append([]string{launchCommand, flushDir}, c.args...)...)
	cmd.Env, cmd.Stdout, cmd.Stderr, cmd.ExtraFiles = c.env, out, out, []*os.File{w}
	if c.transcript != nil {
		both := io.MultiWriter(out, c.transcript)
		cmd.Stdout, cmd.Stderr = both, both
	}
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) } // the launcher kills the program
	err = cmd.Run()
	w.Close()
	if err != nil {
		return run, 0, fmt.Errorf("%w\n%s", errors.Join(ctx.Err(), err), out)
	}
	err = json.NewDecoder(r).Decode(&run)
	return run, out.lines, err
}

// output counts the lines that a program prints and keeps the end of its output.
type output struct {
	mu    sync.Mutex
	lines int
	last  []byte
}

func (o *output) Write(p []byte) (int, error) {
	const keep = 2000
	o.mu.Lock()
	defer o.mu.Unlock()
	o.lines += bytes.Count(p, []byte("\n"))
	o.last = append(o.last, p[max(0, len(p)-keep):]...)
	o.last = o.last[max(0, len(o.last)-keep):]
	return len(p), nil
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return string(o.last)
}

// daemon is a process that runs until it is killed.
type daemon struct {
	cmd    *exec.Cmd
	output *output
}

func startDaemon(cmd *exec.Cmd) (*daemon, error) {
	d := &daemon{cmd: cmd, output: new(output)}
	cmd.Stdout, cmd.Stderr = d.output, d.output
	return d, cmd.Start()
}

// kill kills the process and waits for it to exit. It may be called more than once.
func (d *daemon) kill() {
	d.cmd.Process.Kill()
	d.cmd.Wait()
}

// poll calls try until it succeeds. After the timeout, it returns the last error.
func poll(ctx context.Context, timeout time.Duration, try func() error) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for {
		err := try()
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return errors.Join(ctx.Err(), err)
		case <-time.After(50 * time.Millisecond):
		}
	}
}

//go:build integration

package buckets_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/driver"
)

const (
	jobID       = "job"
	passTimeout = 3 * time.Minute
)

// runner runs the passes of one job.
type runner interface {
	// run starts a pass, or resumes a killed one, and returns its final status. If kill receives a
	// value first, run kills the process and returns nil.
	run(args []string, kill <-chan struct{}) *driver.Job
	// ctl runs a ctl command that can address the job.
	ctl(args ...string) ([]byte, error)
}

// localRunner runs the job with brigade copy.
type localRunner struct {
	t       *testing.T
	program driver.Program
}

func (l *localRunner) run(args []string, kill <-chan struct{}) *driver.Job {
	process, err := driver.Capture(l.program.Command(l.t.Context(), slices.Concat([]string{"copy", "--json"}, args)...))
	must(l.t, err)
	select {
	case <-kill:
		process.Kill()
		return nil
	case <-time.After(passTimeout):
		process.Kill()
	case <-process.Done():
	}
	result, status := process.Result(), new(driver.Job)
	if json.Unmarshal([]byte(result.Stdout), status) != nil || (result.Code == 0) != (status.State == "succeeded") {
		l.t.Fatalf("%s copy ended with %+v, want a status that matches the exit code", finding, result)
	}
	return status
}

func (l *localRunner) ctl(args ...string) ([]byte, error) {
	return l.program.Output(l.t.Context(), slices.Concat([]string{"ctl"}, args, []string{"--local"})...)
}

// nodeRunner runs the job on a node of its own.
type nodeRunner struct {
	t        *testing.T
	program  driver.Program
	data     string
	process  *driver.Process
	finished int // the number of passes that have ended
}

func (n *nodeRunner) ctl(args ...string) ([]byte, error) {
	return n.program.Output(n.t.Context(), slices.Concat([]string{"ctl"}, args, []string{"--data", n.data})...)
}

func (n *nodeRunner) start() {
	ports, err := driver.ReservePorts()
	must(n.t, err)
	n.process, err = driver.StartLogged(n.program.Command(n.t.Context(), ports.NodeArgs(n.data)...), n.logFile())
	must(n.t, err)
	n.t.Cleanup(n.process.Kill)
}

func (n *nodeRunner) logFile() string { return filepath.Join(filepath.Dir(n.data), "node.log") }

// await calls check until that succeeds. It returns false if kill receives a value first.
func (n *nodeRunner) await(kill <-chan struct{}, check func() error) bool {
	for began := time.Now(); ; {
		select {
		case <-kill:
			return false
		case <-time.After(100*time.Millisecond + time.Since(began)/8):
		}
		err := check()
		if err == nil {
			return true
		}
		if time.Since(began) > passTimeout || !n.process.Running() {
			log, _ := os.ReadFile(n.logFile())
			n.t.Fatalf("%s %v\n%s", finding, err, log[max(0, len(log)-3000):])
		}
	}
}

// add starts the node and adds the job.
func (n *nodeRunner) add(args []string) {
	n.start()
	n.await(nil, func() error { // fails until the node has become the leader
		_, err := n.ctl(append([]string{"add", "--set", "retries=0"}, args...)...)
		return err
	})
}

func (n *nodeRunner) run(args []string, kill <-chan struct{}) *driver.Job {
	switch {
	case n.process == nil:
		n.add(args)
	case !n.process.Running():
		n.start()
	default:
		_, err := n.ctl("run", jobID)
		must(n.t, err)
	}
	var status *driver.Job
	ended := n.await(kill, func() error {
		status = new(driver.Job)
		out, err := n.ctl("status", "--jobID", jobID, "--json")
		if json.Unmarshal(out, status) != nil {
			return fmt.Errorf("ctl status printed no status: %w", err)
		}
		if status.Stale || status.Pass <= n.finished || !slices.Contains([]string{"succeeded", "failed", "paused"}, status.State) {
			return fmt.Errorf("the pass has not ended: %s", out)
		}
		return nil
	})
	if !ended {
		n.process.Kill()
		return nil
	}
	n.finished = status.Pass
	return status
}

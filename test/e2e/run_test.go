//go:build integration

package e2e_test

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/driver"
)

// runTimeout bounds one run of the binary; far more than any needs.
const runTimeout = 30 * time.Minute

// command is one way to run the binary. The zero value keeps its state in a folder of the test's own.
type command struct {
	state string   // state directory; "" makes one
	env   []string // on top of the environment without credentials
	user  *syscall.Credential
	wrap  []string // a command line that runs the rest of its arguments
}

// result is what a run left.
type result struct {
	driver.Result
	maxRSS int64 // maxRSS is the peak resident memory in bytes.
}

// process is a run under way.
type process struct {
	*driver.Captured
	peak *peak
}

// run executes the binary to its end.
func (c *command) run(t *testing.T, args ...string) result {
	t.Helper()
	return c.start(t, args...).wait()
}

// start executes the binary. Arguments that begin with "import" get the state directory.
func (c *command) start(t *testing.T, args ...string) *process {
	t.Helper()
	if c.state == "" {
		c.state = filepath.Join(t.TempDir(), "state")
	}
	if len(args) > 0 && args[0] == "import" && !slices.Contains(args, "--state-dir") {
		args = append(slices.Clone(args), "--state-dir", c.state)
	}
	ctx, cancel := context.WithTimeout(context.Background(), runTimeout)
	t.Cleanup(cancel)
	cmd := driver.Program{Path: shared.binary, Env: c.env, Wrap: c.wrap}.Command(ctx, args...)
	if c.user != nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: c.user}
	}
	run, err := driver.Capture(cmd)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(run.Kill)
	return &process{run, watchMemory(run.Process)}
}

// wait returns how a run ended.
func (p *process) wait() result { return result{p.Result(), p.peak.wait()} }

// signal sends a signal to the run.
func (p *process) signal(t *testing.T, s os.Signal) {
	t.Helper()
	if err := p.Signal(s); err != nil {
		t.Fatal(err)
	}
}

// want fails the test unless a run ended with a code.
func (r result) want(t *testing.T, code int) result {
	t.Helper()
	if r.Code != code {
		t.Fatalf("exit %d, want %d\nstdout: %s\nstderr: %s", r.Code, code, tail(r.Stdout), tail(r.Stderr))
	}
	return r
}

func tail(s string) string { return s[max(0, len(s)-3000):] }

// document reads what a run with --json printed last, and checks that its sums add up.
func (r result) document(t *testing.T) driver.Job {
	t.Helper()
	var d driver.Job
	if err := json.Unmarshal([]byte(r.Stdout), &d); err != nil {
		t.Fatalf("read document: %v\nstdout: %s\nstderr: %s", err, tail(r.Stdout), tail(r.Stderr))
	}
	var sum int64
	for _, name := range []string{"copied", "skipped", "filtered", "vanished", "changed", "failed"} {
		n, ok := d.Objects[name]
		if !ok {
			t.Errorf("the document lacks objects.%s", name)
		}
		sum += n
	}
	if d.Objects["found"] != sum {
		t.Errorf("found %d, but the outcomes sum up to %d: %v", d.Objects["found"], sum, d.Objects)
	}
	if d.State == "succeeded" || d.State == "failed" && d.Tasks["failed"] == 0 { // ranges that were given up are not found
		if !d.ListingDone || d.Objects["listed"] != d.Objects["found"] || d.Bytes["listed"] != d.Bytes["found"] {
			t.Errorf("at the end listed and found differ: %v %v", d.Objects, d.Bytes)
		}
		if d.Tasks["pending"] != 0 || d.Tasks["running"] != 0 {
			t.Errorf("at the end tasks are outstanding: %v", d.Tasks)
		}
	}
	return d
}

// errorKeys returns the sorted keys that a job reports as failed.
func errorKeys(d driver.Job) (keys []string) {
	for _, e := range d.Errors {
		keys = append(keys, e.ExactKey())
	}
	slices.Sort(keys)
	return keys
}

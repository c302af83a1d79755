//go:build linux

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/netlab"
	"github.com/bucketbrigade/brigade/tools/bench/results"
)

// labOwner takes the place of the test that normally owns a lab.
type labOwner struct {
	err      error
	cleanups []func()
}

func (*labOwner) Helper()                         {}
func (*labOwner) Logf(format string, args ...any) { fmt.Printf(format+"\n", args...) }
func (o *labOwner) Cleanup(f func())              { o.cleanups = append(o.cleanups, f) }
func (o *labOwner) Errorf(format string, args ...any) {
	o.err = errors.Join(o.err, fmt.Errorf(format, args...))
}

func (o *labOwner) Fatalf(format string, args ...any) {
	o.Errorf(format, args...)
	runtime.Goexit()
}

// own calls f on a goroutine that Fatalf may end, runs the cleanups, and returns all errors.
func own(f func(*labOwner) error) error {
	o, done := new(labOwner), make(chan struct{})
	var err error
	go func() {
		defer close(done)
		err = f(o)
	}()
	<-done
	for _, cleanup := range slices.Backward(o.cleanups) {
		cleanup()
	}
	return errors.Join(err, o.err)
}

// cluster is a cluster whose nodes each run in a network namespace.
type cluster struct {
	*trial
	hosts []*netlab.Host // by node
	nodes []*daemon
	args  []string // the command line of a node
}

// runCluster measures the time from submitting a job to a running cluster until it has succeeded.
// The memory is that of the largest node, and the CPU time is that of all nodes since they started.
func (t *trial) runCluster(ctx context.Context) (run results.Run, err error) {
	err = own(func(o *labOwner) error {
		lab := netlab.Create(o, t.Nodes+1)
		c := &cluster{trial: t, hosts: lab.Hosts[:t.Nodes]}
		var sides []string
		for _, s := range []*store{t.source, t.destination} {
			listener, server := lab.Hosts[t.Nodes].Listen(o, 0), &http.Server{Handler: s.sink}
			go server.Serve(listener)
			o.Cleanup(func() { server.Close() })
			sides = append(sides, brigadeURL("http://"+listener.Addr().String(), s.Bucket))
		}
		if err := c.start(ctx, o); err != nil {
			return err
		}
		begin := time.Now()
		if err := c.runJob(ctx, o, sides[0], sides[1]); err != nil {
			return err
		}
		run.Seconds = time.Since(begin).Seconds()
		for _, node := range c.nodes {
			run.MaxRSS = max(run.MaxRSS, procBytes(fmt.Sprintf("/proc/%d/status", node.cmd.Process.Pid), "VmHWM"))
			node.kill()
			run.CPUSeconds += cpuSeconds(node.cmd.ProcessState)
		}
		return nil
	})
	return run, err
}

// brigade returns a command that runs on a node's host and uses that node's data directory.
func (c *cluster) brigade(node int, args ...string) *exec.Cmd {
	cmd := c.hosts[node].Command(append([]string{c.program.path}, args...)...)
	cmd.Env = append(environment(c.dir), "BRIGADE_DATA="+filepath.Join(c.stateDir(), strconv.Itoa(node)))
	return cmd
}

// ctl runs brigade ctl on the first node and decodes its output into result.
func (c *cluster) ctl(result any, args ...string) error {
	cmd, stderr := c.brigade(0, append([]string{"ctl", "--json"}, args...)...), new(output)
	cmd.Stderr = stderr
	out, err := cmd.Output()
	if err != nil {
		return fmt.Errorf("ctl %s: %w\n%s%s", args[0], err, out, stderr)
	}
	return json.Unmarshal(out, result)
}

// start limits the links, starts the nodes that are not late, and waits until they have joined.
func (c *cluster) start(ctx context.Context, o *labOwner) error {
	keyFile := filepath.Join(c.dir, "cluster.key")
	if out, err := c.brigade(0, "keygen", keyFile).CombinedOutput(); err != nil {
		return fmt.Errorf("generate the cluster key: %w\n%s", err, out)
	}
	early := c.Nodes - c.Late
	var addresses []string
	for _, h := range c.hosts[:early-c.Workers] {
		addresses = append(addresses, h.Address())
	}
	c.args = []string{"node", "start", "--cluster-key-file", keyFile, "--bootstrap-expect", strconv.Itoa(len(addresses)), "--join", strings.Join(addresses, ",")}
	c.commandLine = c.relative("brigade " + strings.Join(c.args, " "))
	for _, h := range c.hosts {
		h.Limit(o, c.Link)
	}
	if c.SlowLink > 0 {
		c.hosts[c.Nodes-1].Limit(o, c.SlowLink)
	}
	if err := c.growTo(o, early); err != nil {
		return err
	}
	return poll(ctx, startTimeout, func() error {
		var m driver.Machines
		err := c.ctl(&m, "status", "--machine")
		alive := slices.DeleteFunc(m.Nodes, func(n driver.Machine) bool { return n.State != "alive" })
		if m.Leader == "" || m.Stale || len(alive) < early {
			return errors.Join(fmt.Errorf("%d of %d nodes are ready\n%s", len(alive), early, c.nodes[0].output), err)
		}
		return nil
	})
}

// growTo starts nodes until there are n.
func (c *cluster) growTo(o *labOwner, n int) error {
	for len(c.nodes) < n {
		args := slices.Clone(c.args)
		if len(c.nodes) >= c.Nodes-c.Workers {
			args = append(args, "--worker")
		}
		node, err := startDaemon(c.brigade(len(c.nodes), args...))
		if err != nil {
			return err
		}
		o.Cleanup(node.kill)
		c.nodes = append(c.nodes, node)
	}
	return nil
}

// runJob submits a job with default settings and waits until it ends.
func (c *cluster) runJob(ctx context.Context, o *labOwner, from, to string) error {
	const format = "id: bench\nsource: {url: %[1]q, access_key: %[3]s, secret_key: %[3]s}\ndestination: {url: %[2]q, access_key: %[3]s, secret_key: %[3]s}\n"
	path := filepath.Join(c.dir, "job.yaml")
	if err := os.WriteFile(path, fmt.Appendf(nil, format, from, to, accessKey), 0o600); err != nil {
		return err
	}
	joins := time.After(time.Duration(c.JoinTime() * float64(time.Second)))
	if err := c.ctl(new(any), "add", path, "--yes"); err != nil {
		return err
	}
	<-joins
	if err := c.growTo(o, c.Nodes); err != nil {
		return err
	}
	var job driver.Job
	running, asked := errors.New("the job has not finished"), time.Now()
	err := poll(ctx, runTimeout, func() error {
		// Each ctl process takes CPU time from the nodes, so ask rarely until all objects have arrived.
		if c.destination.sink.Stats().Objects < int64(c.Objects) && time.Since(asked) < 5*time.Second {
			return running
		}
		asked = time.Now()
		err := c.ctl(&job, "status", "--jobID", "bench")
		if err == nil && (job.State == "pending" || job.State == "running") {
			return running
		}
		return err
	})
	if err == nil && job.State != "succeeded" {
		return fmt.Errorf("the job ended in the state %s: %s", job.State, job.Reason)
	}
	return err
}

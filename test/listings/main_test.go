//go:build integration

// Package listings_test copies trees whose directories have several pages of keys, and names such as
// "photos" and "photos-old" that sort in one order as entries and in another as keys. Every result is
// compared with the keys that the test has put, by requests for single objects.
package listings_test

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/driver"
)

const timeout = 10 * time.Minute

var programPath string

func TestMain(m *testing.M) {
	binary.Main(func(path, _ string) (int, error) {
		programPath = path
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

func await(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for deadline := time.Now().Add(timeout); !holds(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("timed out waiting for %s", what)
		}
	}
}

// operator runs the program in a directory of its own.
type operator struct {
	driver.Program
	t *testing.T
}

// newOperator returns an operator that has the remote "st".
func newOperator(t *testing.T, url, accessKey, secretKey, region string) operator {
	t.Helper()
	dir := t.TempDir()
	o := operator{driver.Program{Path: programPath, Dir: dir, Env: []string{
		"HOME=" + dir, "XDG_STATE_HOME=" + dir, "XDG_CONFIG_HOME=" + dir, "AK=" + accessKey, "SK=" + secretKey,
	}}, t}
	o.run("remote", "add", "st", "--endpoint", url, "--region", region, "--access-key", "env:AK", "--secret-key", "env:SK")
	return o
}

// run returns the output of a command that must succeed.
func (o operator) run(args ...string) string {
	o.t.Helper()
	ctx, cancel := context.WithTimeout(o.t.Context(), timeout)
	defer cancel()
	result, err := o.Run(ctx, args...)
	if err != nil || result.Code != 0 {
		o.t.Fatalf("brigade %q exited with %d, %v, want 0:\n%.2000s\n%.2000s", args, result.Code, err, result.Stdout, result.Stderr)
	}
	return result.Stdout
}

func (o operator) path(name string) string { return filepath.Join(o.Dir, name) }

// start starts a command, which is killed when the test ends.
func (o operator) start(args ...string) *driver.Process {
	o.t.Helper()
	process, err := driver.StartLogged(o.Command(o.t.Context(), args...), o.path("log"))
	must(o.t, err)
	o.t.Cleanup(process.Kill)
	return process
}

// startCluster starts three nodes, and returns an operator whose ctl commands reach the first.
func (o operator) startCluster() (operator, []*driver.Process) {
	o.t.Helper()
	const size = 3
	key := base64.StdEncoding.EncodeToString([]byte((rand.Text() + rand.Text())[:32]))
	must(o.t, os.WriteFile(o.path("cluster.key"), []byte(key), 0o600))
	o.Env = slices.Concat(o.Env, []string{binary.ShortLeases})
	var ports []driver.Ports
	var nodes []*driver.Process
	for i := range size {
		own, err := driver.ReservePorts()
		must(o.t, err)
		args := slices.Concat(own.NodeArgs(o.path(fmt.Sprint("node", i))), driver.ClusterArgs("cluster.key", size, ports))
		ports, nodes = append(ports, own), append(nodes, o.start(args...))
	}
	o.Env = slices.Concat(o.Env, []string{"BRIGADE_DATA=" + o.path("node0")})
	await(o.t, "the cluster", func() bool {
		var status driver.Machines
		out, err := o.Output(o.t.Context(), "ctl", "status", "--machine", "--json")
		return err == nil && json.Unmarshal(out, &status) == nil && status.Leader != "" && len(status.Nodes) == size
	})
	return o, nodes
}

// awaitJob waits until a job of the cluster has succeeded.
func (o operator) awaitJob(id string) {
	o.t.Helper()
	var job driver.Job
	await(o.t, "the job "+id, func() bool {
		time.Sleep(250 * time.Millisecond) // Each look starts a process.
		out, _ := o.Output(o.t.Context(), "ctl", "status", id, "--json")
		return json.Unmarshal(out, &job) == nil && slices.Contains([]string{"succeeded", "failed", "paused"}, job.State)
	})
	if job.State != "succeeded" {
		o.t.Fatalf("the job %s is %s (%s), want succeeded", id, job.State, job.Reason)
	}
}

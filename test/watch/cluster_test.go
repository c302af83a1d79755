//go:build integration

package watch_test

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/servers"
)

const jobID = "live"

// cluster is three nodes that run one job.
type cluster struct {
	t       *testing.T
	nodes   []*node
	timeout time.Duration // for one wait or command
}

type node struct {
	data  string
	ports driver.Ports
	args  []string
	proc  *driver.Process
}

func (n *node) logFile() string { return n.data + ".log" }

// call runs f with a client of the node.
func (n *node) call(f func(context.Context, *client.Client) error) error {
	token, err := client.ReadToken(client.LocalTokenFile(n.data))
	if err != nil {
		return err
	}
	api, err := client.NewClient(n.ports.Addr(), token)
	if err != nil {
		return err
	}
	defer api.Close()
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return f(ctx, api)
}

// startCluster starts three nodes with their data in dir.
func startCluster(t *testing.T, dir string) *cluster {
	t.Helper()
	c, keyFile := &cluster{t: t, timeout: timeout}, filepath.Join(dir, "cluster.key")
	_, err := program.Output(t.Context(), "keygen", keyFile)
	must(t, err)
	ports := make([]driver.Ports, 3)
	for i := range ports {
		ports[i], err = driver.ReservePorts()
		must(t, err)
	}
	for i, p := range ports {
		n := &node{data: filepath.Join(dir, fmt.Sprint("n", i+1)), ports: p}
		n.args = slices.Concat(p.NodeArgs(n.data), driver.ClusterArgs(keyFile, len(ports), ports))
		c.nodes = append(c.nodes, n)
	}
	t.Cleanup(c.stop)
	c.startNodes()
	return c
}

func (c *cluster) stop() {
	for _, n := range c.nodes {
		n.proc.Kill()
		if c.t.Failed() {
			log, _ := os.ReadFile(n.logFile())
			c.t.Logf("%s ends with:\n%s", filepath.Base(n.logFile()), log[max(0, len(log)-4000):])
		}
	}
}

// startNodes starts the nodes that are not running, and waits until each has found the leader. It
// repeats a failed start, because an outgoing connection may briefly hold a killed node's port.
func (c *cluster) startNodes() {
	c.t.Helper()
	await(c.t, timeout, "all nodes have a leader", func() (failures error) {
		for _, n := range c.nodes {
			var err error
			if !n.proc.Running() {
				n.proc, err = driver.StartLogged(nodeProgram.Command(context.Background(), n.args...), n.logFile())
				must(c.t, err)
			}
			_, err = c.leaderOf(n)
			failures = errors.Join(failures, err)
		}
		return failures
	})
}

// leaderOf returns the running node that n follows.
func (c *cluster) leaderOf(n *node) (leader *node, err error) {
	err = n.call(func(ctx context.Context, api *client.Client) error {
		m, err := api.Machines(ctx)
		if err != nil {
			return err
		}
		for _, other := range c.nodes {
			if id, err := driver.NodeID(other.data); err == nil && id == m.Leader && !m.Stale && other.proc.Running() {
				leader = other
				return nil
			}
		}
		return errors.New("the node has no leader")
	})
	return leader, err
}

// running returns the first node that is running.
func (c *cluster) running() *node {
	i := slices.IndexFunc(c.nodes, func(n *node) bool { return n.proc.Running() })
	if i < 0 {
		c.t.Fatal(finding, "all nodes have exited")
	}
	return c.nodes[i]
}

// killLeader kills the leader and waits for the next one.
func (c *cluster) killLeader() {
	c.t.Helper()
	var leader *node
	find := func() (err error) {
		leader, err = c.leaderOf(c.running())
		return err
	}
	await(c.t, timeout, "there is a leader", find)
	leader.proc.Kill()
	await(c.t, timeout, "another node leads", find)
}

// insist calls f until it succeeds.
func (c *cluster) insist(what string, f func(context.Context, *client.Client) error) {
	c.t.Helper()
	await(c.t, c.timeout, what, func() error { return c.running().call(f) })
}

// side describes a job's source or destination. An empty bucket selects the whole server.
func side(s *servers.S3Server, endpoint, bucket string) map[string]any {
	url := fmt.Sprintf("s3://%s?endpoint=%s&region=%s", bucket, endpoint, s.Region)
	return map[string]any{"url": url, "access_key": s.AccessKey, "secret_key": s.SecretKey}
}

// unlimitedDeletes is the value of the job key delete.
var unlimitedDeletes = map[string]any{"mode": "apply", "max": 1_000_000_000, "max_share": "100%"}

func (c *cluster) addJob(spec map[string]any) {
	c.t.Helper()
	spec["id"] = jobID
	text, err := json.Marshal(spec)
	must(c.t, err)
	nonce := []byte(rand.Text()[:16])
	c.insist("the job is added", func(ctx context.Context, api *client.Client) error {
		_, err := api.Submit(ctx, text, nonce) // fails until the leader has raised the level
		return err
	})
}

// awaitJob waits for a status from the leader that satisfies holds, and returns it.
func (c *cluster) awaitJob(what string, holds func(*client.Job) bool) (job *client.Job) {
	c.t.Helper()
	c.insist(what, func(ctx context.Context, api *client.Client) (err error) {
		job, err = api.Job(ctx, jobID)
		if err != nil || !job.Stale && holds(job) {
			return err
		}
		watch, _ := json.Marshal(job.Watch)
		return fmt.Errorf("pass %d is %s (%s), with the errors %+v and the watch %s", job.Pass, job.State, job.Reason, job.Errors, watch)
	})
	return job
}

// awaitSync waits until the job is in sync, with a full pass that started after the given time.
func (c *cluster) awaitSync(passAfter time.Time) *client.Job {
	c.t.Helper()
	return c.awaitJob("the job is in sync after a full pass", func(j *client.Job) bool {
		return j.Watch.InSync && j.Watch.LastFullPass.StartedAt.After(passAfter)
	})
}

// cutover takes one step with ctl cutover, which must end with the exit code want.
func (c *cluster) cutover(want int, step string, flags ...string) {
	c.t.Helper()
	r, err := program.Run(c.t.Context(), append([]string{
		"ctl", "cutover", jobID, "--step", step, "--json", "--data", c.running().data,
		"--timeout", (2 * c.timeout).String(),
	}, flags...)...)
	must(c.t, err)
	c.t.Logf("the step %s took %v", step, r.Elapsed.Round(100*time.Millisecond))
	if r.Code != want || !json.Valid([]byte(r.Stdout)) {
		c.t.Fatalf("%s ctl cutover --step %s exited with %d, want %d and a JSON document:\n%s%s",
			finding, step, r.Code, want, r.Stderr, r.Stdout)
	}
}

// confirmSwitch takes the last step of a cutover, and returns the path of the verified report.
func (c *cluster) confirmSwitch(wantExit int) string {
	c.t.Helper()
	file := filepath.Join(c.t.TempDir(), "report.jsonl")
	c.cutover(wantExit, "switched", "--output", file)
	if _, err := program.Output(c.t.Context(), "verify-report", file); err != nil {
		c.t.Fatal(finding, err)
	}
	return file
}

//go:build integration

package cluster_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
)

// startNamedCluster is startCluster with nodes that are called n1, n2 and so on.
func startNamedCluster(t *testing.T, size int) *cluster {
	t.Helper()
	c := newCluster(t, size)
	for _, n := range c.nodes {
		n.args = append(n.args, "--name", n.name)
		n.start(t)
	}
	c.waitWhole(t)
	return c
}

// wantNames waits until a node lists all nodes of the cluster by name.
func (c *cluster) wantNames(t *testing.T, at *node) (m client.Machines) {
	t.Helper()
	eventually(t, at.name+" knows the names of all nodes", func() bool {
		out, err := at.brigade("ctl", "status", "--machine", "--json")
		if m = (client.Machines{}); err != nil || json.Unmarshal(out, &m) != nil {
			return false
		}
		names := map[string]string{}
		for _, n := range m.Nodes {
			names[n.ID] = n.Name
		}
		for _, n := range c.nodes {
			if names[n.id(t)] != n.name {
				return false
			}
		}
		return true
	})
	return m
}

// TestStatusAndLimitsAfterAFullRestart kills all nodes during a limited job. The first node to come
// back has no state to show. With the second, the limit is lifted at once, and the job has to finish.
func TestStatusAndLimitsAfterAFullRestart(t *testing.T) {
	parallel(t)
	j := newJob(t)
	j.files(t, newRandom(t), 200)
	c := startNamedCluster(t, 3)
	first, second := c.nodes[0], c.nodes[1]
	first.must(t, "ctl", "set", "limit.bandwidth=10K")
	j.add(t, first, 5)
	eventually(t, "the third node holds a task, and it is not the scan", func() bool {
		d, _ := j.status(t, first)
		m, ok := first.machines(t)
		return ok && d.ListingDone && m.Node(c.nodes[2].id(t)).Busy > 0
	})
	for _, n := range c.nodes {
		n.proc.Kill()
	}
	first.start(t)

	t.Run("names without a quorum", func(t *testing.T) {
		if m := c.wantNames(t, first); !m.StateUnavailable {
			t.Errorf("ctl status --machine --json = %+v, want state_unavailable", m)
		}
	})
	t.Run("reads without a quorum", func(t *testing.T) {
		reads := [][]string{
			{"status"}, {"status", "--json"}, {"status", "--watch"}, {"status", "--jobID", j.id}, {"status", "--mail"},
			{"status", "--format", "ossimport"}, {"set"}, {"token", "list"}, {"history"}, {"look", j.id}, {"report", j.id},
		}
		errs := make([]chan error, len(reads))
		for i, read := range reads {
			errs[i] = make(chan error, 1)
			go func() {
				_, err := first.brigade(append([]string{"ctl"}, read...)...)
				errs[i] <- err
			}()
		}
		for i, read := range reads {
			if err := <-errs[i]; err == nil || !strings.Contains(err.Error(), "the cluster's state is unavailable") {
				t.Errorf("ctl %v: error %v, want one that says that the state is unavailable", read, err)
			}
		}
	})

	second.start(t)
	eventually(t, "both nodes work on the job again", func() bool {
		d, _ := j.status(t, first)
		ready := 0
		for _, n := range d.Nodes {
			if n.Ready {
				ready++
			}
		}
		return ready == 2
	})
	first.must(t, "ctl", "set", "limit.bandwidth=")
	j.finish(t, first)
	c.wantNames(t, second)

	first.proc.Kill()
	eventually(t, "the last node shows the job and says that this may be old", func() bool {
		out, err := second.brigade("ctl", "status")
		return err == nil && holdsAll(string(out), []string{j.id, "may be out of date"})
	})
}

//go:build integration && linux

package gate

import (
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/test/driver"
)

// cluster is three nodes of Brigade.
type cluster struct {
	t       *testing.T
	brigade driver.Program
	ports   []driver.Ports
	nodes   []*driver.Process
}

func startCluster(t *testing.T, brigade driver.Program) *cluster {
	t.Helper()
	c := &cluster{t: t, brigade: brigade}
	key, keyFile := make([]byte, 32), filepath.Join(brigade.Dir, "cluster.key")
	rand.Read(key)
	must(t, os.WriteFile(keyFile, base64.StdEncoding.AppendEncode(nil, key), 0o600))
	for i := range 3 {
		ports, err := driver.ReservePorts()
		must(t, err)
		args := slices.Concat(ports.NodeArgs(c.data(i)), driver.ClusterArgs(keyFile, 3, c.ports))
		node := startGroup(t, c.data(i)+".log", brigade.Command(t.Context(), args...))
		t.Cleanup(func() {
			node.Kill()
			if t.Failed() {
				t.Logf("node %d:\n%s", i, readFile(t, c.data(i)+".log"))
			}
		})
		c.ports, c.nodes = append(c.ports, ports), append(c.nodes, node)
	}
	return c
}

func (c *cluster) data(node int) string {
	return filepath.Join(c.brigade.Dir, fmt.Sprint("node", node))
}

// ctl returns the arguments that run a subcommand of ctl through a node.
func (c *cluster) ctl(node int, args ...string) []string {
	return append([]string{"ctl", "--data", c.data(node)}, args...)
}

// running returns the index of a node that has not been killed.
func (c *cluster) running() int {
	return slices.IndexFunc(c.ports, func(p driver.Ports) bool { return listening(p.Addr()) })
}

// leader waits until all nodes know the same leader, and returns its index.
func (c *cluster) leader() (leader int) {
	c.t.Helper()
	waitFor(c.t, "a leader", func() bool {
		var ids, leaders []string
		for i := range c.nodes {
			if !listening(c.ports[i].Addr()) {
				return false
			}
			var status driver.Machines
			out, _ := c.brigade.Output(c.t.Context(), c.ctl(i, "status", "--machine", "--json")...)
			id, err := driver.NodeID(c.data(i))
			if err != nil || json.Unmarshal(out, &status) != nil {
				return false
			}
			ids, leaders = append(ids, id), append(leaders, status.Leader)
		}
		leader = slices.Index(ids, leaders[0])
		return leader >= 0 && len(slices.Compact(leaders)) == 1
	})
	return leader
}

//go:build integration && nightly

package cluster_test

import (
	"slices"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/figure"
)

// allStopLimit is how soon all nodes end that are told to stop at once.
const allStopLimit = 3 * time.Second

// TestAllNodesStopAtOnce tells all nodes of a cluster to stop: none waits for others that are gone, whoever has work to
// settle yet.
func TestAllNodesStopAtOnce(t *testing.T) {
	parallel(t)
	t.Run("all work", func(t *testing.T) { stopsAtOnce(t, func(*cluster) {}) })
	t.Run("the leader works", func(t *testing.T) { stopsAtOnce(t, func(c *cluster) { c.takesAll(t, true) }) })
	t.Run("a follower works", func(t *testing.T) { stopsAtOnce(t, func(c *cluster) { c.takesAll(t, false) }) })
	t.Run("idle", func(t *testing.T) {
		for range 3 {
			checkStops(t, startCluster(t, 3))
		}
	})
}

func stopsAtOnce(t *testing.T, prepare func(*cluster)) {
	j := newJob(t)
	j.files(t, newRandom(t), 400)
	c := startCluster(t, 3)
	prepare(c)
	j.slow(500 * time.Millisecond)
	j.add(t, c.nodes[0], 40)
	j.waitWrites(t, 12)
	checkStops(t, c)
	for _, n := range c.nodes {
		n.start(t)
	}
	for _, n := range c.nodes {
		eventually(t, "the node gets work again", func() bool { _, err := n.brigade("node", "undrain"); return err == nil })
	}
	j.proxy.Clear()
	j.finish(t, c.nodes[0])
}

func checkStops(t *testing.T, c *cluster) {
	t.Helper()
	figure.AtMost(t, "stopping all nodes", slices.Max(c.stopAll(t)), allStopLimit)
}

//go:build integration && nightly && linux

package cluster_test

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/slowfs"
)

// The limit is 10% below the target of 2.4.
func TestThreeNodesScanAMountFaster(t *testing.T) {
	c := startNASCluster(t, 2800, slowfs.Options{Delay: 10 * time.Millisecond, Slots: 16, Cache: 3 * time.Second})
	one, aloneCalls := c.rerun(t, "one", "--set", "placement.nodes=n1")
	three, calls := c.rerun(t, "three")
	ratio := one.Seconds() / three.Seconds()
	t.Logf("one node took %v with %v calls, and three took %v with %v: %.2f times as fast", one, aloneCalls, three, calls, ratio)
	if ratio < 2.16 {
		t.Errorf("three nodes are %.2f times as fast as one, want 2.4", ratio)
	}
}

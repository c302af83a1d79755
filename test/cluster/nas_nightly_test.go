//go:build integration && nightly && linux

package cluster_test

import (
	"slices"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/figure"
	"github.com/bucketbrigade/brigade/test/slowfs"
)

// Each mount serves calls at a fixed rate, so the node with the most calls determines how long a pass takes
// on separate machines. The elapsed time also depends on the CPUs, which the nodes share with other tests.
func TestThreeNodesScanAMountFaster(t *testing.T) {
	const least = 2.16 // 10% below the target of 2.4
	c := startNASCluster(t, 2800, slowfs.Options{Delay: 10 * time.Millisecond, Slots: 16, Cache: 3 * time.Second})
	one, aloneCalls := c.rerun(t, "one", "--set", "placement.nodes=n1")
	three, calls := c.rerun(t, "three")
	if ratio := float64(slices.Max(aloneCalls)) / float64(slices.Max(calls)); ratio < least {
		t.Errorf("one node made %v calls, and three made %v, which allows %.2f times the speed; want at least %v",
			aloneCalls, calls, ratio, least)
	}
	ratio := one.Seconds() / three.Seconds()
	figure.Check(t, ratio >= least, "one node took %v, and three took %v: %.2f times as fast, want at least %v", one, three, ratio, least)
}

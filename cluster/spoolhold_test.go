package cluster

import (
	"testing"
	"time"
)

func TestHoldStopsSweepsOnAllNodes(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t)
	c.form("a", "b")
	spools := c.spools()
	c.everybodySeesAll()
	if _, err := spools[0].Put(deadline(t), []byte("unused")); err != nil {
		t.Fatal(err)
	}
	sweepAll := func(want int) {
		t.Helper()
		for i, s := range spools {
			if got, err := s.Sweep(deadline(t), time.Now().Add(time.Hour), func([32]byte) bool { return false }); got != want || err != nil {
				t.Errorf("Sweep() on node %d = %d, %v; want %d removed", i, got, err, want)
			}
		}
	}
	release := spools[0].Hold()
	sweepAll(0)
	release()
	sweepAll(1)
}

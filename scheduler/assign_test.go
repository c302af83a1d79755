package scheduler

import (
	"testing"
	"time"
)

func TestTaskFencedDuringAPlanAvoidsItsNode(t *testing.T) {
	for readings := range time.Duration(10) {
		b := newBench(t)
		b.revoke()
		b.loseLease(lostGrace - readings)
		b.clock.step = 1
		if grants := b.assigner.plan(); len(grants) > 0 && grants[0].Node == "a" {
			t.Errorf("fenced at reading %d of the clock: plan() = %v, want no grant to the stuck node", readings, grants)
		}
	}
}

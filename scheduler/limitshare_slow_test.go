//go:build integration

package scheduler

import (
	"fmt"
	"testing"
	"time"
)

// TestSharesOfANewLeader: what its predecessor gave out counts until each node polled or its lease ended.
func TestSharesOfANewLeader(t *testing.T) {
	for _, silent := range []bool{false, true} {
		t.Run(fmt.Sprint("silent=", silent), func(t *testing.T) {
			bubble(t, func(t *testing.T, r *rig) {
				c := newCapRig(r, 20000, everyDay(capRate))
				defer c.end()
				c.pace["n2"] = mib / 4 // the shares are far from even
				for i := range 3 {
					c.join(fmt.Sprint("n", i))
				}
				r.eventually("all work", func() bool { return len(c.inUse()) == 3 })
				after(12 * time.Second)
				before := c.inUse()
				cut := c.nodes["n1"].wire
				cut.set(func(w *wire) { w.cut = silent })
				r.stop()
				r.log.set(func(l *fakeLog) { l.term++ })
				c.join("n3")
				r.start()
				c.leads.Store(r.leader)
				after(4 * time.Second)
				if now := c.inUse(); silent && now["n3"] != 0 {
					t.Errorf("a node was given %d of what another may still take: before %v, now %v", now["n3"], before, now)
				}
				cut.set(func(w *wire) { w.cut = false })
				after(14 * time.Second)
				c.moves("in the end", 0.95, 1.02)
				if c.inUse()["n3"] == 0 {
					t.Error("the node that came with the new leader has no share")
				}
			})
		})
	}
}

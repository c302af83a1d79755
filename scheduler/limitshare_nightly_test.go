//go:build integration && nightly

package scheduler

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

// TestHeavySharesInTrouble loses answers, delays them, kills nodes and leaders at random; the oracle watches.
func TestHeavySharesInTrouble(t *testing.T) {
	for seed := range uint64(4) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			bubble(t, func(t *testing.T, r *rig) {
				random := rand.New(rand.NewPCG(seed, 5))
				c := newCapRig(r, 30000, everyDay(capRate))
				defer c.end()
				next := 0
				for range 3 {
					c.join(fmt.Sprint("n", next))
					next++
				}
				for range 30 {
					after(time.Duration(random.Int64N(int64(4 * time.Second))))
					names := slices.Sorted(maps.Keys(c.nodes))
					n := c.nodes[names[random.IntN(len(names))]]
					switch random.IntN(5) {
					case 0:
						n.wire.set(func(w *wire) { w.lost = 1 + random.IntN(4) })
					case 1:
						n.wire.set(func(w *wire) { w.slow = time.Duration(random.Int64N(int64(3 * time.Second))) })
					case 2:
						c.mu.Lock()
						c.pace[n.name] = random.Int64N(6 * mib)
						c.mu.Unlock()
					case 3:
						if len(names) > 2 {
							c.lose(n.name)
						}
						c.join(fmt.Sprint("n", next))
						next++
					case 4:
						r.stop()
						r.log.set(func(l *fakeLog) { l.term++ })
						r.start()
						c.leads.Store(r.leader)
					}
				}
				for _, n := range c.nodes {
					n.wire.set(func(w *wire) { w.lost, w.slow = 0, 0 })
				}
				c.mu.Lock()
				clear(c.pace)
				c.mu.Unlock()
				after(25 * time.Second)
				if job := r.job("a"); job.State == fsm.Running && job.Listing == 0 {
					c.moves("when all is well again", 0.95, 1.02)
				}
			})
		})
	}
}

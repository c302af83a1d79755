//go:build integration && nightly

package scheduler

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

// changeAtRandom sets, raises, lowers or removes some limits.
func (l *limitRig) changeAtRandom(rnd *rand.Rand) {
	for _, limit := range sharedLimits {
		if rnd.IntN(3) == 0 {
			l.set(limit, int64(rnd.IntN(2))*(2+rnd.Int64N(20)))
		}
	}
	if rnd.IntN(3) == 0 {
		l.slots = rnd.IntN(4)
		text := ""
		if l.slots > 0 {
			text = strconv.Itoa(l.slots)
		}
		l.must(fsm.SetSettings{Settings: map[string]string{fsm.SettingMaxTasks: text}})
	}
}

// failAtRandom causes one failure.
func (l *limitRig) failAtRandom(rnd *rand.Rand) {
	name := l.names[rnd.IntN(len(l.names))]
	n := l.nodes[name]
	switch kind := rnd.IntN(6); {
	case kind == 0:
		l.restartAll(1 + rnd.IntN(len(l.names)))
	case kind == 1:
		l.changeLeader(time.Duration(rnd.IntN(12_000)) * time.Millisecond)
	case n == nil:
		l.join(name)
	case kind == 2:
		l.lose(name)
		l.join(name)
	case kind == 3:
		lost := 1 + rnd.IntN(4)
		n.wire.set(func(w *wire) { w.lost += lost })
	case kind == 4:
		slow := time.Duration(rnd.IntN(4000)) * time.Millisecond
		n.wire.set(func(w *wire) { w.slow = slow })
	default:
		n.wire.set(func(w *wire) { w.cut = true })
	}
}

// TestHeavyNodesConvergeOnLimits changes limits at random between restarts, leader changes, snapshot
// restores and lost responses. Every fourth seed has so many nodes that shares are planned in rounds.
func TestHeavyNodesConvergeOnLimits(t *testing.T) {
	for seed := range uint64(12) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			bubble(t, func(_ *testing.T, r *rig) {
				rnd := rand.New(rand.NewPCG(seed, 1))
				nodes, rounds := []int{1, 3, 5, smallCluster + 4}[seed%4], 6
				if nodes > smallCluster {
					rounds = 2
				}
				l := newLimitRig(r, nodes)
				defer l.end()
				for range rounds {
					for range 1 + rnd.IntN(4) {
						l.changeAtRandom(rnd)
						after(time.Duration(rnd.IntN(4000)) * time.Millisecond)
						l.failAtRandom(rnd)
						after(time.Duration(rnd.IntN(4000)) * time.Millisecond)
					}
					l.changeAtRandom(rnd)
					l.checkConverged()
				}
			})
		})
	}
}

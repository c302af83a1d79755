//go:build integration

package cluster

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"

	"github.com/bucketbrigade/brigade/cluster/spool"
	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/seeds"
)

// TestTwoHandOversInEveryOrder interleaves the steps of two departures: a capital letter closes that
// node's spool, and a small one runs its hand-over. Gossip never announces either departure.
func TestTwoHandOversInEveryOrder(t *testing.T) {
	busy.Parallel(t)
	_, s := startSpools(t, "a", "b", "c", "d")
	for _, order := range []string{"AaBb", "ABab", "ABba", "BAab", "BAba", "BbAa"} {
		names := append(plant(t, order+"both", 4, s[0], s[1]), plant(t, order+"a", 4, s[0])...)
		names = append(names, plant(t, order+"b and c", 4, s[1], s[2])...)
		var handOvers [2]*spool.HandOver
		for _, step := range order {
			if step < 'a' {
				handOvers[step-'A'] = s[step-'A'].BeginHandOver(true)
			} else {
				mustHandOver(t, handOvers[step-'a'])
			}
		}
		wantCopies(t, s[2:], names, 2)
		handOvers[0].Cancel()
		handOvers[1].Cancel()
	}
}

// TestHandOversDuringWrites has two nodes depart at random moments while all four store segments.
func TestHandOversDuringWrites(t *testing.T) {
	busy.Parallel(t)
	_, s := startSpools(t, "a", "b", "c", "d")
	seed := seeds.For(t)
	random := rand.New(rand.NewPCG(seed, 0))
	const rounds, writes = 4, 8
	for round := range rounds {
		var running sync.WaitGroup
		var handOvers [2]*spool.HandOver
		for i, sp := range s {
			departAt := random.IntN(writes)
			running.Go(func() {
				for n := range writes {
					if i < len(handOvers) && n == departAt {
						running.Go(func() {
							handOvers[i] = sp.BeginHandOver(true)
							mustHandOver(t, handOvers[i])
						})
					}
					if _, err := sp.Put(deadline(t), fmt.Append(nil, round, i, n)); err != nil {
						t.Errorf("Put() on node %d = %v, want nil", i, err)
					}
				}
			})
		}
		running.Wait()
		for i := range s {
			for n := range writes {
				wantCopies(t, s[2:], [][32]byte{sha256.Sum256(fmt.Append(nil, round, i, n))}, 2)
			}
		}
		handOvers[0].Cancel()
		handOvers[1].Cancel()
	}
}

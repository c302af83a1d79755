package cluster

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cluster/spool"
	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/seeds"
)

// startSpools starts the named nodes and returns their spools.
func startSpools(t *testing.T, names ...string) (*testCluster, []*testSpool) {
	t.Helper()
	c := newSteadyCluster(t)
	c.form(names...)
	spools := c.spools()
	c.everybodySeesAll()
	return c, spools
}

// plant writes n segments straight into the given spools, without fsync, and returns their names.
func plant(t *testing.T, prefix string, n int, spools ...*testSpool) (names [][32]byte) {
	t.Helper()
	for i := range n {
		data := fmt.Append(nil, prefix, i)
		name := sha256.Sum256(data)
		for _, s := range spools {
			path := s.path(name)
			if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, data, 0o600)); err != nil {
				t.Fatal(err)
			}
		}
		names = append(names, name)
	}
	return names
}

func wantCopies(t *testing.T, spools []*testSpool, names [][32]byte, want int) {
	t.Helper()
	for _, name := range names {
		if got := copies(t, spools, name); got != want {
			t.Fatalf("segment %x has %d copies on the %d nodes checked, want %d", name, got, len(spools), want)
		}
	}
}

func mustHandOver(t *testing.T, h *spool.HandOver) {
	t.Helper()
	if err := h.Run(deadline(t), patience); err != nil {
		t.Errorf("Run() = %v, want nil", err)
	}
	if left, problem := h.Progress(); left != (spool.Backlog{}) || problem != nil {
		t.Errorf("Progress() after Run = %+v, %v, want nothing left", left, problem)
	}
}

// roomFor makes a spool report a full disk once it has accepted n more segments.
func roomFor(s *testSpool, n int64) *atomic.Int64 {
	var room atomic.Int64
	room.Store(n)
	s.local.DiskSpace = func(string) (uint64, uint64, error) {
		if room.Add(-1) < 0 {
			return 0, 1 << 40, nil
		}
		return 1 << 40, 1 << 40, nil
	}
	return &room
}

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

// TestHandOverToFullPeers also shows that segments without another copy are sent first.
func TestHandOverToFullPeers(t *testing.T) {
	busy.Parallel(t)
	_, s := startSpools(t, "a", "b", "c")
	sole, shared := plant(t, "sole", 10, s[0]), plant(t, "shared", 40, s[0], s[1])
	roomB, roomC := roomFor(s[1], 0), roomFor(s[2], 10)
	h := s[0].BeginHandOver(true)
	if err := h.Run(deadline(t), 0); !errors.Is(err, spool.ErrFull) || !strings.Contains(err.Error(), "node c: ") {
		t.Errorf("Run() = %v, want an error that names node c and wraps %v", err, spool.ErrFull)
	}
	wantCopies(t, s[2:], sole, 1)
	if left, problem := h.Progress(); left.Segments != 50 || left.Sole != 0 || left.Bytes == 0 || problem == nil {
		t.Errorf("Progress() = %+v, %v, want 50 segments left, none of them sole, and a problem", left, problem)
	}
	roomB.Store(1000)
	roomC.Store(1000)
	mustHandOver(t, h)
	wantCopies(t, s[1:], append(sole, shared...), 2)
}

func TestRollingRestartsKeepAtMostThreeCopies(t *testing.T) {
	busy.Parallel(t)
	_, s := startSpools(t, "a", "b", "c", "d", "e")
	names := append(plant(t, "first", 10, s[0], s[1]), plant(t, "second", 10, s[2], s[4])...)
	for range 3 {
		for _, sp := range s {
			h := sp.BeginHandOver(false)
			mustHandOver(t, h)
			h.Cancel()
		}
		wantCopies(t, s, names, 3)
	}

	// When all nodes stop, none waits, and the last tasks can still store their records.
	var all []*spool.HandOver
	for _, sp := range s {
		all = append(all, sp.BeginHandOver(false))
	}
	if err := all[0].Run(deadline(t), time.Hour); !errors.Is(err, spool.ErrNoSuccessor) {
		t.Errorf("Run() while all nodes stop = %v, want %v", err, spool.ErrNoSuccessor)
	}
	if _, err := s[0].Put(deadline(t), []byte("last")); err != nil {
		t.Errorf("Put() while all nodes stop = %v, want nil", err)
	}
}

package cluster

import (
	"context"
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

func TestHandOverDownToOneNode(t *testing.T) {
	busy.Parallel(t)
	_, s := startSpools(t, "a", "b", "c")
	names := append(plant(t, "sole", 20, s[0]), plant(t, "shared", 20, s[0], s[1])...)
	const namesPerRequest = 1000 // the limit of a survey request
	names = append(names, plant(t, "everywhere", namesPerRequest, s...)...)
	// A corrupt copy does not count, and a segment without an intact copy does not block the hand-over.
	hopeless := plant(t, "hopeless", 1, s[0])[0]
	for _, path := range []string{s[1].path(names[20]), s[0].path(names[21]), s[0].path(hopeless)} {
		if err := os.WriteFile(path, []byte("corrupt"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	mustHandOver(t, s[0].BeginHandOver(true))
	late, err := s[0].Put(deadline(t), []byte("written by a last task"))
	if err != nil {
		t.Fatal(err)
	}
	wantCopies(t, s[1:], append(names, late), 2)

	names = plant(t, "second", 20, s[1])
	mustHandOver(t, s[1].BeginHandOver(true))
	wantCopies(t, s[2:], names, 1)

	if _, err := s[2].Put(deadline(t), []byte("alone")); err != nil {
		t.Errorf("Put() on the last open node = %v, want nil", err)
	}
	if err := s[2].BeginHandOver(true).Run(deadline(t), 0); !errors.Is(err, spool.ErrNoSuccessor) {
		t.Errorf("Run() on the last node = %v, want %v", err, spool.ErrNoSuccessor)
	}
	if _, err := s[0].Put(deadline(t), []byte("nowhere to go")); !errors.Is(err, spool.ErrNoSuccessor) {
		t.Errorf("Put() on a leaving node without a successor = %v, want %v", err, spool.ErrNoSuccessor)
	}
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

func TestHandOverWhileCutOff(t *testing.T) {
	busy.Parallel(t)
	c, s := startSpools(t, "a", "b", "c")
	names := plant(t, "sole", 5, s[0])
	c.wires.isolate("a", true)
	h := s[0].BeginHandOver(true)
	if err := h.Run(deadline(t), 0); err == nil {
		t.Error("Run() on an isolated node = nil, want an error")
	}
	if left, _ := h.Progress(); left.Sole != len(names) {
		t.Errorf("Progress() = %+v, want %d sole segments", left, len(names))
	}
	c.wires.isolate("a", false)
	c.everybodySeesAll()
	mustHandOver(t, h)
	wantCopies(t, s[1:], names, 2)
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

// TestRepairSoonAfterALoss keeps the default intervals, and never learns which segments are in use.
func TestRepairSoonAfterALoss(t *testing.T) {
	busy.Parallel(t)
	c, s := startSpools(t, "a", "b", "c")
	names := plant(t, "shared", 200, s[0], s[1])
	var checks atomic.Int64
	c.nodes[0].net.run(func(ctx context.Context) {
		s[0].MaintainReplicas(ctx, func(context.Context) (map[[32]byte]bool, error) {
			checks.Add(1)
			return nil, errors.New("no leader")
		})
	})
	eventually(t, "the first check has begun", func() bool { return checks.Load() > 0 })
	c.wires.isolate("b", true)
	eventually(t, "node c has the segments that b had", func() bool {
		count := 0
		for _, err := range s[2].local.List(t.Context()) {
			if err != nil {
				return false
			}
			count++
		}
		return count == len(names)
	})
}

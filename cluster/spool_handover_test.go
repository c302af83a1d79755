package cluster

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cluster/spool"
	"github.com/bucketbrigade/brigade/test/busy"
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

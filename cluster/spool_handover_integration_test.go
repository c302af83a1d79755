//go:build integration

package cluster

import (
	"context"
	"errors"
	"os"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/cluster/spool"
	"github.com/bucketbrigade/brigade/test/busy"
)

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

package replica

import (
	"context"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/test/figure"
)

// startStandalone starts a standalone replica without running its leader.
func startStandalone(t *testing.T) *Replica {
	t.Helper()
	dir, err := cluster.OpenDir(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = dir.Close() })
	r, err := Start(t.Context(), Config{
		Dir: dir, Machine: fsm.NewMachine(), Logger: slog.New(slog.DiscardHandler),
		OnStuck:   func(err error) { t.Errorf("the replica is stuck: %v", err) },
		WrapError: func(err error) error { return err },
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Raft.Shutdown(context.Background()) })
	return r
}

// A node that has just been elected may still be replaying its log. Periodic work must not act on
// that outdated state.
func TestLeaderTicksWaitForCurrentState(t *testing.T) {
	r := startStandalone(t)
	for !r.Raft.IsLeader() {
		time.Sleep(time.Millisecond)
	}
	early, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	for range r.LeaderTicks(early, time.Millisecond) {
		t.Fatal("LeaderTicks yielded after the election, want no tick until the leader has applied the log")
	}

	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	var leader sync.WaitGroup
	defer leader.Wait()
	defer stop()
	leader.Go(func() { _ = r.Leader.Run(ctx) })
	for range r.LeaderTicks(ctx, time.Millisecond) {
		return
	}
	t.Error("LeaderTicks yielded nothing within a minute of starting the leader, want a tick")
}

// Raft's own timer never fires in less than a second.
func TestStandaloneElectsWithoutWaiting(t *testing.T) {
	began := time.Now()
	r := startStandalone(t)
	for !r.Raft.IsLeader() {
		time.Sleep(time.Millisecond)
	}
	figure.AtMost(t, "the election", time.Since(began), 900*time.Millisecond)
	if term := r.Raft.Term(); term != 2 {
		t.Errorf("Term() = %d after the first election, want 2", term)
	}
}

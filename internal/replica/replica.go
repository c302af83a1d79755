// Package replica starts one process's part of a cluster: the spool, the Raft log that feeds the
// state machine, and the scheduler's leader. Both brigade import and brigade node start use it.
package replica

import (
	"context"
	"errors"
	"iter"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/cluster/spool"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/internal/logging"
	"github.com/bucketbrigade/brigade/scheduler"
	"github.com/bucketbrigade/brigade/transfer"
)

// Config configures a Replica.
type Config struct {
	Dir     *cluster.Dir // open and locked; the caller closes it
	Machine *fsm.Machine
	Logger  *slog.Logger
	OnStuck func(error)      // see cluster.Config
	Watcher cluster.Watcher  // may be nil
	Network *cluster.Network // nil for a standalone node
	// Leader holds the scheduler's options. Start fills in Log, Machine, Spool, Logger, Jitter
	// and Standalone. Its TimeScale also applies to elections.
	Leader scheduler.LeaderConfig
	// WrapError adds the caller's context and advice to an error from starting Raft.
	WrapError func(error) error
}

// Replica is a running member of a cluster. The caller runs Leader and shuts Raft down.
type Replica struct {
	ID      string // this node's ID
	Machine *fsm.Machine
	Logger  *slog.Logger
	Raft    *cluster.Node
	Leader  *scheduler.Leader // idle unless this node is the leader
	Local   *spool.Local      // the segments on this node's disk
	Shared  *spool.Shared     // nil on a standalone node
	Spool   transfer.Spool    // Shared, or Local on a standalone node

	holds atomic.Int64 // the calls of Hold on a standalone node that have not been released
}

// Start opens the spool, starts Raft and creates the leader. It does not wait for an election.
func Start(ctx context.Context, cfg Config) (*Replica, error) {
	local, err := spool.Open(cfg.Dir.Spool())
	if err != nil {
		return nil, err
	}
	raft := cluster.Config{
		Dir: cfg.Dir.Raft(), NodeID: cfg.Dir.NodeID, Machine: cfg.Machine, Logger: cfg.Logger, OnStuck: cfg.OnStuck,
		Watcher: cfg.Watcher, Network: cfg.Network, Multiplier: float64(cfg.Leader.TimeScale),
		MinLevel: fsm.MinLevel, Level: fsm.MaxLevel, Raised: cfg.Dir.Raise,
	}
	r := &Replica{ID: cfg.Dir.NodeID, Machine: cfg.Machine, Logger: cfg.Logger, Local: local, Spool: local}
	r.Raft, err = cluster.Start(ctx, raft)
	if err != nil {
		return nil, cfg.WrapError(err)
	}
	if cfg.Network != nil {
		r.Shared = r.Raft.ShareSpool(local)
		r.Spool = r.Shared
	} else if err := r.Raft.ElectNow(); err != nil {
		return nil, errors.Join(cfg.WrapError(err), r.Raft.Shutdown(ctx))
	}
	leader := cfg.Leader
	leader.Log, leader.Machine, leader.Spool, leader.Standalone = r.Raft, r.Machine, r.Spool, r.Standalone()
	leader.Logger, leader.Jitter = logging.Leader.Logger(r.Logger), rand.Float64
	r.Leader = scheduler.NewLeader(leader)
	return r, nil
}

// Standalone reports whether this is a single-node cluster without a network.
func (r *Replica) Standalone() bool { return r.Shared == nil }

// Hold keeps unreferenced segments from being removed until release is called.
func (r *Replica) Hold() (release func()) {
	if !r.Standalone() {
		return r.Shared.Hold()
	}
	r.holds.Add(1)
	return sync.OnceFunc(func() { r.holds.Add(-1) })
}

// Held reports whether a standalone node has a Hold that has not been released.
func (r *Replica) Held() bool { return r.holds.Load() > 0 }

// LeaderID returns the ID of the leader, or "" if none is known.
func (r *Replica) LeaderID() string {
	switch {
	case !r.Standalone():
		return r.Raft.LeaderID()
	case r.Raft.IsLeader():
		return r.ID
	}
	return ""
}

// LeaderTicks is like tick.Every, but skips the ticks at which this node is not the leader. It also
// skips those at which it has been elected but is still applying the log, and so has outdated state.
func (r *Replica) LeaderTicks(ctx context.Context, interval time.Duration) iter.Seq[time.Time] {
	return func(yield func(time.Time) bool) {
		for now := range tick.Every(ctx, interval) {
			if r.LeaderID() == r.ID && r.Leader.Established() && !yield(now) {
				return
			}
		}
	}
}

// Propose commits a command. It fails if the commit fails or the state machine rejects the command.
func (r *Replica) Propose(ctx context.Context, cmd fsm.Command) error {
	result, err := r.Leader.Propose(ctx, cmd)
	return errors.Join(err, result.Err)
}

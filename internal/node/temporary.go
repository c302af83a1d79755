package node

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

const (
	// temporaryFile exists in the data directory of a temporary worker.
	temporaryFile = "temporary"

	// temporaryDrain is how long the tasks of a stopping worker may take to settle their objects. It
	// leaves time to hand back the tasks that do not, within 20 seconds in all.
	temporaryDrain = 10 * time.Second

	// levelTimeout is how long a worker waits for the leader of a new cluster to raise its level.
	levelTimeout    = 15 * time.Second
	levelCheckEvery = 100 * time.Millisecond
)

// checkRole returns an error if a start would turn a permanent node into a temporary worker, or the
// reverse. The first could drop a vote and the only copies of records. The second would give a vote
// to a machine that may vanish.
func (c *Config) checkRole(hasState bool) error {
	_, err := os.Lstat(filepath.Join(c.DataDir, temporaryFile))
	wasTemporary := err == nil
	switch {
	case c.Temporary && hasState:
		return fmt.Errorf("%s belongs to a permanent node; omit --worker, or use an empty data directory", c.DataDir)
	case !c.Temporary && wasTemporary:
		return fmt.Errorf("%s belongs to a temporary worker; add --worker, or use an empty data directory", c.DataDir)
	}
	return nil
}

// recordRole marks the data directory of a temporary worker for checkRole.
func (c *Config) recordRole() error {
	if !c.Temporary {
		return nil
	}
	return fsutil.WriteFile(filepath.Join(c.DataDir, temporaryFile), []byte("This node is a temporary worker.\n"))
}

// awaitUpgradedCluster returns nil once the leader has reported a level that supports temporary
// workers, and an error if it keeps reporting a lower one.
func (n *node) awaitUpgradedCluster(ctx context.Context) error {
	outdated := func(m cluster.Member) bool { return m.Alive && !m.Self && m.Level < fsm.WorkerLevel }
	deadline := time.Now().Add(levelTimeout)
	for range tick.NowAndEvery(ctx, levelCheckEvery) {
		n.cluster.RefreshView(ctx)
		var level int
		var known bool
		n.machine.Read(func(s *fsm.State) { level, known = s.Level(), s.Index() > 0 })
		switch {
		case level >= fsm.WorkerLevel:
			return nil
		case !known || n.cluster.Leader() == "":
			deadline = time.Now().Add(levelTimeout)
		case time.Now().After(deadline) || slices.ContainsFunc(n.cluster.Peers(), outdated):
			return fsm.ErrWorkerTooEarly
		}
	}
	return ctx.Err()
}

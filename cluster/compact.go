package cluster

import (
	"context"
	"fmt"
)

// maxReplayedEntries is the number of entries after the newest snapshot from which Compact takes another.
// Replaying them takes about as long as a snapshot.
const maxReplayedEntries = 256

// Compact takes a snapshot if the next start would otherwise replay many entries. Raft does that only
// after a minute, so the log of a process that always ends sooner would grow for ever.
func (n *Node) Compact(ctx context.Context, dir *Dir) error {
	var covered uint64
	for _, s := range storedSnapshots(dir.Raft()) {
		covered = max(covered, s.Index)
	}
	if n.raft.LastIndex() < covered+maxReplayedEntries {
		return nil
	}
	if _, err := await(ctx, n, "snapshot", n.raft.Snapshot); err != nil {
		return fmt.Errorf("compact the log: %w", err)
	}
	return nil
}

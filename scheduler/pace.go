package scheduler

import (
	"context"
	"time"
)

// A round of the dispatcher looks at every node with every active job, and at every task that a node holds. These are the pauses
// that keep rounds to a small part of one processor.
const (
	pausePerPair = 4 * time.Microsecond
	pausePerNode = 600 * time.Microsecond
	maxPause     = time.Second
)

// smallCluster is the number of nodes up to which the leader reacts to each event at once. Beyond it, events are handled in batches.
const smallCluster = 16

// pause is how long the dispatcher rests after a round: a second at 1,000 nodes and 100 jobs, nothing in most clusters.
func pause(nodes, jobs int) time.Duration {
	d := time.Duration(nodes*jobs)*pausePerPair + time.Duration(max(0, nodes-smallCluster))*pausePerNode
	if d < time.Millisecond {
		return 0
	}
	return min(d, maxPause)
}

// large reports whether there are more nodes than in a smallCluster. The caller holds mu.
func (r *leadership) large() bool { return len(r.sessions) > smallCluster }

// rest waits for d, and reports false if ctx ended first.
func rest(ctx context.Context, d time.Duration) bool {
	if d <= 0 {
		return true
	}
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

// restAfterWaking is the pause between two searches for nodes that have news. Each search looks at all nodes.
func (r *leadership) restAfterWaking() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	return pause(len(r.sessions), 0) / 6
}

package scheduler

import "time"

// A round of the dispatcher looks at every node with every active job, and at every task that a node holds. These are the pauses
// that keep rounds to a small part of one processor.
const (
	pausePerPair = 4 * time.Microsecond
	pausePerNode = 400 * time.Microsecond
)

// smallCluster is the number of nodes up to which the leader reacts to each event at once. Beyond it, events are handled in batches.
const smallCluster = 16

// pause is how long the dispatcher rests after a round: half a second at 1,000 nodes and 100 jobs, nothing in most clusters.
func pause(nodes, jobs int) time.Duration {
	d := time.Duration(nodes*jobs)*pausePerPair + time.Duration(max(0, nodes-smallCluster))*pausePerNode
	if d < time.Millisecond {
		return 0
	}
	return min(d, dispatchTick)
}

// large reports whether there are more nodes than in a smallCluster. The caller holds mu.
func (r *leadership) large() bool { return len(r.sessions) > smallCluster }

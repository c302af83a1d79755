package notices

import (
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/node/peers"
)

const (
	// maxStandIns is the number of temporary workers that take part in the no-leader alert. Each calls
	// the others, so a cluster with hundreds of workers needs a limit.
	maxStandIns = 5
	// sameOutage is how far apart gossip may report the nodes that one failure has made unreachable.
	sameOutage = time.Minute
)

// alertingNodes returns the IDs of the live nodes that take part in the no-leader alert: the permanent
// nodes, and the temporary workers with the lowest IDs.
func alertingNodes(nodes []peers.Node) []string {
	var permanent, workers []string
	for _, n := range nodes {
		switch {
		case n.State == client.Dead:
		case !n.Temporary: // A node that is leaving may still be running.
			permanent = append(permanent, n.ID)
		case n.State == client.Alive:
			workers = append(workers, n.ID)
		}
	}
	slices.Sort(workers)
	return append(permanent, workers[:min(len(workers), maxStandIns)]...)
}

// standsIn reports whether a temporary worker may send the no-leader alert. It may once the last
// running permanent node has gone. If several vanish together, the worker has more likely been cut off
// from a healthy cluster.
func standsIn(self string, nodes []peers.Node) bool {
	var crashes []time.Time
	var latest time.Time
	for _, n := range nodes {
		switch {
		case n.Temporary, n.State == client.Left:
			continue
		case n.State == client.Alive:
			return false
		case !n.Stopped:
			crashes = append(crashes, n.Since)
		}
		if n.Since.After(latest) {
			latest = n.Since
		}
	}
	crashes = slices.DeleteFunc(crashes, func(at time.Time) bool { return latest.Sub(at) > sameOutage })
	return len(crashes) <= 1 && slices.Contains(alertingNodes(nodes), self)
}

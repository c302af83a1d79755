package cluster

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

// repairAnnouncements asks live members that seem to belong to no cluster for their state, until ctx
// ends. A new member announces its cluster only once, and gossip may lose that. Until the next regular
// exchange of state, this node would neither store segments on that member nor add it to Raft.
func (n *network) repairAnnouncements(ctx context.Context) {
	interval := n.conf.Timing.Rejoin / 10
	for range tick.Every(ctx, interval) {
		if n.identity.cluster() == "" {
			continue
		}
		overdue := slices.DeleteFunc(n.table.alive(), func(m Member) bool {
			return m.Cluster != "" || time.Since(m.Since) < interval
		})
		if len(overdue) == 0 {
			continue
		}
		// One exchange carries all that the member knows of the others too.
		m := overdue[rand.IntN(len(overdue))]
		if err := n.gossip.join(m.Gossip); err != nil {
			n.log.Debug("cannot exchange state with a new node", "node", m.ID, "error", err)
		}
	}
}

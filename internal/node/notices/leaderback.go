package notices

import (
	"context"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/node/peers"
	"github.com/bucketbrigade/brigade/internal/replica"
	"github.com/bucketbrigade/brigade/notify"
)

// leaderBackPath is the peer call that makes the leader queue the all-clear for a NoLeaderAlarm.
const leaderBackPath = "/noleader/resolve"

// LeaderBack returns the command that queues the all-clear for an alarm. Repeating it has no effect.
func LeaderBack(alarm NoLeaderAlarm, leaderName string) fsm.PostNotice {
	return fsm.PostNotice{Kind: string(notify.LeaderBack), Key: "quorum/" + alarm.ID, First: true, Node: leaderName}
}

// resolver passes the end of a no-leader alert to the leader's outbox.
type resolver struct {
	replica *replica.Replica
	cluster *peers.Cluster // nil on a standalone node
	sender  *Sender
}

// newResolver returns a resolver, and starts to serve the calls of the other nodes' resolvers.
func newResolver(r *replica.Replica, c *peers.Cluster, sender *Sender) *resolver {
	res := &resolver{replica: r, cluster: c, sender: sender}
	if c != nil {
		peers.Serve(c, leaderBackPath, func(ctx context.Context, alarm NoLeaderAlarm) (struct{}, error) {
			return struct{}{}, res.post(ctx, alarm)
		})
	}
	return res
}

// post queues the all-clear. It fails unless this node leads and the cluster can commit.
func (r *resolver) post(ctx context.Context, alarm NoLeaderAlarm) error {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	return r.replica.Propose(ctx, LeaderBack(alarm, r.sender.names.Display(r.replica.ID)))
}

// resolve implements NoLeaderConfig.Resolve.
func (r *resolver) resolve(ctx context.Context, alarm NoLeaderAlarm) error {
	leader := r.replica.LeaderID()
	if r.cluster == nil || leader == r.replica.ID {
		return r.post(ctx, alarm)
	}
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	return r.cluster.Call(ctx, leader, leaderBackPath, alarm, &struct{}{})
}

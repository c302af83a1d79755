package notices

import (
	"context"
	"errors"
	"slices"

	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/node/notices/noleader"
	"github.com/bucketbrigade/brigade/internal/node/peers"
	"github.com/bucketbrigade/brigade/internal/replica"
	"github.com/bucketbrigade/brigade/notify"
)

// leaderBackPath is the peer call that makes the leader queue the all-clear for a noleader.Alarm.
const leaderBackPath = "/noleader/resolve"

// LeaderBack returns the command that queues the all-clear for an alarm. Repeating it has no effect.
func LeaderBack(alarm noleader.Alarm, leaderName string) fsm.PostNotice {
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
		peers.Serve(c, leaderBackPath, func(ctx context.Context, alarm noleader.Alarm) (struct{}, error) {
			return struct{}{}, res.post(ctx, alarm)
		})
	}
	return res
}

// post queues the all-clear. It fails unless this node leads and the cluster can commit.
func (r *resolver) post(ctx context.Context, alarm noleader.Alarm) error {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	return r.replica.Propose(ctx, LeaderBack(alarm, r.sender.names.Display(r.replica.ID)))
}

// resolve implements noleader.Config.Resolve.
func (r *resolver) resolve(ctx context.Context, alarm noleader.Alarm) error {
	leader := r.replica.LeaderID()
	if r.cluster == nil || leader == r.replica.ID {
		return r.post(ctx, alarm)
	}
	isOldLeader := func(m cluster.Member) bool { return m.ID == leader && m.Alive && m.Level < fsm.ClusterHealthLevel }
	if slices.ContainsFunc(r.cluster.Peers(), isOldLeader) {
		return r.resolveDuringUpgrade(ctx, alarm, leader)
	}
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	return r.cluster.Call(ctx, leader, leaderBackPath, alarm, &struct{}{})
}

// resolveDuringUpgrade sends the all-clear from the node that named the alarm, because a leader of
// release 0.8.0 or earlier cannot. It fails only if no recipient got it, so that a retry repeats nothing.
func (r *resolver) resolveDuringUpgrade(ctx context.Context, alarm noleader.Alarm, leader string) error {
	if alarm.Node != r.replica.ID {
		return nil
	}
	notice := notify.Notice{Kind: notify.LeaderBack, At: r.sender.now(), Node: r.sender.names.Display(leader), Recovered: true}
	var errs []error
	for _, receiver := range r.sender.currentConfig().receivers() {
		errs = append(errs, r.sender.sendDirectly(ctx, receiver, notice))
	}
	if slices.Contains(errs, nil) {
		return nil
	}
	return errors.Join(errs...)
}

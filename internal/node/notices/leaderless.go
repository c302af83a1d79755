package notices

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/node/notices/noleader"
	"github.com/bucketbrigade/brigade/internal/node/peers"
	"github.com/bucketbrigade/brigade/internal/replica"
	"github.com/bucketbrigade/brigade/internal/tick"
	"github.com/bucketbrigade/brigade/notify"
)

// noLeaderPath is the peer call that returns a node's noleader.Status.
const noLeaderPath = "/noleader"

const noLeaderSendTimeout = time.Minute

// WatchForNoLeader sends the no-leader alert whenever it is due, until ctx ends.
func WatchForNoLeader(ctx context.Context, r *replica.Replica, members peers.Members, sender *Sender) {
	c, clustered := members.(*peers.Cluster)
	cfg := noleader.Config{
		Self: r.ID, Logger: r.Logger,
		Send: func(ctx context.Context, receiver string, since time.Time) error {
			return sender.sendNoLeaderAlert(ctx, receiver, since, members.Nodes())
		},
		Peers: func(context.Context) map[string]noleader.Status { return nil },
		Settings: func() (time.Duration, []string) {
			p := sender.currentConfig()
			return p.noLeader, p.receivers()
		},
	}
	if clustered {
		cfg.Peers = func(ctx context.Context) map[string]noleader.Status { return noLeaderStatuses(ctx, c) }
		cfg.ConfirmLeader = func(ctx context.Context) bool { return !r.Raft.Apart() || confirmLeader(ctx, c, r.LeaderID()) }
	}
	alerter := noleader.New(cfg)
	defer alerter.Wait()
	if clustered {
		c.Handle(noLeaderPath, func(w http.ResponseWriter, _ *http.Request) { c.Respond(w, alerter.Status()) })
	}
	saveFailed := false
	for range tick.Every(ctx, checkEvery) {
		err := sender.saved.update(r.Machine)
		if err != nil && !saveFailed {
			r.Logger.Warn("cannot save the notification settings, will retry", "error", err)
		}
		saveFailed = err != nil
		alerter.Tick(ctx, r.LeaderID() != "")
	}
}

// sendNoLeaderAlert delivers the alert to one recipient directly, bypassing the outbox.
func (s *Sender) sendNoLeaderAlert(ctx context.Context, receiver string, since time.Time, nodes []peers.Node) error {
	ctx, cancel := context.WithTimeout(ctx, noLeaderSendTimeout)
	defer cancel()
	alive, all := 0, 0
	for _, other := range nodes {
		if other.State == client.Alive {
			alive++
		}
		if other.State != client.Left {
			all++
		}
	}
	p := s.currentConfig()
	err := s.send(ctx, p, receiver, []notify.Notice{{
		Kind: notify.NoLeader, At: since.Add(p.noLeader), Node: s.names.Display(s.node),
		Reason: fmt.Sprintf("there has been no contact with a leader for %s; %d of %d nodes reachable", p.noLeader, alive, all),
	}})
	s.recordResult(receiver, err)
	return err
}

// confirmLeader asks a node that is known as the leader only through gossip. When most nodes die at
// once, gossip can take half a minute to report that the leader has stepped down or died. Nodes below
// level 2 cannot be asked.
func confirmLeader(ctx context.Context, c *peers.Cluster, leader string) bool {
	ctx, cancel := context.WithTimeout(ctx, peers.CallTimeout)
	defer cancel()
	for _, member := range c.Peers() {
		if member.ID == leader {
			var status noleader.Status
			return member.Level < 2 || c.Call(ctx, leader, noLeaderPath, struct{}{}, &status) == nil && !status.Leaderless
		}
	}
	return false
}

// noLeaderStatuses queries the other live nodes for their alert status. It omits nodes that do not
// respond, including those of releases 0.4.0 and 0.5.0, which may send a duplicate alert.
func noLeaderStatuses(ctx context.Context, c *peers.Cluster) map[string]noleader.Status {
	ctx, cancel := context.WithTimeout(ctx, 2*peers.CallTimeout)
	defer cancel()
	statuses := map[string]noleader.Status{}
	var mu sync.Mutex
	var calls sync.WaitGroup
	for _, member := range c.Peers() {
		if member.Self || !member.Alive {
			continue
		}
		calls.Go(func() {
			var status noleader.Status
			if c.Call(ctx, member.ID, noLeaderPath, struct{}{}, &status) == nil {
				mu.Lock()
				defer mu.Unlock()
				statuses[member.ID] = status
			}
		})
	}
	calls.Wait()
	return statuses
}

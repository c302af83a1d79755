//go:build integration

package liveness

import (
	"context"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/internal/node/notices"
	"github.com/bucketbrigade/brigade/notify"
)

// startAlerter runs the no-leader alerter of a node's new process. It has no file, as on a full disk.
func (c *cluster) startAlerter(n *node) {
	a := notices.NewNoLeaderAlerter(notices.NoLeaderConfig{
		Self: n.id, Now: c.clock.Now, RemindEvery: remindEvery, Logger: c.logger.With("on", n.id),
		Settings: func() (time.Duration, []string) { return noLeaderAfter, []string{"operator"} },
		Peers: func(context.Context) map[string]notices.NoLeaderStatus {
			statuses := map[string]notices.NoLeaderStatus{}
			for id, peer := range c.alerters() {
				if id != n.id {
					statuses[id] = peer.Status()
				}
			}
			return statuses
		},
		Send: func(_ context.Context, _ string, _ time.Time, reminder bool) error {
			c.mailbox.add(&fsm.Notice{Kind: string(notify.NoLeader), Node: n.id, Alert: &fsm.Alert{Reminder: reminder}})
			return nil
		},
		Resolve: func(_ context.Context, alarm notices.NoLeaderAlarm) error {
			return c.propose(notices.LeaderBack(alarm, ""))
		},
	})
	c.change(func() { n.alerter = a })
	c.running.Go(func() {
		defer a.Wait()
		for tick.Sleep(c.ctx, time.Second) && c.alerters()[n.id] == a {
			a.Tick(c.ctx, c.leader() != nil)
		}
	})
}

// alerters returns the alerters of the nodes that are alive, by ID.
func (c *cluster) alerters() map[string]*notices.NoLeaderAlerter {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := map[string]*notices.NoLeaderAlerter{}
	for _, n := range c.nodes {
		if n.state == client.Alive && n.alerter != nil {
			all[n.id] = n.alerter
		}
	}
	return all
}

package notices

import (
	"context"
	"net/http"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/message"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/internal/node/peers"
	"github.com/bucketbrigade/brigade/internal/replica"
	"github.com/bucketbrigade/brigade/notify"
)

// noLeaderPath is the peer call that returns a node's NoLeaderStatus.
const noLeaderPath = "/noleader"

// alarmFile is the name of NoLeaderConfig.File in the data directory.
const alarmFile = "no-leader.json"

const noLeaderSendTimeout = time.Minute

// WatchForNoLeader sends the no-leader alert and its all-clear whenever they are due, until ctx ends.
// A temporary worker sends it only in place of the permanent nodes; see standsIn.
func WatchForNoLeader(ctx context.Context, r *replica.Replica, members peers.Members, sender *Sender, temporary bool) {
	c, clustered := members.(*peers.Cluster)
	cfg := NoLeaderConfig{
		Self: r.ID, Logger: r.Logger, Now: time.Now, RemindEvery: remindEvery, File: filepath.Join(sender.dir, alarmFile),
		Send: func(ctx context.Context, receiver string, since time.Time, reminder bool) error {
			return sender.sendDirectly(ctx, receiver, sender.noLeaderAlert(since, reminder, members))
		},
		Resolve: newResolver(r, c, sender).resolve,
		Peers:   func(context.Context) map[string]NoLeaderStatus { return nil },
		Settings: func() (time.Duration, []string) {
			p := sender.currentConfig()
			return p.noLeader, p.receivers()
		},
	}
	if clustered {
		cfg.Peers = func(ctx context.Context) map[string]NoLeaderStatus { return noLeaderStatuses(ctx, c, r.ID) }
		cfg.ConfirmLeader = func(ctx context.Context) bool { return leads(r) || confirmLeader(ctx, c, r) }
	}
	if temporary {
		cfg.MaySend = func() bool { return standsIn(r.ID, members.Nodes()) }
	}
	alerter := NewNoLeaderAlerter(cfg)
	defer alerter.Wait()
	if clustered {
		c.Handle(noLeaderPath, func(w http.ResponseWriter, _ *http.Request) {
			status := alerter.Status()
			status.Leaderless = !leads(r) // Only confirmLeader reads it, and the last tick is too old.
			c.Respond(w, status)
		})
	}
	saveFailed := false
	for range tick.Every(ctx, checkEvery) {
		if !temporary { // A worker's disk may pass to a stranger, so it gets no copy of the secrets.
			err := sender.saved.update(r.Machine)
			if err != nil && !saveFailed {
				r.Logger.Warn("cannot save the notification settings, will retry", "error", err)
			}
			saveFailed = err != nil
		}
		if r.Raft.LockedOut() { // The cluster continues without this node.
			continue
		}
		leader := r.LeaderID()
		alerter.Tick(ctx, leader != "" && leader != r.ID || leads(r))
	}
}

// leads reports whether this node is the leader and has committed an entry in its term. Winning an
// election is not enough: if the disks are full, one node after another wins and steps down.
func leads(r *replica.Replica) bool { return r.LeaderID() == r.ID && r.Leader.Established() }

// noLeaderAlert returns the alert about an outage that began at since.
func (s *Sender) noLeaderAlert(since time.Time, reminder bool, members peers.Members) notify.Notice {
	lasted := s.currentConfig().noLeader
	if reminder {
		lasted = s.now().Sub(since).Truncate(time.Hour)
	}
	var missing *notify.MissingNodes
	nodes := members.Nodes()
	if halt := members.Halt(); halt != nil && halt.Needed > 0 {
		missing = &notify.MissingNodes{
			Needed: halt.Needed, Nodes: jobstatus.NodeLabels(halt.Down), VotesMayHaveMoved: halt.VotesMayHaveMoved,
		}
		for i, n := range nodes { // Gossip may not have noticed yet.
			if slices.ContainsFunc(halt.Down, func(down client.HaltedNode) bool { return down.ID == n.ID }) {
				nodes[i].State = client.Dead
			}
		}
	}
	reason := message.New("no_leader.lasted", "there has been no contact with a leader for %s", lasted)
	reason = message.Join(reason, s.describeNodes(nodes))
	return notify.Notice{
		Kind: notify.NoLeader, At: since.Add(lasted), Node: s.names.Display(s.node), Missing: missing, Reason: reason.Text,
		Problem: &notify.Problem{
			Condition: string(fsm.ConditionFailing), Since: since, Reminder: reminder,
			Cause: s.translate(reason.Text, reason),
		},
	}
}

// describeNodes counts the permanent nodes that are reachable, and names those with a known problem.
func (s *Sender) describeNodes(nodes []peers.Node) *message.Message {
	alive, all := 0, 0
	var problems []*message.Message
	for _, n := range nodes {
		if n.Temporary || n.State == client.Left {
			continue
		}
		all++
		switch {
		case n.State == client.Alive:
			alive++
			if n.DiskLow {
				problems = append(problems, message.New("no_leader.disk", "%s is low on disk space", s.names.Display(n.ID)))
			}
		case n.Stopped:
			problems = append(problems, message.New("no_leader.stopped", "%s is stopped", s.names.Display(n.ID)))
		}
	}
	description := message.New("no_leader.reachable", "%d of %d nodes reachable", alive, all)
	for _, problem := range problems {
		description = message.Join(description, problem)
	}
	return description
}

// sendDirectly delivers a notification to one recipient, bypassing the outbox.
func (s *Sender) sendDirectly(ctx context.Context, receiver string, n notify.Notice) error {
	ctx, cancel := context.WithTimeout(ctx, noLeaderSendTimeout)
	defer cancel()
	return s.deliver(ctx, receiver, []notify.Notice{n})
}

// confirmLeader asks the node that is known as the leader whether it leads. If the node does not
// respond, Raft is believed, but gossip is not: when most nodes die at once, it can take half a minute
// to report that the leader has stepped down or died.
func confirmLeader(ctx context.Context, c *peers.Cluster, r *replica.Replica) bool {
	ctx, cancel := context.WithTimeout(ctx, peers.CallTimeout)
	defer cancel()
	leader := r.LeaderID()
	if leader == "" || leader == r.ID {
		return false
	}
	var status NoLeaderStatus
	if c.Call(ctx, leader, noLeaderPath, struct{}{}, &status) == nil {
		return !status.Leaderless
	}
	return r.LeaderID() == leader && !r.Raft.Apart()
}

// noLeaderStatuses queries the other alerting nodes for their status. It omits nodes that do not
// respond.
func noLeaderStatuses(ctx context.Context, c *peers.Cluster, self string) map[string]NoLeaderStatus {
	alerting := alertingNodes(c.Nodes())
	if !slices.Contains(alerting, self) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 2*peers.CallTimeout)
	defer cancel()
	statuses := map[string]NoLeaderStatus{}
	var mu sync.Mutex
	var calls sync.WaitGroup
	for _, id := range alerting {
		if id == self {
			continue
		}
		calls.Go(func() {
			var status NoLeaderStatus
			if c.Call(ctx, id, noLeaderPath, struct{}{}, &status) == nil {
				mu.Lock()
				defer mu.Unlock()
				statuses[id] = status
			}
		})
	}
	calls.Wait()
	return statuses
}

package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/bucketbrigade/brigade/cluster/rpc"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

const (
	stoppingPath    = "/cluster/stopping"
	stoppingTimeout = 2 * time.Second // timeout of one call to the leader
	transferTimeout = 3 * time.Second // timeout of one leadership transfer
	// maxElections is the number of election timeouts to wait for a leader if no node is likely to
	// take over the vote.
	maxElections = 5
	// unknownCallerProbes is the number of probe intervals to wait for gossip to report a node that
	// has called this one.
	unknownCallerProbes = 3
)

// stoppingRequest is the call of a node that is shutting down.
type stoppingRequest struct {
	Yield bool `json:"yield,omitempty"` // see YieldVote
}

// stoppingResponse is the leader's response to a node that is shutting down.
type stoppingResponse struct {
	Wait bool `json:"wait"` // true if the node is still a voter and its vote can move
}

// HandOverVote announces that this node is shutting down and, if it is a voter, has a healthy
// non-voter promoted in its place. The node remains a member, but is not promoted again until it
// restarts.
//
// HandOverVote returns nil once the vote has moved, or immediately if no node can take it. If some
// node is likely to take it, only ctx limits the wait for a leader. The caller must call Shutdown
// afterwards, whatever the result.
func (n *Node) HandOverVote(ctx context.Context) error {
	return n.handOverVote(ctx, stoppingRequest{}, n.reportStopping)
}

// YieldVote is like HandOverVote. In addition, if this node's exit would cost the quorum, it has the
// leader demote the voters that have announced a clean stop, until the others form a majority. The
// cluster then needs a majority of those others to start, so only an operator's command may cause it.
func (n *Node) YieldVote(ctx context.Context) error {
	return n.handOverVote(ctx, stoppingRequest{Yield: true}, n.reportStopping)
}

// stopReporter reports this node's shutdown to the leader.
type stopReporter func(context.Context, stoppingRequest) (stoppingResponse, error)

// handOverVote calls report until the vote has moved or cannot move.
func (n *Node) handOverVote(ctx context.Context, req stoppingRequest, report stopReporter) error {
	if n.net == nil {
		return nil
	}
	n.net.markStopping(n.net.nodeID) // the next refreshSelf gossips it
	leaderTimeout := maxElections * n.raft.ReloadableConfig().ElectionTimeout
	wait, lastResponse := false, time.Now()
	var demotedBy uint64 // index of an entry at or after this node's demotion; 0 while it is a voter
	var err error
	for range tick.NowAndEvery(ctx, min(leavePollInterval, n.net.conf.Timing.Plan)) {
		var resp stoppingResponse
		resp, err = report(ctx, req)
		switch {
		case !n.isNonvoter():
			demotedBy = 0
		case demotedBy == 0: // The demotion is a sign of life from the leader, like a response.
			demotedBy, lastResponse = n.raft.LastIndex(), time.Now()
		}
		switch {
		case err == nil && !resp.Wait:
			return nil
		case err == nil:
			wait, lastResponse = true, time.Now()
		case wait && demotedBy > 0 && n.raft.CommitIndex() >= demotedBy:
			// A busy leader may move the vote and never respond in time. Later entries do not
			// matter, and a busy cluster always has some that are not committed yet.
			return nil
		case req.Yield && n.mayYield(): // The next leader decides.
		case !n.mayHaveSuccessor() && (!wait || !n.Quorate()):
			return nil
		case !n.mayHaveSuccessor() && time.Since(lastResponse) > leaderTimeout:
			return fmt.Errorf("hand over the vote: %w", err)
		}
	}
	return fmt.Errorf("hand over the vote: %w", errors.Join(ctx.Err(), err))
}

// isNonvoter reports whether the newest configuration, which may not be committed, gives this node
// no vote.
func (n *Node) isNonvoter() bool {
	servers, err := n.Servers()
	return err == nil && slices.Contains(servers, Server{ID: n.net.nodeID})
}

// reportStopping reports this node's shutdown to the leader, which may be this node.
func (n *Node) reportStopping(ctx context.Context, req stoppingRequest) (resp stoppingResponse, err error) {
	ctx, cancel := context.WithTimeout(ctx, stoppingTimeout)
	defer cancel()
	switch leader := n.LeaderID(); leader {
	case "":
		return resp, errNoLeader
	case n.net.nodeID:
		return n.planStop(ctx, leader, req)
	default:
		err = n.Call(ctx, leader, stoppingPath, req, &resp)
		return resp, err
	}
}

// serveStopping handles the call from a node that is shutting down. A node can only report its own
// shutdown.
func (n *Node) serveStopping(ctx context.Context, req stoppingRequest) (stoppingResponse, error) {
	return n.planStop(ctx, rpc.Caller(ctx), req)
}

// planStop marks a node as stopping, and waits for a complete reconciler round that started after
// that. If the node was being promoted, the promotion has by then either failed or is reflected in
// the response.
func (n *Node) planStop(ctx context.Context, id string, req stoppingRequest) (stoppingResponse, error) {
	n.net.markStopping(id)
	waiting, err := n.reconciler.await(ctx, id, req.Yield)
	return stoppingResponse{Wait: waiting[id]}, err
}

// markStopping records that a member is shutting down. The mark lasts until the member starts again.
func (n *network) markStopping(id string) {
	n.table.update(id, func(m *Member) { m.Stopping = true })
}

// MarkFailed records that this node is about to shut down because of an error. The other nodes then
// treat it as dead, instead of waiting for the end of a reboot.
func (n *Node) MarkFailed() {
	if n.net != nil {
		n.net.gossip.failed.Store(true)
	}
}

// MarkTakenOut records that an operator is stopping this node while the others continue. Only such
// nodes can later lose their votes without a successor. After a signal, the others may be about to stop
// too, and any majority must be able to start the cluster again.
func (n *Node) MarkTakenOut() {
	if n.net != nil {
		n.net.gossip.takenOut.Store(true)
	}
}

// mayHaveSuccessor estimates, without asking the leader, whether this node's vote can be moved.
func (n *Node) mayHaveSuccessor() bool {
	voters := n.VoterHealth()
	if _, votes := voters[n.net.nodeID]; !votes || !n.Quorate() {
		return false
	}
	return slices.ContainsFunc(n.net.table.alive(), func(m Member) bool {
		_, votes := voters[m.ID]
		return m.steady() && !m.WorkerOnly && (!votes || len(voters)%2 == 0)
	})
}

// mayYield estimates, without asking the leader, whether another node could continue without this
// node's vote.
func (n *Node) mayYield() bool {
	if _, votes := n.VoterHealth()[n.net.nodeID]; !votes || !n.Quorate() {
		return false
	}
	return slices.ContainsFunc(n.net.table.alive(), func(m Member) bool { return m.steady() && !m.WorkerOnly })
}

// stoppedCleanly reports whether a member announced its shutdown. If this process has never seen the
// member running, the member may have started, stopped or crashed unseen, so the state decides.
func (n *network) stoppedCleanly(m Member) bool {
	seen := m.Alive || m.Version != "" // Saved members have no version.
	if seen || n.conf.StoppedCleanly == nil {
		return m.Stopped
	}
	return n.conf.StoppedCleanly(m.ID)
}

// steady reports whether the member is running and is expected to keep running.
func (m Member) steady() bool { return m.Alive && !m.Stopping && !m.Stopped && !m.Leaving }

// VoterHealth returns the IDs of the voters, each with whether it is alive and neither stopping nor
// leaving. It is empty on a node that does not know the current voters.
func (n *Node) VoterHealth() map[string]bool {
	servers, err := n.Servers()
	if err != nil || n.Apart() {
		return nil
	}
	voters := map[string]bool{}
	for _, s := range servers {
		switch {
		case !s.Voter:
		case n.net == nil:
			voters[s.ID] = true
		default:
			m, _ := n.net.table.get(s.ID)
			voters[s.ID] = m.steady()
		}
	}
	return voters
}

// CheckVoters is like VoterHealth, but also calls the voters. It therefore notices at once that one has
// crashed or begun to stop, which takes gossip seconds.
func (n *Node) CheckVoters(ctx context.Context) map[string]bool {
	if n.net == nil {
		return n.VoterHealth()
	}
	unresponsive := n.unresponsiveVoters(ctx)
	voters := n.VoterHealth()
	for id := range voters {
		voters[id] = voters[id] && !slices.Contains(unresponsive, id)
	}
	return voters
}

// unresponsiveVoters calls the other healthy voters, and returns those that do not respond. It marks
// those that respond that they are stopping.
func (n *Node) unresponsiveVoters(ctx context.Context) (ids []string) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	var mu sync.Mutex
	var calls sync.WaitGroup
	for id, healthy := range n.VoterHealth() {
		if !healthy || id == n.net.nodeID {
			continue
		}
		calls.Go(func() {
			var status memberStatus
			err := n.Call(ctx, id, statusPath, struct{}{}, &status)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				ids = append(ids, id)
			} else if status.Stopping {
				n.net.markStopping(id)
			}
		})
	}
	calls.Wait()
	return ids
}

// transferLeadership makes another voter the leader. It may only be called on a node that is about
// to exit: if a node loses leadership during a transfer, Raft rejects all its writes if it becomes
// leader again.
func (n *Node) transferLeadership(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, transferTimeout)
	defer cancel()
	id, err := n.nextLeader(ctx)
	if err != nil {
		return err
	}
	_, err = await(ctx, n, "leadership transfer", func() raft.Future {
		return n.raft.LeadershipTransferToServer(raft.ServerID(id), raft.ServerAddress(id))
	})
	if err != nil {
		return fmt.Errorf("transfer leadership: %w", err)
	}
	return nil
}

// nextLeader chooses a voter that responds now. It prefers one that is not stopping, then one that
// is caught up, has disk space and runs a release as new as this node's.
func (n *Node) nextLeader(ctx context.Context) (string, error) {
	const stays, fit = 2, 1 // weights that make up a candidate's rank
	type candidate struct {
		id   string
		rank int
	}
	var calls sync.WaitGroup
	defer calls.Wait()
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	voters, commit := n.VoterHealth(), n.raft.CommitIndex()
	others := slices.DeleteFunc(n.net.table.alive(), func(m Member) bool { _, votes := voters[m.ID]; return !votes })
	results := make(chan candidate, len(others))
	for _, m := range others {
		calls.Go(func() {
			var status memberStatus
			if n.Call(ctx, m.ID, statusPath, struct{}{}, &status) != nil {
				results <- candidate{rank: -1}
				return
			}
			c := candidate{id: m.ID}
			if m.steady() && !status.Stopping {
				c.rank += stays
			}
			if status.caughtUp(commit) && !m.DiskLow && m.Level >= n.level {
				c.rank += fit
			}
			results <- c
		})
	}
	best := candidate{rank: -1}
	for range others {
		if c := <-results; c.rank > best.rank {
			best = c
		}
		if best.rank == stays+fit {
			break
		}
	}
	if best.id == "" {
		return "", errors.New("no other voter is responding")
	}
	return best.id, nil
}

// unknownCaller is the latest node that called this one before gossip reported it. A new node is ready as
// soon as the leader has responded to it, so an operator may stop a voter before gossip catches up.
type unknownCaller struct {
	mu          sync.Mutex
	id          string
	first, last time.Time // times of its first and latest call
}

// noteCaller remembers a caller that is missing from the table of members.
func (n *network) noteCaller(id string) {
	if _, known := n.table.get(id); known {
		return
	}
	s := &n.unknownCaller
	s.mu.Lock()
	defer s.mu.Unlock()
	s.last = time.Now()
	if s.id != id {
		s.id, s.first = id, s.last
	}
}

// joiningCaller returns the health of a recent caller that gossip has not reported yet.
func (n *network) joiningCaller() (NodeHealth, bool) {
	s := &n.unknownCaller
	s.mu.Lock()
	defer s.mu.Unlock()
	recent := time.Since(s.last) < unknownCallerProbes*n.conf.Timing.Probe
	return NodeHealth{ID: s.id, Alive: true, Joining: true, Since: s.first}, recent
}

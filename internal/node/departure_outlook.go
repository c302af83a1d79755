package node

import (
	"context"
	"slices"

	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/internal/node/peers"
	"github.com/bucketbrigade/brigade/internal/replica"
	"github.com/bucketbrigade/brigade/scheduler"
)

// This file determines what a stopping node leaves behind: whether the other nodes have work
// that justifies giving up its vote, and what to say to the operator.

// outlookPath is the peer call that returns the leader's outlook.
const outlookPath = "/departure"

// outlook describes a cluster without one of its nodes.
type outlook struct {
	Jobs []scheduler.Prospect `json:"jobs,omitempty"`
	// Voters holds the IDs of all voters, each with whether it keeps running.
	Voters map[string]bool `json:"voters,omitempty"`
	// Staying holds the permanent nodes that keep running, and Working the nodes of any kind that also
	// accept tasks.
	Staying []string `json:"staying,omitempty"`
	Working []string `json:"working,omitempty"`
	// Stopped holds the other permanent nodes that have announced a clean stop.
	Stopped []string `json:"stopped,omitempty"`
	// FromLeader is false if the leader did not respond, and the outlook is the stopping node's own.
	FromLeader bool `json:"from_leader,omitempty"`
}

type outlookRequest struct {
	Node string `json:"node"` // ID of the stopping node
	// CheckVoters makes the leader call the voters, instead of relying on gossip.
	CheckVoters bool `json:"check_voters,omitempty"`
}

// HasWork reports whether the remaining nodes could continue a job that is working now.
func (o outlook) HasWork() bool {
	return len(o.Staying) > 0 && slices.ContainsFunc(o.Jobs, o.continues)
}

// continues reports whether a job is working now, and the remaining nodes can run it.
func (o outlook) continues(p scheduler.Prospect) bool { return p.Working && len(o.nodesFor(p)) > 0 }

// nodesFor returns the remaining nodes that can run a job.
func (o outlook) nodesFor(p scheduler.Prospect) []string {
	nodes := slices.DeleteFunc(slices.Clone(o.Working), func(id string) bool { return !p.RunsOn(id) })
	if slices.Contains(nodes, p.DirectoryOn) {
		return nodes
	}
	return slices.DeleteFunc(nodes, func(id string) bool { return slices.Contains(p.Helpers, id) })
}

// departureService obtains outlooks for its node, and provides them to the others while its node leads.
type departureService struct {
	replica *replica.Replica
	cluster *peers.Cluster
}

// newDepartureService returns a Service, and starts to serve the other nodes' calls.
func newDepartureService(r *replica.Replica, c *peers.Cluster) *departureService {
	s := &departureService{replica: r, cluster: c}
	peers.Serve(c, outlookPath, func(ctx context.Context, req outlookRequest) (outlook, error) { return s.observe(ctx, req), nil })
	return s
}

// Before returns the outlook at the start of this node's shutdown. It is quick, because the node has
// yet to announce its stop.
func (s *departureService) Before(ctx context.Context) outlook {
	ctx, cancel := context.WithTimeout(ctx, peers.CallTimeout)
	defer cancel()
	return s.ask(ctx, outlookRequest{Node: s.replica.ID})
}

// After returns the outlook once this node's vote has moved, or has turned out to stay.
func (s *departureService) After(ctx context.Context) outlook {
	ctx, cancel := context.WithTimeout(ctx, 2*peers.CallTimeout)
	defer cancel()
	return s.ask(ctx, outlookRequest{Node: s.replica.ID, CheckVoters: ctx.Err() == nil})
}

// ask returns the leader's outlook or, failing that, this node's own.
func (s *departureService) ask(ctx context.Context, req outlookRequest) outlook {
	leader := s.replica.LeaderID()
	if leader == s.replica.ID {
		return s.observe(ctx, req)
	}
	var o outlook
	if leader != "" && s.cluster.Call(ctx, leader, outlookPath, req, &o) == nil {
		return o
	}
	return s.observe(ctx, outlookRequest{Node: req.Node})
}

// observe returns the outlook as this node sees it.
func (s *departureService) observe(ctx context.Context, req outlookRequest) outlook {
	raft := s.replica.Raft
	o := outlook{Jobs: s.replica.Leader.Prospects(), Voters: raft.VoterHealth(), FromLeader: raft.IsLeader()}
	if req.CheckVoters {
		o.Voters = raft.CheckVoters(ctx)
	}
	o.addMembers(raft.Members(), req.Node)
	return o
}

// addMembers classifies the members other than the stopping node. Voters must be set.
func (o *outlook) addMembers(members []cluster.Member, stopping string) {
	for _, m := range members {
		healthy, votes := o.Voters[m.ID]
		switch {
		case m.ID == stopping:
			if votes {
				o.Voters[m.ID] = false
			}
		case m.Leaving:
		case m.Stopping, m.Stopped:
			if !m.Temporary {
				o.Stopped = append(o.Stopped, m.ID)
			}
		case !m.Alive, votes && !healthy:
		default:
			o.addRunning(m)
		}
	}
}

func (o *outlook) addRunning(m cluster.Member) {
	if !m.WorkerOnly {
		o.Staying = append(o.Staying, m.ID)
	}
	if !m.Draining && !m.DiskLow {
		o.Working = append(o.Working, m.ID)
	}
}

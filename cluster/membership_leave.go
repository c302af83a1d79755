package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/cluster/rpc"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

const leavePollInterval = 200 * time.Millisecond

type leaveRequest struct {
	ID string `json:"id"`
}

// SetDraining announces whether this node is draining. It does not affect the node's duties in
// Raft.
func (n *Node) SetDraining(on bool) error {
	n.net.draining.Store(on)
	return n.refreshSelf()
}

// Leave permanently removes this node from the cluster, and returns once the leader has removed it.
// The caller must drain the node first and call Shutdown afterwards. If the node is the only
// member, Leave returns immediately. If ctx ends first, the other nodes still know that this one is
// leaving and remove it when they can.
func (n *Node) Leave(ctx context.Context) error {
	n.net.leaving.Store(true)
	if err := n.refreshSelf(); err != nil {
		return fmt.Errorf("leave: %w", err)
	}
	var last error
	for range tick.NowAndEvery(ctx, min(leavePollInterval, n.net.conf.Timing.Plan)) {
		done, err := n.leaveOnce(ctx)
		if done {
			return nil
		}
		last = cmp.Or(err, last)
	}
	return fmt.Errorf("leave: %w", errors.Join(ctx.Err(), last))
}

// leaveOnce attempts the next step of leaving, and reports whether the node has been removed.
func (n *Node) leaveOnce(ctx context.Context) (bool, error) {
	servers, err := n.Servers()
	if err != nil {
		return false, err
	}
	if len(servers) == 0 || len(servers) == 1 && servers[0].ID == n.net.nodeID {
		return true, nil
	}
	if n.IsLeader() {
		// The transfer succeeds once the reconciler has promoted another voter.
		return false, n.transferLeadership(ctx)
	}
	leader := n.LeaderID()
	if leader == "" {
		return false, errNoLeader
	}
	var out memberStatus
	if err := n.Call(ctx, leader, leavePath, leaveRequest{n.net.nodeID}, &out); err != nil {
		return false, err
	}
	return !slices.ContainsFunc(out.Servers, func(s Server) bool { return s.ID == n.net.nodeID }), nil
}

// serveLeave marks the calling node as leaving and responds with the current members.
func (n *Node) serveLeave(ctx context.Context, in leaveRequest) (memberStatus, error) {
	if in.ID != rpc.Caller(ctx) {
		return memberStatus{}, &rpc.Error{Status: http.StatusForbidden, Code: "forbidden", Message: "a node can only request its own removal"}
	}
	if !n.IsLeader() {
		return memberStatus{}, errNotLeaderResponse
	}
	n.net.table.update(in.ID, func(m *Member) { m.Leaving = true })
	// The caller remains a member until its successor is a voter.
	if _, err := n.reconciler.await(ctx, in.ID, false); err != nil {
		return memberStatus{}, err
	}
	return n.status(ctx, struct{}{})
}

// CodeNotLeader is the rpc.Error code for a call that must be sent to the leader instead.
const CodeNotLeader = "not_leader"

var (
	errNoLeader          = errors.New("there is no leader")
	errNotLeaderResponse = &rpc.Error{Status: http.StatusConflict, Code: CodeNotLeader, Message: "this node is not the leader"}
)

// SetDiskLow announces whether this node's disk is nearly full. If it is, a leader steps down when
// another voter can take over, and the node is a voter only when no other node can be.
func (n *Node) SetDiskLow(on bool) error {
	n.net.diskLow.Store(on)
	return n.refreshSelf()
}

const (
	removePath      = "/cluster/remove"
	announceTimeout = 2 * time.Second // timeout for notifying the members of a removal
)

// Errors returned by RemoveMember.
var (
	ErrAlive    = errors.New("the node is alive")
	ErrNoMember = errors.New("no such node")
)

// RemoveMember removes a permanently lost node from the cluster, and returns once it is no longer
// in the Raft configuration. It must be called on the leader. If ctx ends first, the node is still
// removed as soon as there are enough voters without it.
func (n *Node) RemoveMember(ctx context.Context, id string) error {
	if n.net == nil || !n.IsLeader() {
		return errors.New("this node is not the leader of a cluster")
	}
	servers, err := n.Servers()
	if err != nil {
		return err
	}
	isServer := func(s Server) bool { return s.ID == id }
	m, known := n.net.table.get(id)
	switch {
	case !known && !slices.ContainsFunc(servers, isServer):
		return ErrNoMember
	case m.Alive || id == n.net.nodeID:
		return ErrAlive
	}
	n.net.markRemoved(id)
	n.announceRemoval(ctx, id)
	for range tick.NowAndEvery(ctx, min(leavePollInterval, n.net.conf.Timing.Plan)) {
		servers, err = n.Servers()
		if err == nil && !slices.ContainsFunc(servers, isServer) {
			return nil
		}
	}
	return fmt.Errorf("remove node %s: %w", id, errors.Join(ctx.Err(), err))
}

// announceRemoval notifies the other members of a removal, so that they stop waiting for the node.
// A member that misses the call shows the node as dead for a while.
func (n *Node) announceRemoval(ctx context.Context, id string) {
	ctx, cancel := context.WithTimeout(ctx, announceTimeout)
	defer cancel()
	var calls sync.WaitGroup
	for _, m := range n.net.table.alive() {
		calls.Go(func() {
			if err := n.Call(ctx, m.ID, removePath, leaveRequest{id}, nil); err != nil {
				n.net.log.Debug("cannot notify a node of a removal", "node", m.ID, "removed", id, "error", err)
			}
		})
	}
	calls.Wait()
}

// serveRemove handles the leader's announcement that a node has been removed.
func (n *Node) serveRemove(ctx context.Context, in leaveRequest) (struct{}, error) {
	if caller := rpc.Caller(ctx); caller != n.LeaderID() {
		return struct{}{}, &rpc.Error{Status: http.StatusForbidden, Code: "forbidden", Message: "only the leader can remove nodes"}
	}
	n.net.markRemoved(in.ID)
	return struct{}{}, nil
}

// markRemoved marks a node as having left, unless it is alive. It adds the node to the table if
// this process has never seen it.
func (n *network) markRemoved(id string) {
	if _, known := n.table.get(id); !known {
		n.table.put(Member{ID: id}, time.Now())
	}
	n.table.update(id, func(m *Member) { m.Leaving = m.Leaving || !m.Alive })
}

package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/bucketbrigade/brigade/cluster/rpc"
)

const (
	statusPath    = "/cluster/status"
	leavePath     = "/cluster/leave"
	caughtUpLag   = 256 // number of entries that a member may lag and still count as caught up
	statusTimeout = time.Second
	changeTimeout = 10 * time.Second // timeout of one configuration change
)

// memberStatus is a node's response to a status call.
type memberStatus struct {
	Applied uint64 `json:"applied"`
	Leader  string `json:"leader,omitempty"`
	// Servers lists the members in the node's Raft configuration.
	Servers []Server `json:"servers,omitempty"`
	// Stopping is true once the node has begun to shut down.
	Stopping bool `json:"stopping,omitempty"`
	// Unconfirmed is true until other nodes have reached the node's ports.
	Unconfirmed bool `json:"unconfirmed,omitempty"`
	// Last is the end of the node's log.
	Last logPosition `json:"last,omitzero"`
}

// mayVote reports whether the node is fit to become a voter.
func (s memberStatus) mayVote(commit uint64) bool {
	return s.caughtUp(commit) && !s.Stopping && !s.Unconfirmed
}

// caughtUp reports whether the node has received the log, except for its newest entries.
func (s memberStatus) caughtUp(commit uint64) bool {
	return s.Applied > 0 && s.Applied+caughtUpLag >= commit
}

// reconciler keeps the Raft configuration in line with the membership while this node is the
// leader.
type reconciler struct {
	node     *Node
	net      *network
	policy   Policy
	caughtUp map[string]catchUp // by non-voter ID
	term     uint64             // the term in which caughtUp was collected

	heartbeats heartbeats
	stopping   map[string]time.Time // when each stopping member was first seen as stopping
	yielding   map[string]bool      // the members for which NodeHealth.Yielding is true
	requests   chan roundRequest
}

// roundRequest is a caller that waits for the next round.
type roundRequest struct {
	node   string // the member that is stopping or leaving
	yields bool   // see NodeHealth.Yielding
	result chan<- roundResult
}

// catchUp tracks how long a non-voter has been caught up.
type catchUp struct {
	since, last time.Time // times of the first and the latest consecutive caught-up responses
	current     bool      // the node responded in the latest round
}

// roundResult is the outcome of one round of the reconciler.
type roundResult struct {
	waiting map[string]bool // the stopping voters whose votes can still move
	changed bool            // the round changed the configuration
	err     error
}

// releases reports whether a caller no longer waits for this leader.
func (r roundResult) releases(node string) bool {
	if r.err != nil {
		return errors.Is(r.err, errNotLeaderResponse)
	}
	return !r.waiting[node]
}

func newReconciler(n *Node) *reconciler {
	t := n.net.conf.Timing
	policy := Policy{
		Stable: t.Stable, FailedVoter: t.FailedVoter, Forget: t.Forget, ReplaceVoter: t.ReplaceVoter, Settle: t.Probe / 2,
		YieldAfter: 2 * t.Probe,
	}
	return &reconciler{
		node: n, net: n.net, policy: policy, yielding: map[string]bool{}, requests: make(chan roundRequest, MaxServers),
	}
}

func (r *reconciler) run(ctx context.Context) {
	tick := time.NewTicker(r.net.conf.Timing.Plan)
	defer tick.Stop()
	observer := raft.NewObserver(nil, false, r.heartbeats.observe)
	r.node.raft.RegisterObserver(observer)
	defer r.node.raft.DeregisterObserver(observer)
	var callers []roundRequest
	for ctx.Err() == nil {
		changed := r.net.table.wait()
		for len(r.requests) > 0 {
			callers = append(callers, <-r.requests)
		}
		for _, c := range callers {
			r.yielding[c.node] = c.yields
		}
		result := r.round(ctx)
		if result.err != nil && ctx.Err() == nil && r.node.IsLeader() {
			r.net.log.Warn("cannot apply membership changes yet", "error", result.err)
		}
		if result.changed && result.err == nil {
			// Plan again immediately. Replacing a voter takes several plans, and the cluster
			// tolerates fewer failures until it is complete.
			continue
		}
		for _, c := range callers {
			if result.releases(c.node) {
				delete(r.yielding, c.node)
			}
			c.result <- result
		}
		callers = nil
		select {
		case <-ctx.Done():
		case <-tick.C:
		case <-changed:
		case c := <-r.requests:
			callers = append(callers, c)
		}
	}
}

// await starts a round and waits until there is nothing more to change. It returns the stopping
// voters whose votes can still move, or an error if this node is not the leader.
func (r *reconciler) await(ctx context.Context, node string, yields bool) (map[string]bool, error) {
	done := make(chan roundResult, 1)
	select {
	case r.requests <- roundRequest{node: node, yields: yields, result: done}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	select {
	case result := <-done:
		return result.waiting, result.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// round plans once and applies the plan.
func (r *reconciler) round(ctx context.Context) roundResult {
	if !r.node.IsLeader() {
		return roundResult{err: errNotLeaderResponse}
	}
	if term := r.node.Term(); term != r.term {
		r.term, r.caughtUp, r.stopping = term, nil, nil
	}
	if err := r.storeClusterID(ctx); err != nil {
		return roundResult{err: err}
	}
	config, _, err := r.node.configuration()
	if err != nil {
		return roundResult{err: err}
	}
	r.pollNonvoters(ctx, config)
	unresponsive := r.pollVoters(ctx)
	nodes, now := r.nodeHealth(config, unresponsive), time.Now()
	changes := r.policy.Plan(config, nodes, now)
	for _, c := range changes {
		if err := r.apply(ctx, c); err != nil {
			return roundResult{err: fmt.Errorf("%v node %s: %w", c.Kind, c.ID, err)}
		}
		r.net.log.Info("members: "+c.Kind.String(), "node", c.ID, "reason", c.Reason)
	}
	if len(changes) > 0 {
		return roundResult{changed: true}
	}
	result := roundResult{waiting: map[string]bool{}}
	for id := range r.stopping {
		result.waiting[id] = r.policy.mustWait(id, config, nodes, now)
	}
	if r.policy.mustTransfer(config, nodes, now) {
		result.err = r.node.transferLeadership(ctx)
	}
	return result
}

// storeClusterID stores the cluster ID in the replicated state, unless it is already there.
func (r *reconciler) storeClusterID(ctx context.Context) error {
	if r.net.conf.ClusterID() != "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	if err := r.node.Barrier(ctx); err != nil || r.net.conf.ClusterID() != "" {
		return err
	}
	entry, err := r.net.conf.Found(cmp.Or(r.net.identity.cluster(), NewID()))
	if err != nil {
		return fmt.Errorf("store cluster ID: %w", err)
	}
	result, err := r.node.Apply(ctx, entry)
	if err != nil {
		return fmt.Errorf("store cluster ID: %w", err)
	}
	if r.net.conf.ClusterID() == "" {
		return fmt.Errorf("store cluster ID: the state machine did not accept the ID and returned %v", result)
	}
	return r.node.refreshSelf()
}

// pollVoters returns the voters that do not respond although gossip reports them as alive. It calls
// them only while a node is yielding, because a crash just before that node's stop decides whether the
// stop costs the quorum.
func (r *reconciler) pollVoters(ctx context.Context) (unresponsive []string) {
	if !slices.Contains(slices.Collect(maps.Values(r.yielding)), true) {
		return nil
	}
	return r.node.unresponsiveVoters(ctx)
}

// pollNonvoters determines which non-voters are caught up. Voters need no such check, because Raft
// could not commit without them.
func (r *reconciler) pollNonvoters(ctx context.Context, config []Server) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	commit := r.node.raft.CommitIndex()
	good := make([]bool, len(config)) // Each goroutine writes only its own element.
	late := make([]bool, len(config))
	var calls sync.WaitGroup
	for i, s := range config {
		if m, known := r.net.table.get(s.ID); s.Voter || !known || !m.Alive {
			continue
		}
		calls.Go(func() {
			var status memberStatus
			err := r.net.rpc.CallJSON(ctx, s.ID, statusPath, struct{}{}, &status)
			good[i] = err == nil && status.mayVote(commit)
			late[i] = err != nil && ctx.Err() != nil
		})
	}
	calls.Wait()
	caughtUp, now := map[string]catchUp{}, time.Now()
	for i, s := range config {
		c := r.caughtUp[s.ID]
		switch {
		case good[i]:
			caughtUp[s.ID] = catchUp{since: orNow(c.since, now), last: now, current: true}
		case late[i] && now.Sub(c.last) < r.policy.Stable/2:
			// A slow response does not restart the stability period.
			c.current = false
			caughtUp[s.ID] = c
		}
	}
	r.caughtUp = caughtUp
}

// nodeHealth collects the health of this cluster's nodes. A server that gossip has never reported
// counts as dead since this node started.
func (r *reconciler) nodeHealth(config []Server, unresponsive []string) []NodeHealth {
	own := r.net.identity.cluster()
	var all []NodeHealth
	stopping := map[string]time.Time{}
	for _, m := range r.net.table.all() {
		// A node without this cluster's ID could still adopt another cluster's; see
		// clusterIdentity.
		server := slices.ContainsFunc(config, func(s Server) bool { return s.ID == m.ID })
		if !server && (own == "" || m.Cluster != own) {
			if m.steady() && m.Cluster == "" && !m.HasState {
				all = append(all, NodeHealth{ID: m.ID, Alive: true, Joining: true, Since: m.Since, WorkerOnly: m.WorkerOnly})
			}
			continue
		}
		if m.Alive && (m.Stopping || m.Stopped) {
			stopping[m.ID] = orNow(r.stopping[m.ID], time.Now())
		}
		st := NodeHealth{
			ID: m.ID, Address: m.Peer, Self: m.Self, Alive: m.Alive, Since: m.Since, Left: m.Leaving, WorkerOnly: m.WorkerOnly,
			Draining: m.Draining, DiskLow: m.DiskLow, Stopping: stopping[m.ID], Stopped: r.net.stoppedCleanly(m),
			TakenOut: m.TakenOut, Returned: m.Start > 1, Unresponsive: slices.Contains(unresponsive, m.ID),
		}
		st.Yielding = st.stopping() && r.yielding[m.ID]
		if c := r.caughtUp[m.ID]; c.current {
			st.CaughtUp = c.since
		}
		if slices.Contains(config, Server{ID: m.ID, Voter: true}) {
			r.heartbeats.markSilent(&st, silentProbes*r.net.conf.Timing.Probe, time.Now())
		}
		all = append(all, st)
	}
	r.stopping = stopping
	maps.DeleteFunc(r.yielding, func(id string, _ bool) bool { return stopping[id].IsZero() })
	for _, s := range config {
		if !slices.ContainsFunc(all, func(st NodeHealth) bool { return st.ID == s.ID }) {
			stopped := r.net.stoppedCleanly(Member{ID: s.ID})
			all = append(all, NodeHealth{ID: s.ID, Self: s.ID == r.net.nodeID, Since: r.node.started, Stopped: stopped})
		}
	}
	if s, ok := r.net.joiningCaller(); ok && !slices.ContainsFunc(all, func(st NodeHealth) bool { return st.ID == s.ID }) {
		all = append(all, s)
	}
	return all
}

// apply makes one change, unless the configuration has changed so that it no longer applies.
func (r *reconciler) apply(ctx context.Context, c Change) error {
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	config, index, err := r.node.configuration()
	if err != nil {
		return err
	}
	if err := checkChange(config, c); err != nil {
		return err
	}
	if slices.Contains(config, Server{ID: c.ID, Voter: true}) && !r.majorityResponds(ctx, config, c.ID) {
		return errors.New("too few of the other voters are responding")
	}
	id := raft.ServerID(c.ID)
	_, err = await(ctx, r.node, c.Kind.String(), func() raft.IndexFuture {
		switch c.Kind {
		case Remove:
			return r.node.raft.RemoveServer(id, index, 0)
		case AddNonvoter:
			return r.node.raft.AddNonvoter(id, raft.ServerAddress(id), index, 0)
		case Demote:
			return r.node.raft.DemoteVoter(id, index, 0)
		default:
			return r.node.raft.AddVoter(id, raft.ServerAddress(id), index, 0)
		}
	})
	return err
}

// majorityResponds calls the voters, except for the given one, and reports whether a majority of
// them responds. Gossip takes seconds to detect a failure, and a configuration whose quorum depends
// on a dead node can never be changed again.
func (r *reconciler) majorityResponds(ctx context.Context, config []Server, without string) bool {
	rest := slices.DeleteFunc(slices.Clone(config), func(s Server) bool { return !s.Voter || s.ID == without })
	ctx, cancel := context.WithTimeout(ctx, rpc.DialTimeout)
	defer cancel()
	var responded atomic.Int64
	var calls sync.WaitGroup
	for _, s := range rest {
		calls.Go(func() {
			responds := s.ID == r.net.nodeID || r.net.rpc.CallJSON(ctx, s.ID, statusPath, struct{}{}, &memberStatus{}) == nil
			if responds && int(responded.Add(1)) > len(rest)/2 {
				cancel()
			}
		})
	}
	calls.Wait()
	return int(responded.Load()) > len(rest)/2
}

// checkChange rejects a change that no longer fits the configuration. This matters most for
// promotions, because AddVoter would immediately make an unknown server a voter.
func checkChange(config []Server, c Change) error {
	i := slices.IndexFunc(config, func(s Server) bool { return s.ID == c.ID })
	want := map[ChangeKind]bool{
		Remove:      i >= 0,
		AddNonvoter: i < 0,
		Demote:      i >= 0 && config[i].Voter,
		Promote:     i >= 0 && !config[i].Voter,
	}
	if !want[c.Kind] {
		return errors.New("the Raft configuration changed after the change was planned")
	}
	return nil
}

// configuration returns the newest Raft configuration and its index.
func (n *Node) configuration() ([]Server, uint64, error) {
	f := n.raft.GetConfiguration() // does not block
	if err := f.Error(); err != nil {
		return nil, 0, fmt.Errorf("read configuration: %w", err)
	}
	var servers []Server
	for _, s := range f.Configuration().Servers {
		servers = append(servers, Server{ID: string(s.ID), Voter: s.Suffrage == raft.Voter})
	}
	return servers, f.Index(), nil
}

// status returns this node's replication status, for the leader and for leaving nodes.
func (n *Node) status(context.Context, struct{}) (memberStatus, error) {
	servers, err := n.Servers()
	self, _ := n.net.table.get(n.net.nodeID)
	return memberStatus{
		Applied: n.raft.AppliedIndex(), Leader: n.LeaderID(), Servers: servers, Stopping: self.Stopping,
		Unconfirmed: !n.Reachable(), Last: n.lastEntry(),
	}, err
}

const (
	// silentProbes is the number of probe intervals for which a voter may miss every heartbeat
	// before it counts as dead. Gossip usually detects a failure in about the same time, but takes
	// up to 30 intervals if few nodes confirm the suspicion.
	silentProbes = 8
	// heartbeatMemory is how long a failed heartbeat is remembered. It is longer than the
	// transport's timeout.
	heartbeatMemory = 15 * time.Second
)

// heartbeats records which peers do not respond to the leader's heartbeats. The zero value is ready,
// and it is safe for concurrent use.
type heartbeats struct {
	failures sync.Map // heartbeatFailure values by raft.ServerID
}

type heartbeatFailure struct{ lastContact, at time.Time }

// observe is a raft.FilterFn. It records the observation and always filters it out.
func (h *heartbeats) observe(o *raft.Observation) bool {
	switch o := o.Data.(type) {
	case raft.FailedHeartbeatObservation:
		h.failures.Store(o.PeerID, heartbeatFailure{o.LastContact, time.Now()})
	case raft.ResumedHeartbeatObservation:
		h.failures.Delete(o.PeerID)
	case raft.PeerObservation: // a peer was added or removed
		h.failures.Delete(o.Peer.ID)
	}
	return false
}

// markSilent marks a node as dead once it has missed every heartbeat for the timeout, unless gossip
// declared it dead earlier.
func (h *heartbeats) markSilent(st *NodeHealth, timeout time.Duration, now time.Time) {
	value, _ := h.failures.Load(raft.ServerID(st.ID))
	f, failing := value.(heartbeatFailure)
	dead := f.lastContact.Add(timeout)
	if failing && now.Sub(f.at) < heartbeatMemory && dead.Before(now) && (st.Alive || dead.Before(st.Since)) {
		st.Alive, st.Since = false, dead
	}
}

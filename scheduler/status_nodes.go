package scheduler

import (
	"cmp"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// maxUnreachable is the maximum number of stores in a NodeStatus.
const maxUnreachable = 10

// NodeStatus is what the leader knows about a node from its polls and preflights.
type NodeStatus struct {
	PolledAt    time.Time // zero if the node has not polled this leader
	Unreachable []UnreachableStore
	Blocks      []string // the top-level jobs that cannot continue because of the node, sorted
}

// UnreachableStore is a source or destination that one node cannot use.
type UnreachableStore struct {
	Jobs     []string  // the top-level jobs that have this problem, sorted
	Side     string    // source or destination; "" if unknown
	Endpoint string    // "" if LeftOut is set
	Since    time.Time // when the outage began; zero for other failures
	Reason   string
	// LeftOut is set if the node gets no tasks of the jobs, because its preflight failed or the blamer
	// left it out. Otherwise its tasks are waiting for the store.
	LeftOut bool
}

// NodeStatuses returns the status of each node that has a lease or blocks a job, by node ID. It
// returns nil if this node is not the leader.
func (l *Leader) NodeStatuses() map[string]NodeStatus {
	r := l.established()
	if r == nil {
		return nil
	}
	all := r.nodeStatuses()
	for node, st := range all {
		st.Unreachable = mergeStores(st.Unreachable)
		slices.Sort(st.Blocks)
		all[node] = st
	}
	return all
}

// nodeStatuses is like NodeStatuses, but has a separate store for each job.
func (r *leadership) nodeStatuses() map[string]NodeStatus {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := make(map[string]NodeStatus, len(r.sessions))
	now, mono := r.cfg.Clock.Now(), r.cfg.Clock.Monotonic()
	r.cfg.Machine.Read(func(state *fsm.State) {
		for node, s := range r.sessions {
			st := NodeStatus{Unreachable: r.unreachableFrom(state, s)}
			if s.seq > 0 {
				st.PolledAt = now.Add(s.polledAt - mono)
			}
			all[node] = st
		}
		for _, job := range state.Active() {
			if job.Parent != "" {
				continue
			}
			for _, node := range r.health.blockersOf(state, job) {
				st := all[node]
				st.Blocks = append(st.Blocks, job.ID)
				all[node] = st
			}
		}
	})
	return all
}

// unreachableFrom returns a node's outages and failed preflights. The caller must hold mu.
func (r *leadership) unreachableFrom(state *fsm.State, s *session) (out []UnreachableStore) {
	for _, o := range s.outages {
		for _, side := range o.Sides {
			if job := state.Job(side.Job); job != nil && job.State == fsm.Running {
				out = append(out, UnreachableStore{
					Jobs: []string{job.Root()}, Side: side.Side, Endpoint: o.Endpoint, Since: o.Since,
					Reason: protocol.ErrorLine(o.Reason),
				})
			}
		}
	}
	for key, p := range s.preflights { // Each round drops those of inactive passes.
		job := state.Job(key.ID)
		if job == nil {
			continue
		}
		e := r.preflight.evaluate(job, key, &p.Preflight)
		if e.verdict != unable || s.hasOutage(job.ID) {
			continue
		}
		if !p.IsOutage() && r.health.isOnOtherMachine(job, e.Side, s.node) {
			continue
		}
		u := UnreachableStore{Jobs: []string{job.Root()}, Side: e.Side, Reason: e.Reason, LeftOut: true}
		if p.IsOutage() {
			u.Since = p.outageSince
		}
		out = append(out, u)
	}
	return out
}

// mergeStores combines the stores that differ only in their job, and keeps maxUnreachable.
func mergeStores(stores []UnreachableStore) (merged []UnreachableStore) {
	slices.SortFunc(stores, func(a, b UnreachableStore) int {
		return cmp.Or(cmp.Compare(a.Jobs[0], b.Jobs[0]), cmp.Compare(a.Side, b.Side), cmp.Compare(a.Reason, b.Reason))
	})
	index := map[[3]string]int{}
	for _, u := range stores {
		key := [3]string{u.Side, u.Endpoint, store.WithoutRequestIDs(u.Reason)}
		i, known := index[key]
		switch {
		case known:
			m := &merged[i]
			if m.Jobs[len(m.Jobs)-1] != u.Jobs[0] {
				m.Jobs = append(m.Jobs, u.Jobs[0])
			}
			if !u.Since.IsZero() && u.Since.Before(m.Since) {
				m.Since = u.Since
			}
		case len(merged) < maxUnreachable:
			index[key] = len(merged)
			merged = append(merged, u)
		}
	}
	return merged
}

package scheduler

import (
	"context"

	"github.com/bucketbrigade/brigade/fsm"
)

// watchState wakes the polls of nodes that a change of the state concerns. Each poll would have to look at it otherwise, and there are as
// many as nodes.
func (r *leadership) watchState(ctx context.Context) {
	jobs := uint64(0)
	for {
		changed := r.cfg.Machine.Changed()
		jobs = r.wakeChanged(jobs)
		if !rest(ctx, r.restAfterWaking()) {
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// wakeChanged wakes all polls if jobs changed after the entry of that index, else those of nodes whose tasks did.
func (r *leadership) wakeChanged(since uint64) (jobs uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.cfg.Machine.Read(func(state *fsm.State) {
		jobs = state.JobsChangedAt()
		for node, s := range r.sessions {
			changedAt := state.TasksChangedAt(node)
			if jobs != since || changedAt != s.changedAt {
				s.tell()
			}
			s.changedAt = changedAt
		}
	})
	r.tellCapped()
	return jobs
}

// tell lets the waiting polls of a session look again. The caller holds the leadership's mu.
func (s *session) tell() {
	close(s.news)
	s.news = make(chan struct{})
}

// tell lets all waiting polls look again. The caller holds mu.
func (r *leadership) tell() {
	for _, s := range r.sessions {
		s.tell()
	}
}

// tellNode lets those of one node look again. The caller holds mu.
func (r *leadership) tellNode(node string) {
	if s := r.sessions[node]; s != nil {
		s.tell()
	}
}

// tellCapped lets those look again that share the bandwidth of a job: what one uses or gives up is news to the others. The caller holds mu.
func (r *leadership) tellCapped() {
	if r.large() {
		return // see reviewShares
	}
	nodes := map[string]bool{}
	for _, c := range r.caps {
		for node := range c.holders {
			nodes[node] = true
		}
	}
	for node := range nodes {
		r.tellNode(node)
	}
}

package scheduler

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/follow"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

// SubmitChanges queues changes for a watching job, and returns once they are stored in the cluster.
// It returns fsm.ErrJobState unless the job is following changes.
func (l *Leader) SubmitChanges(ctx context.Context, job *fsm.Job, s follow.Submission) error {
	r, err := l.awaitLeadership(ctx, protocol.MaxWait)
	if err != nil {
		return err
	}
	return r.watches.Submit(ctx, job, s)
}

// newWatches connects package follow to a leadership.
func (r *leadership) newWatches() *follow.Manager {
	return follow.New(follow.Config{
		Machine: r.cfg.Machine, Spool: r.cfg.Spool, Clock: r.cfg.Clock, Logger: r.cfg.Logger, Nodes: r.feedNodes,
		Propose: func(ctx context.Context, cmd fsm.Command) error {
			out := r.batch.propose(ctx, fsm.Stamp(cmd, r.cfg.Clock.Now().UnixNano()))[0]
			return cmp.Or(out.err, out.result.Err)
		},
	})
}

// feedNodes describes the nodes that have polled this leader, ordered by ID.
func (r *leadership) feedNodes(job *fsm.Job) (nodes []follow.Node) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(r.sessions)) {
		if s := r.sessions[id]; s.seq > 0 {
			nodes = append(nodes, follow.Node{
				ID: id, Instance: s.instance, Eligible: s.takesWork() && s.eligible(job), PolledAt: s.polledAt, Feeds: s.feeds,
				Alone: r.cfg.Standalone,
			})
		}
	}
	return nodes
}

// reviewFeeds returns the subscriptions that a node must start and stop. The caller must hold mu.
func (sv *syncServer) reviewFeeds(state *fsm.State, s *session) (start []fsm.Job, stop []protocol.FeedID) {
	for _, f := range s.feeds {
		stop = append(stop, f.FeedID)
	}
	for _, job := range sv.activeJobs.index(state).following {
		if job.Watch.Feed.Node != s.node {
			continue
		}
		if i := slices.Index(stop, protocol.FeedOf(job)); i >= 0 {
			stop = slices.Delete(stop, i, i+1)
		} else if s.eligible(job) {
			start = append(start, jobInfo(job))
		}
	}
	return start, stop
}

// feedChecks returns the checks that the subscriptions of a node have yet to receive. The caller must hold mu.
func feedChecks(state *fsm.State, s *session) (checks []protocol.FeedCheck) {
	for _, f := range s.feeds {
		job := state.Job(f.Job)
		if !f.Checks || job == nil || job.Watch == nil {
			continue
		}
		if check, due := follow.CheckOf(job); due && check.FeedID == f.FeedID && check.Cutover != f.Asked {
			checks = append(checks, check)
		}
	}
	return checks
}

// feedPollWait returns how long the subscriptions of a node allow its poll to wait. The caller must hold mu.
func feedPollWait(state *fsm.State, s *session) time.Duration {
	wait := protocol.MaxWait
	for _, f := range s.feeds {
		if job := state.Job(f.Job); job != nil {
			wait = min(wait, follow.PollWait(job))
		}
	}
	return wait
}

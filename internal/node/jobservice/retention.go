package jobservice

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

// Retention limits for finished jobs and departed nodes. The newest minEndedJobs jobs are kept
// regardless of their age, because a clock can be wrong by years.
const (
	retentionEvery  = time.Hour
	maxEndedJobs    = 5000 // maximum number of finished jobs
	maxEndedAge     = 365 * 24 * time.Hour
	minEndedJobs    = 100
	maxDrainedNodes = 200 // maximum number of drained nodes that are no longer members
	abortTimeout    = 30 * time.Second
)

// RunRetention periodically removes expired jobs and the drain flags of departed nodes, while this
// node is the leader. It runs until ctx ends.
func (svc *Service) RunRetention(ctx context.Context) {
	for range svc.Replica.LeaderTicks(ctx, retentionEvery) {
		var jobs []*fsm.Job
		var drained []string
		svc.Machine.Read(func(s *fsm.State) { jobs, drained = s.Jobs(), s.DrainingNodes() })
		for _, job := range expiredJobs(jobs, time.Now()) {
			if err := svc.removeJob(ctx, job); err != nil {
				svc.Replica.Logger.Warn("cannot remove an expired job, will retry", "job", job.ID, "error", err)
				break
			}
		}
		for _, node := range expiredNodes(drained, svc.Members.States()) {
			if _, err := svc.Replica.Leader.Propose(ctx, fsm.SetNode{Node: node}); err != nil {
				break
			}
		}
	}
}

// removeJob removes a job as brigade ctl rm does. The job is removed even if its uploads cannot be
// aborted.
func (svc *Service) removeJob(ctx context.Context, job *fsm.Job) error {
	var now *fsm.Job // Reread the job, because the sweep may have started minutes ago.
	svc.Machine.Read(func(s *fsm.State) { now = s.Job(job.ID) })
	if now == nil || !hasEnded(now) || now.Finished != job.Finished || now.Redone != job.Redone {
		return nil
	}
	abortCtx, cancel := context.WithTimeout(ctx, abortTimeout)
	defer cancel()
	if err := svc.AbortUploads(abortCtx, job); err != nil {
		svc.Replica.Logger.Warn("cannot abort the job's incomplete multipart uploads", "job", job.ID, "error", err)
	}
	err := svc.Replica.Propose(ctx, fsm.RemoveJob{Job: job.ID, Nonce: job.Nonce, Automatic: true})
	switch {
	case errors.Is(err, fsm.ErrNoJob), errors.Is(err, fsm.ErrJobState):
		// The job was removed or restarted concurrently.
		return nil
	case err != nil:
		return err
	}
	svc.Replica.Logger.Info("removed an expired job", "job", job.ID, "ended", endTime(job))
	return nil
}

// expiredJobs returns the finished jobs that are too old, or that exceed the maximum number.
func expiredJobs(jobs []*fsm.Job, now time.Time) []*fsm.Job {
	ended := slices.DeleteFunc(slices.Clone(jobs), func(j *fsm.Job) bool { return !hasEnded(j) })
	slices.SortStableFunc(ended, func(a, b *fsm.Job) int { return cmp.Compare(b.Finished, a.Finished) })
	for i, job := range ended {
		if i >= maxEndedJobs || i >= minEndedJobs && now.Sub(endTime(job)) > maxEndedAge {
			return ended[i:]
		}
	}
	return nil
}

func endTime(job *fsm.Job) time.Time { return time.Unix(0, job.Finished) }

func hasEnded(job *fsm.Job) bool { return !job.Scheduled() && job.State.Ended(job.RetryAt != 0) }

// expiredNodes returns the drained nodes whose drain flag should be removed. It selects the nodes
// that are no longer members, except for the last maxDrainedNodes of them.
func expiredNodes(drained []string, known map[string]string) []string {
	unknown := slices.DeleteFunc(slices.Clone(drained), func(id string) bool { return known[id] != "" })
	return unknown[:max(0, len(unknown)-maxDrainedNodes)]
}

package follow

import (
	"context"
	"slices"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

// This file keeps a job from relying on a source that sends no events for some changes. See
// "Incomplete feeds" in docs/dev/watch.md.

// stillIncomplete is the advice once an error of the subscription has replaced the original one.
const stillIncomplete = "the source has had changes without events, for example because it receives replicas"

// statusAfter returns the status that a feed has after a report. An incomplete feed stays so,
// because a new subscription need not find the same evidence again.
func statusAfter(feed fsm.Feed, s protocol.FeedStatus) protocol.FeedStatus {
	switch {
	case !feed.Incomplete(), s.State == fsm.FeedPolling:
		return s
	case s.State != fsm.FeedLive:
		s.Kind = feed.Kind
		return s
	case feed.State == fsm.FeedPolling:
		s.Detail = feed.Detail
	default:
		s.Detail = stillIncomplete
	}
	s.State = fsm.FeedPolling
	return s
}

// setFeed stores the status of a job's current subscription.
func (e *jobEnv) setFeed(ctx context.Context, job *fsm.Job, s protocol.FeedStatus) error {
	defer e.reported.losses.Add(1)
	feed := job.Watch.Feed
	s = statusAfter(feed, s)
	err := e.Propose(ctx, fsm.SetFeed{Job: e.id, Nonce: e.nonce, Feed: feed.Epoch, State: s.State, Kind: s.Kind, Detail: s.Detail})
	if stored := (fsm.Feed{State: s.State, Kind: s.Kind}); err == nil && stored.Incomplete() && !feed.Incomplete() {
		e.Logger.Warn("the source's events are incomplete, so full passes are repeated", "job", e.id, "reason", s.Detail)
	}
	return err
}

// CheckOf returns the check that a job's feed must make because a cutover is about to rely on it.
func CheckOf(job *fsm.Job) (check protocol.FeedCheck, due bool) {
	check = protocol.FeedCheck{FeedID: protocol.FeedOf(job), Cutover: job.Cutover().Stopped}
	return check, job.Cutover().Stage != "" && reliesOnEvents(job)
}

// checkedDoubt returns why a cutover must not rely on a job's feed, if the check of CheckOf has found a
// reason. Otherwise it returns "".
func checkedDoubt(job *fsm.Job, nodes []Node) string {
	check, due := CheckOf(job)
	if !due {
		return ""
	}
	for _, n := range nodes {
		for _, f := range n.Feeds {
			if f.FeedID == check.FeedID && f.Checked == check.Cutover {
				return f.Doubt
			}
		}
	}
	return ""
}

// awaitsCheck reports whether a job's feed has yet to finish the check of CheckOf.
func awaitsCheck(job *fsm.Job, nodes []Node) bool {
	check, due := CheckOf(job)
	return due && slices.ContainsFunc(nodes, func(n Node) bool {
		return slices.ContainsFunc(n.Feeds, func(f protocol.RunningFeed) bool {
			return f.FeedID == check.FeedID && f.Checks && f.Checked != check.Cutover
		})
	})
}

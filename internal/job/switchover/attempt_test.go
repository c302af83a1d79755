package switchover

import (
	"context"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

func TestWhyHoldIsFutile(t *testing.T) {
	const busy = "the job was paused, or began another pass"
	call := func(s *scene) string { return problemOf(whyHoldIsFutile(s.job, "a")) }
	checkRule(t, nil, call, []ruleCase[string]{
		{"draining", nil, ""},
		{"aborted", func(s *scene) { s.job.Watch.Cutover = nil }, errTakenOver.Error()},
		{"another attempt", func(s *scene) { s.job.Watch.Cutover.GateAttempt = "b" }, errTakenOver.Error()},
		{"a gap", func(s *scene) { s.job.Watch.Gap = &client.Gap{} }, "events may have been lost"},
		{"paused", func(s *scene) { s.job.State = fsm.Paused }, busy},
		{"the hold was rejected", func(s *scene) { s.job.Watch.Cutover.Stage = client.CutoverPreparing }, busy},
		{"an obstacle", func(s *scene) { s.job.Watch.Held = 1 }, "it is not safe to switch"},
	})
}

func TestWhyNotDrained(t *testing.T) {
	call := func(s *scene) string { return problemOf(whyNotDrained(s.job)) }
	checkRule(t, nil, call, []ruleCase[string]{
		{"failing changes", func(s *scene) { s.job.Watch.Problem = "denied" }, "changes cannot be applied"},
		{"another writer", func(s *scene) { s.job.AwaitedWriter = "o" }, "job o is writing to the destination"},
		{"a late change", func(s *scene) {
			s.job.Watch.LastChangeAt = new(time.Unix(3, 0))
		}, "the source kept changing, so a client may be bypassing the gate"},
		{"an early change", func(s *scene) {
			s.job.Watch.LastChangeAt, s.job.Watch.Backlog = new(time.Unix(1, 0)), 1
		}, "1 change had yet to be applied"},
		{"a slow key", func(s *scene) {
			s.job.Watch.Backlog, s.job.Watch.SlowestKey = 2, "app/lease"
		}, "2 changes had yet to be applied; the oldest is that of app/lease"},
		{"a doubt", func(s *scene) {
			s.job.Verdict = &client.Verdict{Reasons: []client.Doubt{{Text: "the pass has failed"}}}
		}, "the two sides were not proven to be equal"},
		{"nothing is known", nil, "the source had not confirmed that it had sent all events"},
	})
}

func TestWhyHoldAndDecideFails(t *testing.T) {
	const late = "the deadline of 8s passed"
	given := func(s *scene) { s.job.Watch.Cutover.DrainedAt = new(time.Time) }
	call := func(s *scene) string {
		var err error
		s.run(t, func(ctx context.Context, sw *Switch) { _, err = sw.holdAndDecide(ctx, "a", time.Now()) })
		return problemOf(err)
	}
	checkRule(t, given, call, []ruleCase[string]{
		{"drained", nil, ""},
		{"not drained", func(s *scene) { s.job.Watch.Cutover.DrainedAt = nil }, late},
		{"the decision is rejected", func(s *scene) { s.errs["decide"] = ErrRejected }, late},
		{"the decision is unknown", func(s *scene) { s.errs["decide"] = errInjected }, "store the decision"},
		{"the hold is unknown", func(s *scene) { s.errs["held"] = errInjected }, "record the hold"},
		{"the hold is rejected", func(s *scene) {
			s.errs["held"], s.job.Watch.Gap = ErrRejected, &client.Gap{}
		}, "events may have been lost"},
	})
}

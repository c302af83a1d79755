package switchover

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

func TestObstacle(t *testing.T) {
	const unsafe = "it is not safe to switch: "
	doubt := func(s *scene, code fsm.Doubt) {
		s.job.Verdict = &client.Verdict{Reasons: []client.Doubt{{Code: code, Text: string(code)}}}
	}
	given := func(s *scene) { doubt(s, fsm.DoubtConflicts) }
	call := func(s *scene) string { return fmt.Sprint(obstacle(s.job)) }
	checkRule(t, given, call, []ruleCase[string]{
		{"conflicts", nil, unsafe + "conflicts"},
		{"kept by an option", func(s *scene) { doubt(s, fsm.DoubtKeptByOption) }, unsafe + "kept_by_option"},
		{"kept by patterns", func(s *scene) { doubt(s, fsm.DoubtKeptByPatterns) }, unsafe + "kept_by_patterns"},
		{"a move", func(s *scene) { doubt(s, fsm.DoubtMoving) }, unsafe + "moving"},
		{"an age limit", func(s *scene) { doubt(s, fsm.DoubtTooNew) }, unsafe + "too_new"},
		{"a trial", func(s *scene) { doubt(s, fsm.DoubtUndeleted) }, unsafe + "undeleted"},
		{"a policy", func(s *scene) { doubt(s, fsm.DoubtUndecided) }, unsafe + "undecided"},
		{"users", func(s *scene) { doubt(s, fsm.DoubtUsers) }, unsafe + "users"},
		{"queued changes", func(s *scene) { doubt(s, fsm.DoubtPending) }, "<nil>"},
		{"during a pass", func(s *scene) { s.job.State = fsm.Running }, "<nil>"},
		{"before a pass", func(s *scene) { s.job.Watch.Gap = &client.Gap{} }, "<nil>"},
		{"held deletions", func(s *scene) { s.job.Watch.Held, s.job.Watch.Problem = 1, "held" }, unsafe + "held"},
		{"not ready", func(s *scene) {
			s.job.Final = &client.Final{Obstacles: []client.Obstacle{{Text: "denied"}}}
		}, unsafe + "denied"},
	})
}

func TestAwaitPrepared(t *testing.T) {
	const failing, interrupted = "the comparison keeps failing", "context deadline exceeded"
	repeat := func(s *scene) {
		s.status = func() *client.Job {
			s.job.Pass++
			return s.job
		}
	}
	call := func(s *scene) string {
		var err error
		s.run(t, func(ctx context.Context, sw *Switch) { err = sw.prepare(ctx, "a") })
		return problemOf(err)
	}
	checkRule(t, nil, call, []ruleCase[string]{
		{"prepared", func(s *scene) { s.job.Watch.Cutover.Prepared = true }, ""},
		{"never prepared", nil, interrupted},
		{"a timeout", func(s *scene) { s.timeout = time.Second }, "timed out after 1s"},
		{"another attempt", func(s *scene) { s.job.Watch.Cutover.GateAttempt = "b" }, errTakenOver.Error()},
		{"an obstacle", func(s *scene) {
			s.job.Watch.Cutover.Prepared, s.job.Watch.Held = true, 1
		}, "it is not safe to switch"},
		{"a failed pass may be repeated", func(s *scene) {
			s.job.State, s.timeout = fsm.Failed, time.Second
		}, "timed out after 1s"},
		{"it is not repeated", func(s *scene) { s.job.State = fsm.Failed }, failing},
		{"each pass fails", func(s *scene) { repeat(s); s.job.State = fsm.Failed }, failing},
		{"many passes succeed", func(s *scene) { repeat(s) }, interrupted},
	})
}

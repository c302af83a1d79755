package switchover

import (
	"fmt"
	"testing"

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

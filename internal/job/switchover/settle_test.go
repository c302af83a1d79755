package switchover

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"
)

func TestRecover(t *testing.T) {
	type result struct {
		switched, failed bool
		calls            string
	}
	decided := func(s *scene) { s.job.Watch.Cutover.ReadyAt, s.errs["abort"] = new(time.Time), ErrRejected }
	call := func(s *scene) result {
		var r result
		s.run(t, func(ctx context.Context, sw *Switch) {
			switched, err := sw.Recover(ctx)
			r = result{switched, err != nil, strings.Join(s.calls, " ")}
		})
		return r
	}
	checkRule(t, nil, call, []ruleCase[result]{
		{"no cutover", func(s *scene) { s.job.Watch.Cutover = nil }, result{}},
		{"a cutover without a gate", func(s *scene) { s.job.Watch.Cutover.GateAttempt = "" }, result{failed: true}},
		{"no decision", nil, result{calls: "release abort"}},
		{"the abort may have failed", func(s *scene) {
			s.errs["abort"] = errInjected
		}, result{failed: true, calls: "release abort"}},
		{"decided", func(s *scene) {
			decided(s)
		}, result{switched: true, calls: "abort decide switch release switched"}},
		{"the hold has lapsed", func(s *scene) {
			decided(s)
			s.errs["switch"] = ErrLapsed
		}, result{calls: "abort decide switch release lapsed"}},
		{"the gate may have switched", func(s *scene) {
			decided(s)
			s.errs["switch"] = errInjected
		}, result{failed: true, calls: "abort decide switch"}},
		{"switched earlier", func(s *scene) {
			s.job.Watch.Cutover.SwitchedAt = new(time.Time)
		}, result{switched: true, calls: "release switch"}},
		{"gone back since", func(s *scene) {
			s.job.Watch.Cutover.SwitchedAt, s.errs["switch"] = new(time.Time), ErrLapsed
		}, result{failed: true, calls: "release switch"}},
	})
}

func TestInsistStopsWhenTheResultIsKnown(t *testing.T) {
	for _, c := range []struct {
		name        string
		response    error
		interrupted bool
		want        int
	}{
		{"done", nil, false, 1},
		{"lapsed", ErrLapsed, false, 1},
		{"unknown until the timeout", errInjected, false, 3},
		{"interrupted", errInjected, true, 1},
	} {
		newScene().run(t, func(ctx context.Context, sw *Switch) {
			ctx, cancel := context.WithCancel(ctx)
			defer cancel()
			if c.interrupted {
				cancel()
			}
			calls := 0
			sw.Gate = gateFunc(func(context.Context, Action) error {
				calls++
				return c.response
			})
			if err := sw.insist(ctx, Point, repeatPause); !errors.Is(err, c.response) || calls != c.want {
				t.Errorf("%s: insist() = %v after %d calls, want %v after %d", c.name, err, calls, c.response, c.want)
			}
		})
	}
}

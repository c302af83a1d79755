package switchover

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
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

// After Ctrl-C, the command still carries out a stored decision, and ends the hold.
func TestInterruptedCommandSettlesTheGate(t *testing.T) {
	type result struct {
		actions                  string // those that took effect after the interruption
		failed                   bool
		held, switched, recorded bool
		cutover                  bool
	}
	for _, c := range []struct {
		name   string
		before Action // the action that the interruption precedes
		lapses bool   // the hold lapses at the same time
		want   result
	}{
		{"before the decision", Hold, false, result{actions: "[release]", failed: true}},
		{"after the decision", Point, false,
			result{actions: "[switch release]", switched: true, recorded: true, cutover: true}},
		{"after the switch", Release, false,
			result{actions: "[release]", switched: true, recorded: true, cutover: true}},
		{"the hold has lapsed", Point, true, result{actions: "[switch release]", failed: true}},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, 1)
				ctx, interrupt := context.WithCancel(t.Context())
				defer interrupt()
				err := w.command(ctx, gateFunc(func(ctx context.Context, a Action) error {
					if a == c.before {
						interrupt()
						w.actions = nil
						if c.lapses {
							w.held = ""
						}
					}
					_, err := w.Do(ctx, a)
					return err
				}))
				cutover := w.job().Cutover()
				got := result{
					actions: fmt.Sprint(w.actions), failed: err != nil, held: w.held != "",
					switched: w.switched, recorded: cutover.Switched != 0, cutover: cutover.Gated(),
				}
				if got != c.want {
					w.fatalf("the command = %v with %+v, want %+v", err, got, c.want)
				}
			})
		})
	}
}

func TestInterruptedRecoverSettlesADecision(t *testing.T) {
	s := newScene()
	s.job.Watch.Cutover.ReadyAt, s.errs["abort"] = new(time.Time), ErrRejected
	s.run(t, func(ctx context.Context, sw *Switch) {
		ctx, interrupt := context.WithCancel(ctx)
		defer interrupt()
		s.status = func() *client.Job {
			interrupt()
			return s.job
		}
		const want = "abort decide switch release switched"
		switched, err := sw.Recover(ctx)
		if calls := strings.Join(s.calls, " "); !switched || err != nil || calls != want {
			t.Errorf("Recover() = %t, %v after %q, want true, nil after %q", switched, err, calls, want)
		}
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

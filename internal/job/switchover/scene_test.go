package switchover

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

// scene is the status of a job that is in sync, while the gate holds the writes for the attempt a.
type scene struct {
	scripted
	job     *client.Job
	partial bool
	timeout time.Duration
}

func newScene() *scene {
	cutover := &client.Cutover{GateAttempt: "a", StoppedAt: new(time.Unix(0, 0))}
	job := &client.Job{State: fsm.Waiting, Watch: &client.Watch{Cutover: cutover}}
	return &scene{job: job, scripted: scripted{errs: map[string]error{}}}
}

// problemOf returns the text of an error up to its first colon, or "" for nil.
func problemOf(err error) string {
	if err == nil {
		return ""
	}
	problem, _, _ := strings.Cut(err.Error(), ":")
	return problem
}

// ruleCase changes the facts of a scene, and states what a rule must then return.
type ruleCase[R comparable] struct {
	name   string
	change func(*scene) // may be nil
	want   R
}

// checkRule runs each case on a new scene: first given, which may be nil, then the case's change, then call.
func checkRule[R comparable](t *testing.T, given func(*scene), call func(*scene) R, cases []ruleCase[R]) {
	t.Helper()
	for _, c := range cases {
		s := newScene()
		if given != nil {
			given(s)
		}
		if c.change != nil {
			c.change(s)
		}
		if got := call(s); got != c.want {
			t.Errorf("%s: %s = %+v, want %+v", c.name, strings.TrimPrefix(t.Name(), "Test"), got, c.want)
		}
	}
}

// scripted is a Host and a Gate with fixed responses, for the outcomes that a world produces only by chance.
type scripted struct {
	status   func() *client.Job
	findings client.GateFindings
	errs     map[string]error // by action or step
	calls    []string
}

// call has no effect if ctx has ended, like a real host or gate.
func (s *scripted) call(ctx context.Context, name string) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	s.calls = slices.Compact(append(s.calls, name))
	return s.errs[name]
}

func (s *scripted) Job(context.Context) (*client.Job, error) { return s.status(), nil }

func (s *scripted) Step(ctx context.Context, step client.GateStep) error {
	return s.call(ctx, step.Step)
}

func (s *scripted) Do(ctx context.Context, a Action) (string, error) {
	return "", s.call(ctx, string(a))
}

func (s *scripted) Inspect(context.Context, client.GateQuery) (*client.GateFindings, error) {
	return &s.findings, nil
}

// run calls f in fake time, with a Switch that uses the scene's script.
func (s *scene) run(t *testing.T, f func(context.Context, *Switch)) {
	if s.status == nil {
		s.status = func() *client.Job { return s.job }
	}
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		f(ctx, &Switch{Host: s, Gate: s, UI: &world{}, Deadline: DefaultDeadline, Partial: s.partial, Timeout: s.timeout})
	})
}

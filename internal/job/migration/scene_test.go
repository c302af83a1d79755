package migration

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

// scene holds the facts that the rows of a table change.
type scene struct{ job *fsm.Job }

func newScene() *scene { return &scene{afterLastPass()} }

func (s *scene) spec(text string) { s.job.Spec = []byte(text) }

// watch turns the attempt into a strict cutover that has compared both sides.
func (s *scene) watch() {
	s.job.State, s.job.Limits.Watch.Source, s.job.Attempt.Watched = fsm.Waiting, fsm.WatchAuto, true
	s.job.Watch = &fsm.Watch{Cutover: fsm.Cutover{Stage: fsm.CutoverComparing, Strict: true, Stopped: began}}
}

// carryUsers makes the job a migration of a server and its users, without a check.
func (s *scene) carryUsers() {
	s.spec(`{"migration":{"users":true}}`)
	s.job.Buckets = &fsm.Buckets{}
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

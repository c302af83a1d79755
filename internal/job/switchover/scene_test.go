package switchover

import (
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

// scene is the status of a job that is in sync, while the gate holds the writes for the attempt a.
type scene struct{ job *client.Job }

func newScene() *scene {
	cutover := &client.Cutover{GateAttempt: "a", StoppedAt: new(time.Unix(0, 0))}
	return &scene{&client.Job{State: fsm.Waiting, Watch: &client.Watch{Cutover: cutover}}}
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

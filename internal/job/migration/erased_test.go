package migration

import (
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

func TestHasErasedCurrent(t *testing.T) {
	failing := func(class string) *fsm.Job {
		j := &fsm.Job{State: fsm.Waiting, Watch: &fsm.Watch{Queue: fsm.QueueSummary{Failures: []fsm.FailingKey{{Class: class}}}}}
		j.Limits.Watch.Source = "auto"
		return j
	}
	for name, c := range map[string]struct {
		job  *fsm.Job
		want bool
	}{
		"in the pass":            {&fsm.Job{Classes: map[string]int64{fsm.ErasedClass: 1}}, true},
		"another class":          {&fsm.Job{Classes: map[string]int64{"auth": 1}}, false},
		"as a change":            {failing(fsm.ErasedClass), true},
		"another failing change": {failing("auth"), false},
	} {
		if got := hasErasedCurrent(c.job); got != c.want {
			t.Errorf("%s: hasErasedCurrent = %t, want %t", name, got, c.want)
		}
	}
}

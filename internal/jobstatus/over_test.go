package jobstatus

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

func due(j *client.Job) { j.NextPassAt = new(time.Now()) }

func TestIsOver(t *testing.T) {
	for _, c := range []struct {
		name string
		job  *client.Job
		want bool
	}{
		{"succeeded", jobWith(), true},
		{"running", jobWith(running), false},
		{"paused", jobWith(paused), true},
		{"failed", jobWith(failed), true},
		{"retry ahead", jobWith(failed, retries), false},
		{"next pass later", jobWith(state(fsm.Waiting), scheduled), true},
		{"next pass now", jobWith(state(fsm.Waiting), due), false},
		{"watching", jobWith(inSync), false},
		{"paused watch", jobWith(inSync, paused), true},
	} {
		if got := IsOver(c.job); got != c.want {
			t.Errorf("%s: IsOver() = %v, want %v", c.name, got, c.want)
		}
	}
}

func TestBeginsNow(t *testing.T) {
	for _, c := range []struct {
		name string
		job  *client.Job
		want bool
	}{
		{"after a failure", jobWith(failed, due), true},
		{"paused", jobWith(paused, due), false},
		{"watching", jobWith(inSync, due), false},
	} {
		if got := BeginsNow(c.job); got != c.want {
			t.Errorf("%s: BeginsNow() = %v, want %v", c.name, got, c.want)
		}
	}
}

package localrun

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

func TestMeterCountsAllOfAPassThatTheRunStarted(t *testing.T) {
	m := passMeter{began: &fsm.Job{Pass: 1, Counts: fsm.Counts{Copied: 3}}}
	for name, c := range map[string]struct {
		job  *fsm.Job
		want int64
	}{
		"started by this run": {&fsm.Job{Pass: 1, Started: 11}, 0},
		"resumed":             {&fsm.Job{Pass: 1, Started: 9}, 3},
		"retried":             {&fsm.Job{Pass: 1, Started: 11, Retried: 12}, 3},
		"replaced":            {&fsm.Job{Pass: 2, Started: 11, Retried: 12}, 0},
	} {
		if got := m.countsBefore(c.job, time.Unix(0, 10)).Copied; got != c.want {
			t.Errorf("%s: countsBefore() has %d copies, want %d", name, got, c.want)
		}
	}
}

package ctl

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

// TestFailedPassIsNoLastButOne: a pass that an outage cut short is short. Nobody must stop writing to the source for that.
func TestFailedPassIsNoLastButOne(t *testing.T) {
	t.Parallel()
	seconds := int64(2)
	for state, want := range map[fsm.JobState]string{
		fsm.Succeeded: "For the final pass, stop writing to the source, then run: brigade ctl run j",
		fsm.Failed:    "The last pass failed; fix that first with: brigade ctl retry j",
	} {
		text := jobText(&client.Job{ID: "j", State: state, Settled: true, NextPassSeconds: &seconds}, false)
		if !strings.Contains(text, want) {
			t.Errorf("%s: %q is missing in\n%s", state, want, text)
		}
	}
}

func TestSettledJobAwaitsItsLastRun(t *testing.T) {
	t.Parallel()
	for state, want := range map[fsm.JobState]bool{fsm.Succeeded: false, fsm.Failed: false, fsm.Canceled: true} {
		if got := isFinal(&client.Job{State: state, Settled: true}); got != want {
			t.Errorf("%s: removed by --ended: %v", state, got)
		}
	}
}

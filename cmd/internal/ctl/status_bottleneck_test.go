package ctl

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

func TestStatusShowsBottleneckOnlyWhileRunning(t *testing.T) {
	for state, want := range map[fsm.JobState]bool{fsm.Running: true, fsm.Succeeded: false, fsm.Failed: false} {
		text := jobText(&client.Job{ID: "j", State: state, Bottleneck: &client.Bottleneck{Cause: "cpu"}}, false)
		if got := strings.Contains(text, "bottleneck"); got != want {
			t.Errorf("jobText(%s job) shows a bottleneck: %v, want %v", state, got, want)
		}
	}
}

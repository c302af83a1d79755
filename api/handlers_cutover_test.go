package api

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

func TestCutoverStepsThroughFollower(t *testing.T) {
	follower, leader, _ := pair(t)
	leader.addWatching(testNonce)
	leader.bring(fsm.Running)
	for _, test := range []struct {
		job, step string
		strict    bool
		want      string
	}{
		{"j", "stopped", false, "does not follow changes"},
		{"w", "switched", false, "is not under way"},
		{"w", "stopped", false, "stage draining."},
		{"w", "stopped", false, "stage draining."},
		{"w", "stopped", true, "is not strict"},
		{"w", "drained", false, "unknown step"},
		{"w", "switched", false, "not safe to switch"},
		{"w", "abort", false, "stage ."},
		{"w", "switched", false, "may have been aborted"},
	} {
		j, err := follower.client.Cutover(t.Context(), test.job, client.CutoverStep{Step: test.step, Strict: test.strict})
		got := "stage " + j.Watch.Stage() + "."
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, test.want) {
			t.Errorf("Cutover(%s, %s, strict %v) = %q, want %q", test.job, test.step, test.strict, got, test.want)
		}
	}
}

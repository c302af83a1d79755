package jobstatus_test

import (
	"testing"

	"github.com/bucketbrigade/brigade/api"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

func TestExitCodes(t *testing.T) {
	for _, tc := range []struct {
		name string
		job  fsm.Job
		want int
	}{
		{"done", fsm.Job{Type: "copy", State: fsm.Succeeded}, exitcode.OK},
		{"failed objects", fsm.Job{Type: "copy", State: fsm.Failed, Counts: fsm.Counts{Failed: 1}}, exitcode.Failed},
		{"lost ranges", fsm.Job{Type: "copy", State: fsm.Failed, TasksLost: 1}, exitcode.Failed},
		{"never 0 after a failure", fsm.Job{Type: "copy", State: fsm.Succeeded, Counts: fsm.Counts{Failed: 1}}, exitcode.Failed},
		{"never 0 without what changed", fsm.Job{Type: "copy", State: fsm.Succeeded, Counts: fsm.Counts{Changed: 1}}, exitcode.Failed},
		{"edited since", fsm.Job{Type: "copy", State: fsm.Succeeded, Generation: 7}, exitcode.Fatal},
		{"still running", fsm.Job{Type: "copy", State: fsm.Running, Proof: &fsm.Proof{}}, exitcode.Fatal},
		{"conflicts", fsm.Job{Type: "copy", State: fsm.Waiting, Counts: fsm.Counts{Conflicts: 1}}, exitcode.Differs},
		{"kept by update", fsm.Job{Type: "copy", State: fsm.Succeeded, Counts: fsm.Counts{Kept: 1}}, exitcode.OK},
		{"paused", fsm.Job{Type: "copy", State: fsm.Paused, Counts: fsm.Counts{Failed: 1}}, exitcode.Fatal},
		{"canceled", fsm.Job{Type: "copy", State: fsm.Canceled}, exitcode.Fatal},
		{"extra keys in a copy", fsm.Job{Type: "copy", State: fsm.Succeeded, Counts: fsm.Counts{Extra: 1}}, exitcode.OK},
		{"verified", fsm.Job{Type: "verify", State: fsm.Succeeded}, exitcode.OK},
		{"missing", fsm.Job{Type: "verify", State: fsm.Failed, Classes: map[string]int64{"missing": 1}, Counts: fsm.Counts{Failed: 1}}, exitcode.Differs},
		{"differs and errors", fsm.Job{Type: "verify", State: fsm.Failed, Classes: map[string]int64{"differs": 1, "auth": 1}, Counts: fsm.Counts{Failed: 2}}, exitcode.Differs},
		{"extra", fsm.Job{Type: "verify", State: fsm.Succeeded, Counts: fsm.Counts{Extra: 1}}, exitcode.Differs},
		{"only errors", fsm.Job{Type: "verify", State: fsm.Failed, Classes: map[string]int64{"auth": 1}, Counts: fsm.Counts{Failed: 1}}, exitcode.Failed},
	} {
		d := api.NewJob(&tc.job)
		if got := jobstatus.ExitCode(&d); got != tc.want {
			t.Errorf("%s: ExitCode() = %d with the verdict %+v, want %d", tc.name, got, d.Verdict, tc.want)
		}
		for _, reason := range d.Verdict.Reasons {
			if reason.Text == "" || reason.Remedy == "" {
				t.Errorf("%s: the reason %+v lacks a text or a remedy", tc.name, reason)
			}
		}
	}
}

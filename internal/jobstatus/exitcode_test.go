package jobstatus

import (
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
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
		d := NewJob(&tc.job)
		if got := ExitCode(&d); got != tc.want {
			t.Errorf("%s: ExitCode() = %d with the verdict %+v, want %d", tc.name, got, d.Verdict, tc.want)
		}
		for _, reason := range d.Verdict.Reasons {
			if reason.Text == "" || reason.Remedy == "" {
				t.Errorf("%s: the reason %+v lacks a text or a remedy", tc.name, reason)
			}
		}
	}
}

func TestExitCodeOfEachDoubt(t *testing.T) {
	type codes struct{ once, watching int }
	for want, all := range map[codes][]fsm.Doubt{
		{exitcode.OK, exitcode.OK}:          {fsm.DoubtNotCompared},
		{exitcode.OK, exitcode.Differs}:     {fsm.DoubtKeptByOption, fsm.DoubtKeptByPatterns},
		{exitcode.OK, exitcode.Interrupted}: {fsm.DoubtUnchecked},
		{exitcode.Failed, exitcode.Failed}:  {fsm.DoubtFailed, fsm.DoubtCheckFailed, fsm.DoubtUnmoved, fsm.DoubtStuck},
		{exitcode.Differs, exitcode.Differs}: {
			fsm.DoubtDifferences, fsm.DoubtConflicts, fsm.DoubtTooNew, fsm.DoubtUndeleted, fsm.DoubtUndecided,
			fsm.DoubtUsers, fsm.DoubtMoving, fsm.DoubtContested, fsm.DoubtNoObjects,
		},
		{exitcode.Fatal, exitcode.Interrupted}: {fsm.DoubtGap, fsm.DoubtPending, fsm.DoubtUnfinished},
		{exitcode.Fatal, exitcode.Fatal}:       {"of a later release"},
	} {
		for _, d := range all {
			if got := (codes{ExitCode(jobWith(doubts(d))), ExitCode(jobWith(applying, doubts(d)))}); got != want {
				t.Errorf("ExitCode(%s) = %+v, want %+v", d, got, want)
			}
		}
	}
}

func TestExitCodePrecedence(t *testing.T) {
	buckets := func(differing int64) trait {
		return func(j *client.Job) { j.Buckets = &client.BucketSummary{Differing: differing} }
	}
	setting := func(s client.BucketSetting) trait {
		return func(j *client.Job) { j.Bucket = &client.Bucket{Settings: []client.BucketSetting{s}} }
	}
	failedGap := func(j *client.Job) { j.Watch.Gap = &client.Gap{Failures: 1} }
	for _, c := range []struct {
		name string
		job  *client.Job
		want int
	}{
		{"the first lasting reason", jobWith(doubts(fsm.DoubtFailed, fsm.DoubtConflicts)), exitcode.Failed},
		{"a lasting reason after a wait", jobWith(applying, doubts(fsm.DoubtPending, fsm.DoubtConflicts)), exitcode.Differs},
		{"a harmless reason after a wait", jobWith(applying, doubts(fsm.DoubtPending, fsm.DoubtNotCompared)), exitcode.Interrupted},
		{"a paused watch", jobWith(applying, paused, doubts(fsm.DoubtPaused)), exitcode.Fatal},
		{"an open gap", jobWith(applying, gap, doubts(fsm.DoubtGap)), exitcode.Interrupted},
		{"a gap whose pass failed", jobWith(applying, failedGap, doubts(fsm.DoubtGap)), exitcode.Failed},
		{"equal buckets", jobWith(buckets(0)), exitcode.OK},
		{"different buckets", jobWith(buckets(1)), exitcode.Differs},
		{"different buckets and a pause", jobWith(buckets(1), doubts(fsm.DoubtPaused)), exitcode.Fatal},
		{"an equal setting", jobWith(setting(client.BucketSetting{Outcome: fsm.OutcomeSame})), exitcode.OK},
		{"a different setting", jobWith(setting(client.BucketSetting{Outcome: fsm.OutcomeDiffers})), exitcode.Differs},
	} {
		if got := ExitCode(c.job); got != c.want {
			t.Errorf("%s: ExitCode() = %v, want %v", c.name, got, c.want)
		}
	}
}

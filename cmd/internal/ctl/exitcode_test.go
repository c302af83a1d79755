package ctl

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/job/report"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/transfer"
)

// TestExitCodeOfOldNodes covers nodes that give no verdict.
func TestExitCodeOfOldNodes(t *testing.T) {
	ended := func(state fsm.JobState, o client.Objects) client.Job { return client.Job{State: state, Objects: o} }
	oneFailed := ended(fsm.Failed, client.Objects{Failed: 1})
	for _, c := range []struct {
		name        string
		job         client.Job
		kind, class string // the job's type, and the class of its failure; no type means that no request may be sent
		want        int
	}{
		{"a verdict comes first", client.Job{Verdict: &client.Verdict{Reasons: []client.Doubt{{Code: fsm.DoubtUsers}}}}, "", "", exitcode.Differs},
		{"succeeded", client.Job{State: fsm.Succeeded}, "", "", exitcode.OK},
		{"paused", client.Job{State: fsm.Paused}, "", "", exitcode.Fatal},
		{"canceled", client.Job{State: fsm.Canceled}, "", "", exitcode.Fatal},
		{"settings", client.Job{Buckets: &client.BucketSummary{Differing: 1}}, "", "", exitcode.Differs},
		{"conflicts", ended(fsm.Succeeded, client.Objects{Conflicts: 1}), "", "", exitcode.Differs},
		{"nothing found", ended(fsm.Failed, client.Objects{Found: 1, Vanished: 1}), "", "", exitcode.Failed},
		{"failed with conflicts", ended(fsm.Failed, client.Objects{Conflicts: 1}), fsm.TypeCopy, "", exitcode.Failed},
		{"a changed object", ended(fsm.Succeeded, client.Objects{Changed: 1}), fsm.TypeCopy, "", exitcode.Failed},
		{"a lost range", client.Job{State: fsm.Waiting, Tasks: client.Tasks{Failed: 1}}, fsm.TypeCopy, "", exitcode.Failed},
		{"extras of a copy", ended(fsm.Succeeded, client.Objects{Extra: 1}), fsm.TypeCopy, "", exitcode.OK},
		{"extras of a check", ended(fsm.Succeeded, client.Objects{Extra: 1}), fsm.TypeVerify, "", exitcode.Differs},
		{"missing", oneFailed, fsm.TypeVerify, audit.ClassMissing, exitcode.Differs},
		{"different", oneFailed, fsm.TypeVerify, audit.ClassDiffers, exitcode.Differs},
		{"unreadable", oneFailed, fsm.TypeVerify, authClass, exitcode.Failed},
	} {
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if c.kind == "" {
				t.Errorf("%s: exitCodeOf() requested %s, want no request", c.name, r.URL)
			}
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprintf(w, `{"type": %q, "errors": [{"class": %q}]}`, c.kind, c.class)
		}))
		t.Cleanup(node.Close)
		api, err := client.NewClient(node.URL, client.Token{})
		if err != nil {
			t.Fatal(err)
		}
		c.job.ID = "j"
		if got, err := exitCodeOf(t.Context(), api, &c.job); got != c.want || err != nil {
			t.Errorf("%s: exitCodeOf() = %d, %v, want %d", c.name, got, err, c.want)
		}
	}
}

func TestReportExitCode(t *testing.T) {
	found := func(f transfer.Finding) *report.Rechecked {
		return &report.Rechecked{Findings: map[transfer.Finding]report.Group{f: {Objects: 1}}}
	}
	for _, c := range []struct {
		name    string
		verdict report.Verdict
		want    int
	}{
		{"intact", report.Verdict{OK: true}, exitcode.OK},
		{"altered", report.Verdict{}, exitcode.Differs},
		{"incomplete", report.Verdict{OK: true, Lacks: []string{"records"}}, exitcode.Failed},
		{"equal objects", report.Verdict{OK: true, Destination: found(transfer.FoundEqual)}, exitcode.OK},
		{"a missing object", report.Verdict{OK: true, Destination: found(transfer.FoundMissing)}, exitcode.Differs},
		{"an unreadable object", report.Verdict{OK: true, Destination: found(transfer.FoundUnreadable)}, exitcode.Failed},
	} {
		if got := reportExitCode(&c.verdict); got != c.want {
			t.Errorf("%s: reportExitCode() = %v, want %v", c.name, got, c.want)
		}
	}
}

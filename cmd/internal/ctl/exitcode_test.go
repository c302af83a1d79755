package ctl

import (
	"testing"

	"github.com/bucketbrigade/brigade/internal/job/report"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/transfer"
)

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

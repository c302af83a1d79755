package report

import (
	"os"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/transfer/record"
)

func TestConflictsAreSigned(t *testing.T) {
	texts, summary := recordsOf(t, "a", "b"), audit.NewSummary(fsm.FilterSpec{})
	for _, key := range []string{"z", "<kept", "m"} {
		text, err := record.Append(nil, &record.Record{Key: key, Outcome: record.Filtered, Reason: record.ReasonConflict})
		if err == nil {
			err = summary.AddLine(text)
		}
		if err != nil {
			t.Fatal(err)
		}
		texts = append(texts, text)
	}
	if n := summary.Conflicts.Count; n != 3 {
		t.Errorf("the summary has %d conflicts, want 3", n)
	}
	job := &fsm.Job{Watch: &fsm.Watch{Cutover: fsm.Cutover{Stage: fsm.CutoverReady, Stopped: 1e9, Ready: 5e9}}}
	want := Conflicts{3, []string{"<kept", "m", "z"}}
	var file string
	for _, format := range []string{"csv", "html"} {
		file = handOver(t, format, signer(t), texts, func(s *Statement) { s.Cutover = About(job, fsm.Spec{}).Cutover })
		if v := verified(t, file); !v.OK || !v.Statement.Conflicts.equal(want) {
			t.Errorf("Verify(%s) = %+v, want an intact report with %v", format, v, want)
		}
	}
	html, err := os.ReadFile(file)
	for _, text := range []string{"Conflicts: 3", "&lt;kept", "Safe to switch</th><td>1970-01-01 00:00:05"} {
		if !strings.Contains(string(html), text) {
			t.Errorf("the page lacks %q (error %v)", text, err)
		}
	}
	if verified(t, handOver(t, "csv", signer(t), texts, func(s *Statement) { s.Conflicts = Conflicts{} })).OK {
		t.Error("Verify accepts a statement that omits the conflicts of its records")
	}
}

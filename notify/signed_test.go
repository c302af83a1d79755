package notify

import (
	"strings"
	"testing"
)

// TestRootOfReport: the message at the end of a job names what its report is signed with, in every language.
func TestRootOfReport(t *testing.T) {
	for _, lang := range Languages() {
		n := example(JobDone, 1)
		n.Job.Root, n.Job.SignedBy = "8ff081c2f78e", "79b940456be5"
		m := render(t, lang, n)
		for _, want := range []string{n.Job.Root, n.Job.SignedBy} {
			if !strings.Contains(m.Text, want) || !strings.Contains(m.HTML, want) {
				t.Errorf("%s: the message lacks %s", lang, want)
			}
		}
	}
}

func TestMessageNamesMissingRecords(t *testing.T) {
	for lang, want := range map[string]string{"en": "missing records: 4,321", "zh": "缺少 4,321 条记录"} {
		n := example(JobDone, 1)
		n.Job.MissingRecords = 4321
		m := render(t, lang, n)
		if !strings.Contains(m.Text, want) || !strings.Contains(m.HTML, want) || strings.Contains(m.Text, "accounted for") {
			t.Errorf("%s: want %q and no claim of completeness in:\n%s", lang, want, m.Text)
		}
	}
}

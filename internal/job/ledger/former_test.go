package ledger

import (
	"testing"

	"github.com/bucketbrigade/brigade/transfer/record"
)

func TestRecordsRepeatThatTheJobHadAKey(t *testing.T) {
	type outcomes = []record.Outcome
	for name, c := range map[string]struct {
		passes []outcomes // the records of the key in each pass
		want   record.Former
	}{
		"copied":               {[]outcomes{{record.Copied}, {record.Extra}}, record.FormerKey},
		"found equal long ago": {[]outcomes{{record.Skipped}, {record.Extra}, {record.Extra}, {record.Extra}}, record.FormerKey},
		"failed since":         {[]outcomes{{record.Copied}, {record.Failed}, {record.Extra}}, record.FormerKey},
		"filtered since":       {[]outcomes{{record.Skipped}, {record.Filtered}}, record.FormerKey},
		"with evidence":        {[]outcomes{{record.Copied}, {record.Filtered}}, ""},
		"never copied":         {[]outcomes{{record.Filtered}, {record.Extra}, {record.Extra}}, ""},
		"deleted":              {[]outcomes{{record.Copied}, {record.Extra, record.Deleted}, {record.Extra}}, ""},
	} {
		b := newBench(t)
		b.job.Lost = nil
		for _, pass := range c.passes {
			b.pass()
			for _, outcome := range pass {
				b.add(seen("k", outcome, 1))
			}
		}
		if got := b.records[0].Former; got != c.want {
			t.Errorf("%s: Former = %q, want %q", name, got, c.want)
		}
		if got := b.records[0].LastCopy; (got != nil) != (c.want != "") {
			t.Errorf("%s: LastCopy = %+v, want one only with Former", name, got)
		}
	}
}

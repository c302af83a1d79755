package audit

import (
	"context"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/record"
)

func TestURLListLine(t *testing.T) {
	for want, r := range map[string]record.Record{
		"http://h/a?s=1\tk\t\t":  {Key: "k", Origin: "http://h/a?s=1"},
		"# line 3: no URL":       {Key: "line 3", Class: fsm.InvalidLineClass, Reason: "line 3: no URL"},
		"http://h/a\tk\t0\t01ff": {Key: "k", Origin: "http://h/a", WantSize: new(int64), WantMD5: []byte{1, 255}},
		"# line 2: bad http://h/b: http://h/a": {
			Key: "line 2", Origin: "http://h/a", Class: fsm.InvalidLineClass, Reason: "line 2: bad\nhttp://h/b",
		},
	} {
		if got := URLListLine(&r); got != want {
			t.Errorf("URLListLine(%+v) = %q, want %q", r, got, want)
		}
	}
}

// The totals of a segment must set dead links apart, or a report would count them twice.
func TestTotalsMarkDeadLinks(t *testing.T) {
	var records record.Buffer
	for range 100 {
		if err := records.Add(&record.Record{Key: "k", Outcome: record.Vanished, Class: fsm.DeadLinkClass}); err != nil {
			t.Fatal(err)
		}
	}
	s, err := records.Spool(t.Context(), discardingSpool{}, record.AnyLine)
	if err != nil {
		t.Fatal(err)
	}
	groups := GroupsOf(fsm.Segment{Lines: s.Lines, Totals: s.Totals})
	if len(groups) != 1 || !groups[0].IsRetryable() {
		t.Errorf("GroupsOf(%s) = %+v, want one group of dead links", s.Totals, groups)
	}
}

type discardingSpool struct{ record.Spool }

// Put implements record.Spool.
func (discardingSpool) Put(context.Context, []byte) (name [32]byte, err error) { return name, nil }

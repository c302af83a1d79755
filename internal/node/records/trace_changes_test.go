package records

import (
	"bytes"
	"testing"

	"github.com/bucketbrigade/brigade/cluster/spool"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/record"
)

func TestTraceFindsTheLatestChanges(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	var changes []record.Record
	for size := range int64(50) {
		changes = append(changes, record.Record{Key: "k", Outcome: record.Copied, Size: size})
	}
	segments, err := spool.Open(t.TempDir())
	must(err)
	data, err := record.Encode(changes)
	must(err)
	name, err := segments.Put(t.Context(), data)
	must(err)
	w := jobView{job: &fsm.Job{ID: "j", Pass: 1, ChangeRecords: []fsm.Segment{{Name: name[:], Lines: 50}}}}
	w.job.Limits.Watch.Source = fsm.WatchAuto
	rd := &Reader{Spool: segments}
	s, err := rd.newSearch(w, "k", "")
	must(err)
	must(s.run(t.Context(), w))
	if got := s.trace.Records; len(got) != maxTracedChanges || !bytes.Contains(got[len(got)-1], []byte(`"size":49`)) {
		t.Errorf("the trace has the records %s, want the latest %d", got, maxTracedChanges)
	}
	next, err := rd.newSearch(w, "k", s.token(listingID(w.job, false)))
	must(err)
	if next.changes != s.changes {
		t.Errorf("the next page starts at change %d, want %d", next.changes, s.changes)
	}
}

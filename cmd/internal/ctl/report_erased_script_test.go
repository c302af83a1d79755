package ctl

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/record"
)

func TestScript(t *testing.T) {
	erased := record.Entry{State: record.EntrySurplus, Cause: record.CauseErased, DestinationID: "v"}
	renamed := map[string]string{"old": "new"}
	for _, c := range []struct {
		key     string
		entry   record.Entry
		buckets map[string]string
		want    string
	}{
		{"it's $(x)", erased, nil, `remove 'it'\''s $(x)' v` + "\n\n# Versions to remove: 1\nexit"},
		{"a\nb", erased, nil, `remove $'a\012b' v`},
		{"old/k", erased, renamed, "remove new/k v\n"},
		{"unknown/k", erased, renamed, "# Erased versions whose keys mc cannot address: 1"},
		{"a/../b", erased, nil, "cannot address: 1"},
		{"a\x00b", erased, nil, "cannot address: 1"},
		{"k", record.Entry{State: record.EntrySurplus}, nil, "remove: 0\n# Other versions that only the destination has: 1"},
		{"k", record.Entry{State: record.EntrySurplus, Cause: record.CauseRepeated}, nil, "remove: 0\nexit"},
		{"k", record.Entry{State: record.EntrySurplus, Cause: record.CauseErased, Marker: true}, nil, "remove: 0\nexit"},
		{"k", record.Entry{State: record.EntryPresent}, nil, "remove: 0\nexit"},
	} {
		var out strings.Builder
		s, err := beginErasureScript(&out, c.buckets != nil)
		s.AddBucket("old", c.buckets["old"])
		s.Add(&record.Record{Key: c.key, Entry: &c.entry})
		if err := errors.Join(err, s.End()); err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(out.String(), c.want) {
			t.Errorf("the script for %q, %+v lacks %q:\n%s", c.key, c.entry, c.want, &out)
		}
	}
}

func TestLatestRecordsOfAKeyCount(t *testing.T) {
	erased := func(at int64) *record.Record {
		e := &record.Entry{State: record.EntrySurplus, Cause: record.CauseErased, DestinationID: "v"}
		return &record.Record{Key: "k", At: time.Unix(at, 0), Entry: e}
	}
	clean := func(at int64) *record.Record {
		return &record.Record{Key: "k", At: time.Unix(at, 0), History: &record.History{}}
	}
	conflict := &record.Record{Key: "k", At: time.Unix(9, 0), Outcome: record.Filtered}
	for name, c := range map[string]struct {
		records []*record.Record
		want    int
	}{
		"found twice":           {[]*record.Record{erased(1), erased(1), clean(2), erased(2)}, 1},
		"removed since":         {[]*record.Record{erased(1), clean(2)}, 0},
		"not examined since":    {[]*record.Record{erased(1), conflict}, 1},
		"an older change":       {[]*record.Record{erased(2), clean(1)}, 1},
		"its own key's record":  {[]*record.Record{erased(1), clean(1)}, 1},
		"an outdated repeating": {[]*record.Record{erased(1), clean(3), erased(2)}, 0},
	} {
		var out strings.Builder
		s, err := beginErasureScript(&out, false)
		for _, r := range c.records {
			s.Add(r)
		}
		if err := errors.Join(err, s.End()); err != nil {
			t.Fatal(err)
		}
		if got := strings.Count(out.String(), "\nremove k v"); got != c.want {
			t.Errorf("%s: the script removes the version %d times, want %d", name, got, c.want)
		}
	}
}

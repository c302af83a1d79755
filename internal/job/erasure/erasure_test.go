package erasure

import (
	"errors"
	"strings"
	"testing"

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
		{"old/k", erased, renamed, "echo 'this script covers only the buckets of the last pass:' new\n"},
		{"a/../b", erased, nil, "cannot address: 1"},
		{"a\x00b", erased, nil, "cannot address: 1"},
		{"k", record.Entry{State: record.EntrySurplus}, nil, "remove: 0\n# Other versions that only the destination has: 1"},
		{"k", record.Entry{State: record.EntrySurplus, Cause: record.CauseRepeated}, nil, "remove: 0\nexit"},
		{"k", record.Entry{State: record.EntrySurplus, Cause: record.CauseErased, Marker: true}, nil, "remove: 0\nexit"},
		{"k", record.Entry{State: record.EntryPresent}, nil, "remove: 0\nexit"},
	} {
		var out strings.Builder
		s, err := Begin(&out, c.buckets)
		if err := errors.Join(err, s.Add(&record.Record{Key: c.key, Entry: &c.entry}), s.End()); err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(out.String(), c.want) {
			t.Errorf("the script for %q, %+v lacks %q:\n%s", c.key, c.entry, c.want, &out)
		}
	}
}

package worker

import (
	"testing"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestRecordedEntries(t *testing.T) {
	pair := func(source, destination string) record.Record {
		return record.Record{Outcome: record.Version, Version: "e", ETag: "e", Entry: &record.Entry{SourceID: source, DestinationID: destination}}
	}
	const null = store.NullVersion
	for name, c := range map[string]struct {
		record           record.Record
		id, etag         string
		marker, recorded bool
		copyID           string
	}{
		"the source":               {pair("s", "d"), "s", "other", false, false, "d"},
		"the copy":                 {pair("s", "d"), "d", "other", false, true, ""},
		"a copied marker":          {pair("s", "d"), "d", "", true, true, ""},
		"no source":                {pair("", "d"), "d", "e", false, false, ""},
		"no copy":                  {pair("s", ""), "", "e", false, false, ""},
		"the null version":         {pair(null, null), null, "e", false, true, null},
		"a replaced null version":  {pair(null, null), null, "other", false, false, ""},
		"the marker of a deletion": {record.Record{Outcome: record.Deleted}, "d", "", true, true, ""},
		"data after a deletion":    {record.Record{Outcome: record.Deleted}, "d", "", false, false, ""},
		"a marker above a copy":    {record.Record{Outcome: record.Copied}, "d", "", true, false, ""},
		"a further marker":         {record.Record{Outcome: record.Copied, History: &record.History{Deleted: true}}, "d", "", true, false, ""},
	} {
		p, v := protectionOf(t, []record.Record{c.record}), &store.Version{ID: c.id, Marker: c.marker}
		v.Key, v.ETag = "k", c.etag
		id, err := p.CopyOf(t.Context(), v)
		if got := p.Recorded(v, true); err != nil || id != c.copyID || got != c.recorded {
			t.Errorf("%s: CopyOf() = %q, %v and Recorded() = %v, want %q and %v", name, id, err, got, c.copyID, c.recorded)
		}
	}
}

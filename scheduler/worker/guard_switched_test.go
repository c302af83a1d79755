package worker

import (
	"slices"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// switchedOf returns the protection of a job after a switch, with one segment for each record.
func switchedOf(t *testing.T, records ...record.Record) switchedProtection {
	t.Helper()
	p := protectionOf(t, slices.Collect(slices.Chunk(records, 1))...)
	p.switched = true
	return switchedProtection{p}
}

func TestArrivalOf(t *testing.T) {
	type facts struct {
		record.Record
		src, dst *store.Object
	}
	at, history := time.Unix(100, 0), &record.History{}
	for name, c := range map[string]struct {
		change          func(*facts)
		arrived, intact bool
	}{
		"copied":                 {func(*facts) {}, true, false},
		"deleted since":          {func(f *facts) { f.History, f.dst = history, nil }, true, false},
		"another ETag":           {func(f *facts) { f.src.ETag = "other" }, false, false},
		"another size":           {func(f *facts) { f.src.Size++ }, false, false},
		"another time":           {func(f *facts) { f.ModTime = at.Add(time.Hour) }, false, false},
		"a deletion":             {func(f *facts) { f.Outcome, f.src.ETag, f.src.ModTime = record.Deleted, "", time.Unix(0, 0) }, false, false},
		"a history":              {func(f *facts) { f.History = history }, true, true},
		"a deleted history":      {func(f *facts) { f.History = &record.History{Deleted: true} }, true, true},
		"a changed history":      {func(f *facts) { f.History, f.dst.ETag = history, "other" }, true, false},
		"no digest":              {func(f *facts) { f.History, f.Version, f.src.ETag = history, "", "" }, false, false},
		"skipped":                {func(f *facts) { f.History, f.Outcome = history, record.Skipped }, true, true},
		"skipped with one ETag":  {func(f *facts) { f.History, f.Outcome, f.ETag, f.dst.ETag = history, record.Skipped, "", "s" }, true, true},
		"copied without an ETag": {func(f *facts) { f.History, f.ETag, f.dst.ETag = history, "", "s" }, true, false},
	} {
		f := facts{
			record.Record{Outcome: record.Copied, Version: "s", ETag: "d", ModTime: at, StoredAt: at},
			&store.Object{Key: "k", ETag: "s", ModTime: at}, &store.Object{Key: "k", ETag: "d"},
		}
		c.change(&f)
		got := switchedOf(t, f.Record).ArrivalOf(t.Context(), f.src, f.dst)
		if got.Arrived != c.arrived || got.Intact != c.intact || got.Stored.Equal(at) != c.arrived {
			t.Errorf("%s: ArrivalOf() = %+v, want arrived: %v, intact: %v", name, got, c.arrived, c.intact)
		}
	}
}

func TestArrivalOfSeveralCopies(t *testing.T) {
	copyAt := func(second int64, etag string) record.Record {
		return record.Record{Outcome: record.Copied, Version: "s", ETag: etag, StoredAt: time.Unix(second, 0), History: &record.History{}}
	}
	p := switchedOf(t, copyAt(1, "first"), copyAt(2, "second"), copyAt(3, "third"))
	got := p.ArrivalOf(t.Context(), &store.Object{Key: "k", ETag: "s"}, &store.Object{ETag: "second"})
	if !got.Intact || got.Stored.Unix() != 3 {
		t.Errorf("ArrivalOf() = %+v, want an intact copy and the latest time", got)
	}
}

func TestFateOf(t *testing.T) {
	type records = []record.Record
	at := func(second int64, o record.Outcome) record.Record {
		return record.Record{Outcome: o, At: time.Unix(second, 0)}
	}
	for name, c := range map[string]struct {
		records records
		want    transfer.Fate
	}{
		"no record":               {nil, transfer.FateUnseen},
		"skipped":                 {records{at(0, record.Skipped)}, transfer.FateKept},
		"only at the destination": {records{at(1, record.Extra)}, transfer.FateKept},
		"deleted as an extra":     {records{at(1, record.Extra), at(2, record.Deleted)}, transfer.FateDeleted},
		"deleted after its copy":  {records{at(1, record.Copied), at(2, record.Deleted)}, transfer.FateDeleted},
		"records out of order":    {records{at(2, record.Copied), at(1, record.Deleted)}, transfer.FateKept},
	} {
		if got := switchedOf(t, c.records...).FateOf(t.Context(), "k"); got != c.want {
			t.Errorf("%s: FateOf() = %v, want %v", name, got, c.want)
		}
	}
}

func TestTagsOf(t *testing.T) {
	noted := func(second int64, versionID, value string) record.Record {
		r := record.Record{Outcome: record.Skipped, Version: "s", At: time.Unix(second, 0)}
		if versionID != "" {
			r.Outcome, r.Entry = record.Version, &record.Entry{SourceID: versionID}
		}
		r.NoteTags(map[string]string{"a": value})
		return r
	}
	records := []record.Record{noted(1, "", "old"), noted(3, "", "new"), noted(2, "", "old"), noted(4, "v1", "of v1")}
	oneSegment := switchedProtection{protectionOf(t, records)}
	oneSegment.switched = true
	for _, p := range []switchedProtection{switchedOf(t, records...), oneSegment} {
		for _, c := range []struct{ etag, versionID, want string }{
			{"s", "", record.TagDigest(map[string]string{"a": "new"})},
			{"s", "v1", record.TagDigest(map[string]string{"a": "of v1"})},
			{"s", "v2", ""},
			{"other", "", ""},
		} {
			if got := p.TagsOf(t.Context(), &store.Object{Key: "k", ETag: c.etag}, c.versionID); got != c.want {
				t.Errorf("TagsOf(%q, %q) = %q, want %q", c.etag, c.versionID, got, c.want)
			}
		}
	}
}

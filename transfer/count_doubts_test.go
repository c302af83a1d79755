package transfer

import (
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestRetryCountsWhatItMisses(t *testing.T) {
	for name, c := range map[string]struct {
		key           string
		files, rename bool
		failures      int
		want          int64
	}{
		"renamed":                {key: "b", rename: true, failures: 1, want: 1},
		"copied":                 {key: "b", failures: 1},
		"a directory":            {key: "d/", files: true, failures: 1, want: 1},
		"a directory that fails": {key: "d/", files: true, failures: -1},
		"a marker in a bucket":   {key: "d/", failures: 1},
	} {
		src, dst := memstore.New(), memstore.New()
		src.Caps.ListsByKeys = !c.files
		src.Set("a", content(20, 1))
		src.Set(c.key, nil)
		dst.Fail(memstore.Fault{Op: "put", Key: c.key, Times: c.failures, Err: memstore.Error("put", c.key, store.Permanent, "Invalid")})
		b := newBench(t, src, dst)
		b.pass()
		if b.totals.Failed != 1 {
			t.Fatalf("%s: the pass has the counts %+v, want one failure", name, b.totals)
		}
		if c.rename {
			delete(src.Objects, c.key)
			src.Set("c", nil)
		}
		for _, seg := range b.failed {
			b.next++
			b.todo = append(b.todo, Task{ID: b.next, Kind: List, Segment: seg, EndLine: seg.Lines, Retry: true})
		}
		b.failed = nil
		b.records = slices.DeleteFunc(b.records, func(r record.Record) bool { return r.Outcome == record.Failed })
		b.drain()
		if got := b.totals.RetryMissed; got != c.want {
			t.Errorf("%s: RetryMissed = %d, want %d", name, got, c.want)
		}
	}
}

func TestWeakEvidence(t *testing.T) {
	for name, c := range map[string]struct {
		record.Record
		want Counts
	}{
		"verified":      {record.Record{Outcome: record.Copied}, Counts{}},
		"by time":       {record.Record{Outcome: record.Skipped, Reason: record.ReasonListedTime}, Counts{DeniedRead: 1}},
		"by checksum":   {record.Record{Outcome: record.Skipped, Reason: record.ReasonListedChecksum}, Counts{DeniedRead: 1}},
		"unlisted":      {record.Record{Outcome: record.Copied, Reason: record.ReasonUnlisted}, Counts{DeniedList: 1}},
		"failed":        {record.Record{Outcome: record.Failed, Reason: record.ReasonUnlisted}, Counts{}},
		"earlier ETag":  {record.Record{Outcome: record.Skipped, Evidence: &record.Evidence{ETagMismatch: true}}, Counts{ETagMismatches: 1}},
		"good evidence": {record.Record{Outcome: record.Skipped, Evidence: &record.Evidence{}}, Counts{}},
	} {
		var got Counts
		if weak := weakEvidence(&c.Record); weak != nil {
			got = *weak
		}
		if got != c.want {
			t.Errorf("%s: weakEvidence() = %+v, want %+v", name, got, c.want)
		}
	}
}

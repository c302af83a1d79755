package transfer

import (
	"slices"
	"testing"
	"time"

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
		b.retryFailed()
		if got := b.totals.RetryMissed; got != c.want {
			t.Errorf("%s: RetryMissed = %d, want %d", name, got, c.want)
		}
	}
}

// retryFailed retries the failed keys of the last pass.
func (b *bench) retryFailed() {
	for _, seg := range b.failed {
		b.next++
		b.todo = append(b.todo, Task{ID: b.next, Kind: List, Segment: seg, EndLine: seg.Lines, Retry: true})
	}
	b.failed = nil
	b.records = slices.DeleteFunc(b.records, func(r record.Record) bool { return r.Outcome == record.Failed })
	b.drain()
}

// relistingLedger is a RelistingCommitter.
type relistingLedger struct {
	*benchLedger
	relists bool
}

func (l relistingLedger) Relists() bool { return l.relists }

func TestRetryLeavesAnUnlistedDirectoryToANewPass(t *testing.T) {
	for relists, want := range map[bool]Counts{true: {RetryMissed: 1}, false: {Failed: 1}} {
		src, dst := memstore.New(), memstore.New()
		src.Caps.ListsByKeys = false
		src.Set("d/", nil)
		dst.Fail(memstore.Fault{Op: "put", Key: "d/", Times: 1, Err: memstore.Error("put", "d/", store.Permanent, "Invalid")})
		b := newBench(t, src, dst)
		b.pass()
		unlisted := &store.Error{Op: "stat", Key: "d/", Class: store.Permanent, Err: store.ErrUnlisted}
		src.Fail(memstore.Fault{Op: "stat", Key: "d/", Times: -1, Err: unlisted})
		task := Task{ID: 99, Kind: List, Segment: b.failed[0], EndLine: 1, Retry: true}
		if err := b.n.Run(t.Context(), b.job, task, b, relistingLedger{&benchLedger{bench: b, task: &task}, relists}); err != nil {
			t.Fatal(err)
		}
		if got := (Counts{Failed: b.totals.Failed, RetryMissed: b.totals.RetryMissed}); got != want {
			t.Errorf("relists=%t: the counts are %+v, want %+v", relists, got, want)
		}
	}
}

func TestRetryNoticesARotatedFile(t *testing.T) {
	for inode, want := range map[int64]int64{7: 0, 8: 1} {
		src, dst := memstore.New(), memstore.New()
		src.Caps.ExactModTime = true
		src.Set("log", content(20, 1), func(o *store.Object) { o.Identity = 7 })
		dst.Fail(memstore.Fault{Op: "put", Key: "log", Times: 1, Err: memstore.Error("put", "log", store.Permanent, "Invalid")})
		b := newBench(t, src, dst)
		b.pass()
		src.Set("log", content(30, 1), func(o *store.Object) { o.Identity = inode })
		b.retryFailed()
		if got := b.totals.RetryMissed; got != want {
			t.Errorf("with the inode %d, RetryMissed = %d, want %d", inode, got, want)
		}
	}
}

func TestFailedFileMayHaveAnotherName(t *testing.T) {
	then := time.Unix(1000, 0)
	failed := store.Object{Size: 10, ModTime: then, Identity: 7}
	unknown := store.Object{Size: 10, ModTime: then}
	for name, c := range map[string]struct {
		failed, now store.Object
		want        bool
	}{
		"unchanged":            {failed, failed, false},
		"appended to":          {failed, store.Object{Size: 11, ModTime: then.Add(1), Identity: 7}, false},
		"rotated":              {failed, store.Object{Size: 10, ModTime: then, Identity: 8}, true},
		"copied and truncated": {failed, store.Object{Size: 9, ModTime: then, Identity: 7}, true},
		"no inode, unchanged":  {unknown, failed, false},
		"no inode, newer":      {unknown, store.Object{Size: 10, ModTime: then.Add(1), Identity: 7}, true},
		"no inode, larger":     {unknown, store.Object{Size: 11, ModTime: then, Identity: 7}, true},
	} {
		if got := mayBeRenamed(&c.failed, &c.now); got != c.want {
			t.Errorf("%s: mayBeRenamed() = %t, want %t", name, got, c.want)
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

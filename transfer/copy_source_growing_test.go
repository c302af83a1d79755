package transfer

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestChangedObjectsHaveFailed: what changed during every attempt is not at the destination. It counts as failed, so that the job
// does not end well, and a retry copies it; the bytes found are then those of the version that was copied.
func TestChangedObjectsHaveFailed(t *testing.T) {
	src, dst := memstore.NewDisk(), memstore.New()
	src.Set("k", []byte("first"))
	src.Set("other", []byte("x"))
	b := newBench(t, src, dst)
	rewrites := src.Fail(memstore.Fault{Op: "open", Key: "k", Times: -1})
	n := 0
	rewrites.Do = func() {
		n++
		src.Keep("k", []byte(strings.Repeat(string(rune('a'+n)), 9)), store.PutOptions{})
	}
	b.pass()
	if r := b.record("k"); r.Outcome != record.Failed || r.Class != string(store.Changed) || b.totals.Failed != 1 || b.totals.Changed != 0 || b.classes["changed"] != 1 {
		t.Fatalf("record = %+v, totals = %+v, classes = %v; want 1 failure of class changed, and Changed 0", r, b.totals, b.classes)
	}
	src.Mu.Lock()
	src.Faults = nil
	src.Mu.Unlock()
	src.Set("k", []byte("the last version"))
	b.retry()
	if string(dst.Data("k")) != "the last version" || b.totals.Failed != 0 || b.totals.Copied != 2 {
		t.Errorf("after the retry: content = %q, totals = %+v; want the last version, 2 copied and 0 failed", dst.Data("k"), b.totals)
	}
	if want := int64(len("the last version") + 1); b.totals.BytesFound != want || b.totals.BytesCopied != want || b.totals.BytesListed != want {
		t.Errorf("%+v, want %d bytes", b.totals, want)
	}
}

// TestRecordIsOfOneVersion: the size and sums of a record are those of the version that was read, not the listed one's size.
func TestRecordIsOfOneVersion(t *testing.T) {
	src, dst := memstore.New(), memstore.New()
	src.Set("k", []byte("listed"))
	b := newBench(t, src, dst)
	src.Fail(memstore.Fault{Op: "open", Key: "k", Do: func() { src.Keep("k", []byte("read instead"), store.PutOptions{}) }})
	b.pass()
	now := src.Listed("k")
	if r := b.record("k"); r.Outcome != record.Copied || r.Size != now.Size || r.Version != now.ETag || !r.ModTime.Equal(now.ModTime) || r.Sums["md5"] != now.ETag {
		t.Errorf("%+v, want %+v", r, now)
	}
}

// TestUnreadableAtDestination: an object that the destination lists and cannot give has not vanished from the source.
func TestUnreadableAtDestination(t *testing.T) {
	src, dst := memstore.NewDisk(), memstore.NewDisk()
	for _, s := range []*memstore.Disk{src, dst} {
		s.Set("a", []byte("same"))
		s.Set("k", []byte("same"))
	}
	b := newBench(t, src, dst)
	b.job.Type = "verify"
	dst.Fail(memstore.Fault{Op: "open", Key: "k", Times: -1, Err: memstore.Error("open", "k", store.NotFound, "NoSuchKey")})
	b.pass()
	if r := b.record("k"); r.Outcome != record.Failed || b.totals.Failed != 1 || b.totals.Vanished != 0 || !strings.Contains(r.Reason, "destination") {
		t.Errorf("record = %+v, totals = %+v; want 1 failure that mentions the destination, and 0 vanished", r, b.totals)
	}
}

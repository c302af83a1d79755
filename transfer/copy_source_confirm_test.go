package transfer

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// rewrite changes the object "k" of a store behind its back: checksums and ETag stay.
func rewrite(s *memstore.Store, change func(o *memstore.Object)) {
	s.Mu.Lock()
	defer s.Mu.Unlock()
	if o := s.Objects["k"]; o != nil {
		next := *o
		next.Data = bytes.Clone(o.Data)
		change(&next)
		next.Size = int64(len(next.Data))
		s.Objects["k"] = &next
	}
}

// commit changes a file as a database does: it updates the header and appends a page.
func commit(o *memstore.Object) {
	o.Data[0]++
	o.Data = append(o.Data, "page"...)
	o.ModTime = o.ModTime.Add(time.Second)
}

// duringReads calls do, with the number of the call, once during each read of the object "k".
func duringReads(s *memstore.Store, do func(n int)) {
	calls := make(chan int, 1)
	calls <- 0
	s.Fail(memstore.Fault{Op: "open", Key: "k", Times: -1, Body: true, Do: func() {
		n := <-calls + 1
		do(n)
		calls <- n
	}})
}

func TestLiveFileWithBackupAndUpdate(t *testing.T) {
	for _, update := range []bool{false, true} {
		src, dst := memstore.NewDisk(), memstore.NewDisk()
		dst.Set("k", []byte("good"))
		src.Set("k", content(500, 1), func(o *store.Object) { o.ModTime = o.ModTime.Add(time.Hour) })
		b := newBench(t, src, dst)
		b.job.BackupDir, b.job.Update = "backup/", update
		duringReads(src.Store, func(int) { rewrite(src.Store, commit) })
		b.pass()
		if r := b.record("k"); r.Class != string(store.Changed) || string(dst.Data("k")) != "good" {
			t.Errorf("update %v: record %+v, destination has %d bytes; want changed and the previous copy",
				update, r, len(dst.Data("k")))
		}
	}
}

func TestDamagedCopyOfVanishedSourceFails(t *testing.T) {
	t.Run("during the copy", func(t *testing.T) {
		src, dst := memstore.NewDisk(), memstore.New()
		b := newCopyBench(t, src, dst)
		old := dst.Set("k", []byte("good"))
		src.Set("k", content(500, 1))
		dst.Show = tellsNothing
		dst.Fail(memstore.Fault{Op: "put", Flip: true})
		dst.Fail(memstore.Fault{Op: "open", Do: func() { src.Remove("k") }})
		res := b.copy(t.Context(), src.Listed("k"), &old)
		if res.Outcome != record.Failed || dst.Data("k") == nil {
			t.Errorf("copy = %s (%v), destination has %d bytes; want a failure that keeps the last copy",
				res.Outcome, res.Err, len(dst.Data("k")))
		}
	})
	t.Run("before the retry", func(t *testing.T) {
		src, dst := memstore.NewDisk(), memstore.New()
		dst.Set("k", []byte("good"))
		src.Set("k", content(20, 1))
		b := newBench(t, src, dst)
		dst.Fail(memstore.Fault{Op: "put", Flip: true, Times: -1})
		b.pass()
		src.Remove("k")
		b.records = nil
		b.retry()
		if r := b.record("k"); r.Outcome != record.Failed || !strings.Contains(r.Reason, "gone from the source") {
			t.Errorf("record after the retry = %+v, want a failure that says the source is gone", r)
		}
	})
}

package objectcopy

import (
	"bytes"
	"fmt"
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

func TestLiveFileKeepsPreviousCopy(t *testing.T) {
	writers := map[string]func(o *memstore.Object){
		"database": commit,
		"truncated": func(o *memstore.Object) {
			o.Data, o.ModTime = o.Data[:len(o.Data)-1], o.ModTime.Add(time.Second)
		},
		"time set back": func(o *memstore.Object) {
			for i := range o.Data {
				o.Data[i]++
			}
			o.Written = o.Written.Add(time.Second)
		},
	}
	for _, way := range []string{"disk to parts", "disk to disk"} {
		for _, size := range []int{20, 500, 1500} {
			for _, verify := range []string{"checksum", "none"} {
				for name, write := range writers {
					t.Run(fmt.Sprintf("%s/%d/%s/%s", way, size, verify, name), func(t *testing.T) {
						w := freshWay(way)
						b := newCopyBench(t, w.from, w.to)
						b.job.Verify = verify
						old := w.dst.Set("k", []byte("good"))
						w.src.Set("k", content(size, 1), func(o *store.Object) { o.Written = o.ModTime })
						duringReads(w.src, func(int) { rewrite(w.src, write) })
						res := b.copy(t.Context(), w.src.Listed("k"), &old)
						if got := w.dst.Data("k"); res.Outcome != record.Changed || string(got) != "good" {
							t.Errorf("copy = %s (%v), destination has %d bytes; want changed and the previous copy",
								res.Outcome, res.Err, len(got))
						}
						b.clean(w.src, w.dst)
					})
				}
			}
		}
	}
}

// TestRemovedFileKeepsACopy removes a log during each of the reads that its copy takes.
func TestRemovedFileKeepsACopy(t *testing.T) {
	for _, way := range []string{"disk to parts", "disk to disk"} {
		for _, size := range []int{20, 500, 1000} {
			for removed, at := true, 1; removed; at++ {
				w := freshWay(way)
				b := newCopyBench(t, w.from, w.to)
				b.job.Logs.Patterns = []string{"k"}
				old := w.dst.Set("k", []byte("good"))
				w.src.Set("k", content(size, 1))
				duringReads(w.src, func(n int) {
					rewrite(w.src, func(o *memstore.Object) { o.Data = append(o.Data, 'x') })
					if n == at {
						w.src.Remove("k")
					}
				})
				res := b.copy(t.Context(), w.src.Listed("k"), &old)
				removed = w.src.Data("k") == nil
				if got := w.dst.Data("k"); removed && (res.Outcome != record.Vanished || string(got) != "good") {
					t.Fatalf("%s, %d bytes, removed in read %d: copy = %s (%v), destination has %d bytes; "+
						"want vanished and the previous copy", way, size, at, res.Outcome, res.Err, len(got))
				}
			}
		}
	}
}

// TestGrowingFileIsNeverCutShort lets a database commit a few times and then rest. A prefix of it
// with the last header reads the same twice, but is not a version that the file ever had.
func TestGrowingFileIsNeverCutShort(t *testing.T) {
	for commits := 1; commits <= 6; commits++ {
		src, dst := memstore.NewDisk(), memstore.NewDisk()
		b := newCopyBench(t, src, dst)
		old := dst.Set("k", []byte("good"))
		src.Set("k", content(20, 1))
		versions := map[string]bool{"good": true, string(src.Data("k")): true}
		src.Fail(memstore.Fault{Op: "open", Key: "k", Times: commits, Do: func() {
			o := *src.Objects["k"]
			o.Data = bytes.Clone(o.Data)
			commit(&o)
			o.Size = int64(len(o.Data))
			src.Objects["k"], versions[string(o.Data)] = &o, true
		}})
		res := b.copy(t.Context(), src.Listed("k"), &old)
		if got := dst.Data("k"); !versions[string(got)] {
			t.Errorf("%d commits: copy = %s, destination has %q; want a version of the source or the previous copy",
				commits, res.Outcome, got)
		}
	}
}

func TestCorruptSourceKeepsPreviousCopy(t *testing.T) {
	for _, way := range []string{"plain", "parts", "disk", "server-side"} {
		for _, size := range []int{20, 500, 1500} {
			t.Run(fmt.Sprintf("%s/%d", way, size), func(t *testing.T) {
				w := freshWay(way)
				b := newCopyBench(t, w.from, w.to)
				old := w.dst.Set("k", []byte("good"))
				w.src.Set("k", content(size, 1))
				rewrite(w.src, func(o *memstore.Object) { o.Data[3] ^= 1 })
				res := b.copy(t.Context(), w.src.Listed("k"), &old)
				if got := w.dst.Data("k"); store.ClassOf(res.Err) != store.Mismatch || string(got) != "good" {
					t.Errorf("copy = %s (%v), destination has %d bytes; want a mismatch and the previous copy",
						res.Outcome, res.Err, len(got))
				}
				b.clean(w.src, w.dst)
			})
		}
	}
}

func TestServerSideReplaceReadsOnlySmallObjects(t *testing.T) {
	for size, want := range map[int]int{20: 1, 500: 0, 1500: 0} {
		w := freshWay("server-side")
		b := newCopyBench(t, w.from, w.to)
		old := w.dst.Set("k", []byte("old"))
		w.src.Set("k", content(size, 1))
		res := b.copy(t.Context(), w.src.Listed("k"), &old)
		b.copied(res, w.src, w.dst, "k")
		if got := w.src.Count("open"); got != want || res.How != "server-side" {
			t.Errorf("%d bytes: copied by %q with %d reads, want server-side with %d", size, res.How, got, want)
		}
	}
}

// TestRewrittenURLKeepsPreviousCopy rewrites a file while a web server sends it under its old ETag.
func TestRewrittenURLKeepsPreviousCopy(t *testing.T) {
	for _, size := range []int{20, 500} {
		src, dst := memstore.New(), memstore.New()
		src.Caps.Scheme, src.Reports = store.ListScheme, false
		b := newCopyBench(t, src, dst)
		old := dst.Set("k", []byte("good"))
		src.Set("k", content(size, 0))
		duringReads(src, func(n int) { src.Set("k", content(size, uint64(n))) })
		res := b.copy(t.Context(), src.Listed("k"), &old)
		if got := dst.Data("k"); res.Outcome != record.Changed || string(got) != "good" {
			t.Errorf("%d bytes: copy = %s (%v), destination has %d bytes; want changed and the previous copy",
				size, res.Outcome, res.Err, len(got))
		}
	}
}

package objectcopy

import (
	"bytes"
	"errors"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// wholeMD5Bench returns a bench whose source reports only MD5s, and holds the object "k". That
// object is read in 60 ranges of 25 bytes.
func wholeMD5Bench(t *testing.T) (*copyBench, *memstore.Store, *memstore.Disk) {
	src, dst := memstore.New(), memstore.NewDisk()
	src.Show = func(c store.Checksums) store.Checksums { return store.Checksums{MD5: c.MD5} }
	src.Set("k", content(1500, 1))
	return newCopyBench(t, src, dst), src, dst
}

func TestWholeMD5IsCheckedOverRanges(t *testing.T) {
	for _, tc := range []struct {
		name  string
		fault memstore.Fault
		opens int // 0 if the number depends on timing
	}{
		{"no fault", memstore.Fault{Op: "open", Nth: 1000}, 60},
		{"a broken connection repeats one range", memstore.Fault{Op: "open", Nth: 30, Short: true, At: 7}, 61},
		{"corruption repeats the object", memstore.Fault{Op: "open", Nth: 30, Flip: true, At: 7}, 120},
		{"a new version replaces the old one", memstore.Fault{Op: "open", Nth: 30, Body: true, At: 7}, 0},
	} {
		t.Run(tc.name, func(t *testing.T) {
			b, src, dst := wholeMD5Bench(t)
			if tc.fault.Body {
				tc.fault.Do = func() { src.Set("k", content(1500, 2)) }
			}
			src.Fail(tc.fault)
			res := b.copy(t.Context(), src.Listed("k"), nil)
			b.copied(res, src, dst.Store, "k")
			want := checksum.Sum(checksum.Set{MD5: true}, src.Data("k"))
			if res.How != "ranged" || res.SourceChecked != "md5" || res.Sums.MD5 != want.MD5 {
				t.Errorf("copied by %s, checked by %q with MD5 %x, want ranged, md5 and %x", res.How, res.SourceChecked, res.Sums.MD5, want.MD5)
			}
			if opens := src.Count("open"); tc.opens != 0 && opens != tc.opens {
				t.Errorf("the source was opened %d times, want %d", opens, tc.opens)
			}
			if writes, reads := dst.Writings["k"], dst.Count("open"); writes != 1 || reads != 0 {
				t.Errorf("the file was committed %d times and read back %d times, want 1 and 0", writes, reads)
			}
		})
	}
}

func TestFailedReadAheadKeepsTheOldFile(t *testing.T) {
	for class, fail := range map[store.Class]func(b *copyBench, src, dst *memstore.Store){
		store.Mismatch: func(_ *copyBench, src, _ *memstore.Store) {
			src.Fail(memstore.Fault{Op: "open", Flip: true, At: 7, Times: -1})
		},
		store.Canceled: func(b *copyBench, src, _ *memstore.Store) {
			src.Fail(memstore.Fault{Op: "open", Nth: 30, Body: true, At: 7, Do: b.fence})
		},
		store.Full: func(_ *copyBench, _, dst *memstore.Store) {
			dst.Fail(memstore.Fault{Op: "writeat", Nth: 30, Times: -1, Err: &store.Error{Class: store.Full, Err: errors.New("no space")}})
		},
	} {
		t.Run(string(class), func(t *testing.T) {
			b, src, dst := wholeMD5Bench(t)
			old := dst.Set("k", []byte("old"))
			fail(b, src, dst.Store)
			res := b.copy(t.Context(), src.Listed("k"), &old)
			if res.Outcome != record.Failed || store.ClassOf(res.Err) != class {
				t.Errorf("copy() = %s, %v, want a failure of class %s", res.Outcome, res.Err, class)
			}
			if got := dst.Data("k"); !bytes.Equal(got, []byte("old")) {
				t.Errorf("the destination has %d bytes, want the old content", len(got))
			}
			b.clean(src, dst.Store)
		})
	}
}

func TestWholeMD5IsStreamedWithoutReadAhead(t *testing.T) {
	for name, prepare := range map[string]func(*copyBench, *memstore.Store){
		"no memory for a window": func(b *copyBench, _ *memstore.Store) { b.node.Tuning.PartSize = 16 << 20 },
		"reads are not pinned":   func(_ *copyBench, src *memstore.Store) { src.Caps.Pinned = false },
		"a web server":           func(_ *copyBench, src *memstore.Store) { src.Caps.Scheme = store.ListScheme },
	} {
		t.Run(name, func(t *testing.T) {
			b, src, dst := wholeMD5Bench(t)
			prepare(b, src)
			src.Fail(memstore.Fault{Op: "open", Flip: true, At: 1234})
			res := b.copy(t.Context(), src.Listed("k"), nil)
			b.copied(res, src, dst.Store, "k")
			if res.How != "stream" || res.SourceChecked != "md5" || dst.Writings["k"] != 1 {
				t.Errorf("copied by %s, checked by %q, committed %d times, want stream, md5 and 1", res.How, res.SourceChecked, dst.Writings["k"])
			}
		})
	}
}

// TestRangesFollowTheReportedPartSize uses a part size that cannot be guessed from the ETag.
func TestRangesFollowTheReportedPartSize(t *testing.T) {
	src, dst := &sizingSource{Store: memstore.New(), size: 150}, memstore.NewDisk()
	uploadInParts(t, memstore.Multipart{Store: src.Store}, "k", content(1050, 1), 150)
	b := newCopyBench(t, src, dst)
	res := b.copy(t.Context(), src.Listed("k"), nil)
	b.copied(res, src.Store, dst.Store, "k")
	if res.SourceChecked != "etag" {
		t.Errorf("source checked by %q, want etag", res.SourceChecked)
	}
}

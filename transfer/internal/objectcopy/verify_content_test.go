package objectcopy

import (
	"errors"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// tellsNothing is what a store shows whose ETags are no MD5s, and that returns no checksums.
func tellsNothing(store.Checksums) store.Checksums { return store.Checksums{} }

// TestReadBackOnce: what a destination tells no sum of is read back until one object was right.
func TestReadBackOnce(t *testing.T) {
	for _, size := range []int{10, 500, 1500} {
		src, dst := memstore.NewDisk(), memstore.New()
		dst.Show = tellsNothing
		b := newCopyBench(t, src, memstore.Multipart{Store: dst})
		for i, key := range []string{"empty", "a", "b"} {
			src.Set(key, content(min(i, 1)*size, uint64(i)))
			before := dst.Count("open")
			res := b.copy(t.Context(), src.Listed(key), nil)
			b.copied(res, src.Store, dst, key)
			if read := dst.Count("open") - before; (res.SentChecked != "") != (key != "b") || (read > 0) != (key == "a") {
				t.Errorf("%d bytes, %s: shown by %q, read %d times", size, key, res.SentChecked, read)
			}
		}
	}
}

// TestReadBackOthers: a store that keeps other bytes than it was sent, and tells no sum of them, is found out by all that was sent to it.
func TestReadBackOthers(t *testing.T) {
	for _, size := range []int{10, 500, 1500} {
		src, dst := memstore.NewDisk(), memstore.New()
		dst.Show = tellsNothing
		dst.Fail(memstore.Fault{Op: "put", Flip: true, Times: -1})
		dst.Fail(memstore.Fault{Op: "part", Flip: true, Times: -1})
		b := newCopyBench(t, src, memstore.Multipart{Store: dst})
		for _, key := range []string{"a", "b"} {
			src.Set(key, content(size, 1))
			res := b.copy(t.Context(), src.Listed(key), nil)
			if res.Outcome != record.Failed || store.ClassOf(res.Err) != store.Mismatch || !errors.Is(res.Err, errContentDiffers) || dst.Data(key) != nil {
				t.Errorf("%d bytes, %s: outcome %s, error %v", size, key, res.Outcome, res.Err)
			}
			b.clean(src.Store, dst)
		}
	}
}

// TestReadBackOddTags: ETags may look like MD5s and be none. Content decides of each object, and only what is wrong is removed.
func TestReadBackOddTags(t *testing.T) {
	for _, size := range []int{10, 500} {
		src, dst := memstore.NewDisk(), memstore.New()
		dst.Show = func(c store.Checksums) store.Checksums {
			return store.Checksums{MD5: strings.Repeat("\x01", 8) + c.MD5[8:]}
		}
		b := newCopyBench(t, src, memstore.Multipart{Store: dst})
		for _, key := range []string{"a", "b"} {
			src.Set(key, content(size, 1))
			was := dst.Set(key, []byte("old"))
			before := dst.Count("put") + dst.Count("complete")
			res := b.copy(t.Context(), src.Listed(key), &was)
			b.copied(res, src.Store, dst, key)
			if written := dst.Count("put") + dst.Count("complete") - before; key == "b" && written != 1 || !strings.HasSuffix(res.SentChecked, "of the destination's content") {
				t.Errorf("%d bytes, %s: written %d times, shown by %q", size, key, written, res.SentChecked)
			}
		}
		dst.Fail(memstore.Fault{Op: "put", Flip: true, Times: -1})
		dst.Fail(memstore.Fault{Op: "part", Flip: true, Times: -1})
		src.Set("c", content(size, 1))
		res := b.copy(t.Context(), src.Listed("c"), nil)
		if res.Outcome != record.Failed || store.ClassOf(res.Err) != store.Mismatch || !strings.Contains(res.Err.Error(), "was removed") || dst.Data("c") != nil {
			t.Errorf("%d bytes: outcome %s, error %v", size, res.Outcome, res.Err)
		}
	}
}

// TestReadBackDoubt: what cannot be read is not removed for the sum that the destination tells of it.
func TestReadBackDoubt(t *testing.T) {
	src, dst := memstore.NewDisk(), memstore.New()
	dst.Fail(memstore.Fault{Op: "put", Flip: true, Times: -1})
	dst.Fail(memstore.Fault{Op: "open", Times: -1, Err: memstore.Error("open", "", store.Auth, "no permission")})
	b := newCopyBench(t, src, dst)
	src.Set("k", content(10, 1))
	res := b.copy(t.Context(), src.Listed("k"), nil)
	if res.Outcome != record.Failed || store.ClassOf(res.Err) != store.Mismatch || dst.Data("k") == nil {
		t.Errorf("outcome %s, error %v, %d bytes left", res.Outcome, res.Err, len(dst.Data("k")))
	}
}

// TestReadBackDoubtStays: nor is it where the copy fails for another reason, later on.
func TestReadBackDoubtStays(t *testing.T) {
	src, dst := memstore.NewDisk(), memstore.New()
	dst.Show = func(c store.Checksums) store.Checksums {
		return store.Checksums{MD5: strings.Repeat("\x01", 8) + c.MD5[8:]}
	}
	dst.Fail(memstore.Fault{Op: "put", Nth: 2, Err: memstore.Error("put", "k", store.Precondition, "changed")})
	dst.Fail(memstore.Fault{Op: "put", Nth: 3, Times: -1, Err: memstore.Error("put", "k", store.Permanent, "no entry")})
	b := newCopyBench(t, src, dst)
	src.Set("k", content(10, 1))
	if res := b.copy(t.Context(), src.Listed("k"), nil); res.Outcome != record.Failed || dst.Data("k") == nil {
		t.Errorf("outcome %s, error %v, %d bytes left", res.Outcome, res.Err, len(dst.Data("k")))
	}
}

// TestReadBackRefused: credentials that only write are asked for an object once.
func TestReadBackRefused(t *testing.T) {
	src, dst := memstore.NewDisk(), memstore.New()
	dst.Show = tellsNothing
	dst.Fail(memstore.Fault{Op: "open", Times: -1, Err: memstore.Error("open", "", store.Auth, "no permission")})
	b := newCopyBench(t, src, memstore.Multipart{Store: dst})
	for _, key := range []string{"a", "b"} {
		src.Set(key, content(10, 1))
		res := b.copy(t.Context(), src.Listed(key), nil)
		if res.Outcome != record.Copied || res.SentChecked != "" || dst.Count("open") != 1 {
			t.Errorf("%s: outcome %s, shown by %q, %d reads, %v", key, res.Outcome, res.SentChecked, dst.Count("open"), res.Err)
		}
	}
}

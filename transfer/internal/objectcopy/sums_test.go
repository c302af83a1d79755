package objectcopy

import (
	"fmt"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestCopyShownSums: whatever sums a destination offers and then shows, a flipped byte is found wherever one of them can
// show it, and the result names the sum that did.
func TestCopyShownSums(t *testing.T) {
	onlyMD5 := func(c store.Checksums) store.Checksums { return store.Checksums{MD5: c.MD5, PartsMD5: c.PartsMD5} }
	onlyCRC := func(c store.Checksums) store.Checksums { return store.Checksums{CRC64NVME: c.CRC64NVME} }
	onlyParts := func(c store.Checksums) store.Checksums { return store.Checksums{MD5: c.MD5} }
	nothing := func(store.Checksums) store.Checksums { return store.Checksums{} }
	for _, tc := range []struct {
		name       string
		md5, crc64 bool
		show       func(store.Checksums) store.Checksums
		size       int
		want       string
	}{
		{"offers both, shows md5, small", true, true, onlyMD5, 10, "md5"},
		{"offers both, shows md5, stream", true, true, onlyMD5, 500, "md5"},
		{"offers both, shows md5, parts", true, true, onlyMD5, 1500, "etag"},
		{"offers both, shows crc64nvme, small", true, true, onlyCRC, 10, "crc64nvme"},
		{"offers both, shows crc64nvme, stream", true, true, onlyCRC, 500, "crc64nvme"},
		{"offers both, shows crc64nvme, parts", true, true, onlyCRC, 1500, "crc64nvme"},
		{"shows sums of parts only", true, false, onlyParts, 1500, "md5"},
		{"offers none, shows md5, small", false, false, onlyMD5, 10, "md5"},
		{"shows nothing, small", true, true, nothing, 10, "crc64nvme of the destination's content"},
		{"shows nothing, stream", true, true, nothing, 500, "md5 of the destination's content"},
		{"shows nothing, parts", true, true, nothing, 1500, "crc64nvme of the destination's content"},
	} {
		for _, flip := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/flip=%v", tc.name, flip), func(t *testing.T) {
				src, dst := memstore.NewDisk(), memstore.New()
				dst.Want, dst.Show = [2]bool{tc.md5, tc.crc64}, tc.show
				b := newCopyBench(t, src, memstore.Multipart{Store: dst})
				if flip {
					dst.Fail(memstore.Fault{Op: "put", Flip: true})
					dst.Fail(memstore.Fault{Op: "part", Nth: 2, Flip: true})
				}
				src.Set("k", content(tc.size, 1))
				res := b.copy(t.Context(), src.Listed("k"), nil)
				if res.SentChecked != tc.want {
					t.Errorf("shown by %q, want %q", res.SentChecked, tc.want)
				}
				if flip && tc.want == "" {
					b.clean(src.Store, dst)
					return
				}
				b.copied(res, src.Store, dst, "k")
			})
		}
	}
}

// oddETags shows multipart ETags that are not made of the parts' MD5s.
func oddETags(c store.Checksums) store.Checksums {
	if c.PartsMD5 != "" {
		c.PartsMD5 = fmt.Sprintf("%032x-15", 1)
	}
	return c
}

// TestOddETagsOfParts: an ETag that cannot be of the parts sent, where no sum of the whole is told, has the object read once. Where that
// shows that ETags are made otherwise there, no other object is read.
func TestOddETagsOfParts(t *testing.T) {
	src, dst := memstore.NewDisk(), memstore.New()
	dst.Show = oddETags
	b := newCopyBench(t, src, memstore.Multipart{Store: dst})
	for i, key := range []string{"a", "b"} {
		src.Set(key, content(1500, uint64(i)))
		before := dst.Count("open")
		res := b.copy(t.Context(), src.Listed(key), nil)
		if res.Outcome != record.Copied || res.SentChecked != "md5" || (dst.Count("open") > before) != (i == 0) {
			t.Errorf("%s: %s by %q, read %d times, %v", key, res.Outcome, res.SentChecked, dst.Count("open")-before, res.Err)
		}
		b.copied(res, src.Store, dst, key)
	}
}

// TestCopyCompleteOfOtherParts: an object that was not made of the parts sent is a mismatch, though no sum of the whole is told.
func TestCopyCompleteOfOtherParts(t *testing.T) {
	src, dst := memstore.NewDisk(), memstore.New()
	dst.Show = oddETags
	b := newCopyBench(t, src, memstore.Multipart{Store: dst})
	dst.Fail(memstore.Fault{Op: "open", Flip: true, Times: -1})
	src.Set("k", content(1500, 1))
	res := b.copy(t.Context(), src.Listed("k"), nil)
	if res.Outcome != record.Failed || store.ClassOf(res.Err) != store.Mismatch || dst.Data("k") != nil {
		t.Errorf("outcome %s, error %v", res.Outcome, res.Err)
	}
	b.clean(src.Store, dst)
}

// TestCopyToDiskOfWholeSums: a large object of which only the MD5 of the whole is known is hashed in order, so that
// nothing that is read wrongly reaches the disk.
func TestCopyToDiskOfWholeSums(t *testing.T) {
	for _, tc := range []struct{ verify, how, checked string }{{"checksum", "ranged", "md5"}, {"size", "ranged", ""}} {
		src, dst := memstore.New(), memstore.NewDisk()
		src.Show = func(c store.Checksums) store.Checksums { return store.Checksums{MD5: c.MD5} }
		b := newCopyBench(t, src, dst)
		b.job.Verify = tc.verify
		if tc.verify == "checksum" {
			src.Fail(memstore.Fault{Op: "open", Nth: 50, Flip: true, At: 9})
		}
		res := b.copy(t.Context(), src.Set("k", content(1500, 1)), nil)
		b.copied(res, src, dst.Store, "k")
		if res.How != tc.how || res.SourceChecked != tc.checked || dst.Writings["k"] != 1 {
			t.Errorf("verify %s: %s, checked by %q, written %d times", tc.verify, res.How, res.SourceChecked, dst.Writings["k"])
		}
	}
}

// TestCopyProvenByStoredSums: a source whose ETags are no MD5s may tell the sums that were stored. Damage on the way from it is found by them.
func TestCopyProvenByStoredSums(t *testing.T) {
	for name, want := range map[string]checksum.Set{"crc32": {CRC32: true}, "sha1": {SHA1: true}, "sha256": {SHA256: true}, "crc32c": {CRC32C: true}} {
		for _, size := range []int{10, 500, 1500} {
			src, dst := memstore.New(), memstore.NewDisk()
			data := content(size, 1)
			src.Show = func(store.Checksums) store.Checksums { return checksum.Sum(want, data) }
			src.Fail(memstore.Fault{Op: "open", Flip: true, At: 5})
			src.Set("k", data)
			b := newCopyBench(t, src, dst)
			res := b.copy(t.Context(), src.Listed("k"), nil)
			b.copied(res, src, dst.Store, "k")
			if res.SourceChecked != name {
				t.Errorf("%s, %d bytes: checked by %q", name, size, res.SourceChecked)
			}
		}
	}
}

// TestCopyToDiskTaken: a name that was free when compared and is taken now is not overwritten unseen.
func TestCopyToDiskTaken(t *testing.T) {
	for _, size := range []int{10, 500, 1500} {
		for _, equal := range []bool{true, false} {
			t.Run(fmt.Sprintf("%d/%v", size, equal), func(t *testing.T) {
				src, dst := memstore.New(), memstore.NewDisk()
				o := src.Set("k", content(size, 1))
				there, at := content(size, 1), o.ModTime
				if !equal {
					at = at.AddDate(1, 0, 0)
				}
				dst.Set("k", there, func(d *store.Object) { d.ModTime = at })
				b := newCopyBench(t, src, dst)
				res := b.copy(t.Context(), o, nil)
				b.copied(res, src, dst.Store, "k")
				if res.Found != equal || dst.Writings["k"] != map[bool]int{true: 0, false: 1}[equal] {
					t.Errorf("found %v, written %d times", res.Found, dst.Writings["k"])
				}
			})
		}
	}
}

// TestCopyByStoreMetadata: without preserve.metadata a server-side copy drops it.
func TestCopyByStoreMetadata(t *testing.T) {
	for _, size := range []int{10, 1500} {
		src, dst := memstore.New(), memstore.New()
		src.Set("k", content(size, 1), func(o *store.Object) {
			o.Meta = &store.Metadata{ContentType: "image/png", User: map[string]string{"owner": "a"}}
		})
		b := newCopyBench(t, src, memstore.Copier{Multipart: memstore.Multipart{Store: dst}, Limit: 500})
		b.job.Metadata = false
		res := b.copy(t.Context(), src.Listed("k"), nil)
		b.copied(res, src, dst, "k")
		meta := dst.Objects["k"].Meta
		if res.How != "server-side" || meta.ContentType != "" || meta.User["owner"] != "" {
			t.Errorf("%d bytes: %s, metadata %+v", size, res.How, meta)
		}
	}
}

// TestCopyByStoreSource: what is wrong with the source of a server-side copy is told from what is wrong with the destination.
func TestCopyByStoreSource(t *testing.T) {
	for _, size := range []int{10, 1500} {
		for _, tc := range []struct {
			name   string
			change func(src, dst *memstore.Store)
			want   record.Outcome
			found  bool
		}{
			{"changed", func(src, _ *memstore.Store) { src.Set("k", content(size, 2)) }, record.Copied, false},
			{"gone", func(src, _ *memstore.Store) { src.Remove("k") }, record.Vanished, false},
			{"destination came", func(_, dst *memstore.Store) { dst.Set("k", []byte("other")) }, record.Copied, false},
			{"destination came, equal", func(_, dst *memstore.Store) { dst.Set("k", content(size, 1)) }, record.Copied, true},
		} {
			t.Run(fmt.Sprintf("%s/%d", tc.name, size), func(t *testing.T) {
				src, dst := memstore.New(), memstore.New()
				b := newCopyBench(t, src, memstore.Copier{Multipart: memstore.Multipart{Store: dst}, Limit: 500})
				src.Set("k", content(size, 1))
				o := src.Listed("k")
				tc.change(src, dst)
				res := b.copy(t.Context(), o, nil)
				if res.Outcome != tc.want || res.Found != tc.found {
					t.Fatalf("outcome %s, found %v, error %v", res.Outcome, res.Found, res.Err)
				}
				if tc.want == record.Copied {
					b.copied(res, src, dst, "k")
				}
				b.clean(src, dst)
			})
		}
	}
}

// TestCopyBlamesSource: an error says at which side it happened, since only those of the destination stop a job.
func TestCopyBlamesSource(t *testing.T) {
	auth := memstore.Error("x", "k", store.Auth, "no permission")
	for _, size := range []int{10, 500, 1500} {
		for _, side := range []string{"source", "destination"} {
			for _, to := range []string{"parts", "disk", "plain"} {
				t.Run(fmt.Sprintf("%s/%s/%d", to, side, size), func(t *testing.T) {
					w := freshWay(to)
					b := newCopyBench(t, w.from, w.to)
					if side == "source" {
						w.src.Fail(memstore.Fault{Op: "open", Times: -1, Err: auth})
					} else {
						for _, op := range []string{"put", "part", "writeat"} {
							w.dst.Fail(memstore.Fault{Op: op, Times: -1, Err: auth})
						}
					}
					res := b.copy(t.Context(), w.src.Set("k", content(size, 1)), nil)
					if res.Outcome != record.Failed || store.ClassOf(res.Err) != store.Auth || isSourceErr(res.Err) != (side == "source") {
						t.Errorf("outcome %s, error %v", res.Outcome, res.Err)
					}
					b.clean(w.src, w.dst)
				})
			}
		}
	}
}

// TestUploadWithoutCheck: the destination's clock is of use, not a condition.
func TestUploadWithoutCheck(t *testing.T) {
	src, dst := memstore.New(), memstore.New()
	dst.Fail(memstore.Fault{Op: "check", Times: -1, Err: memstore.Error("check", "", store.Misconfigured, "nothing answers")})
	b := newCopyBench(t, src, memstore.Multipart{Store: dst})
	b.copied(b.copy(t.Context(), src.Set("k", content(1500, 1)), nil), src, dst, "k")
}

// TestCopyRangesWrong: content that never fits what the source reports does not come to be.
func TestCopyRangesWrong(t *testing.T) {
	src, dst := memstore.New(), memstore.NewDisk()
	src.Fail(memstore.Fault{Op: "open", Flip: true, At: 3, Times: -1})
	b := newCopyBench(t, src, dst)
	res := b.copy(t.Context(), src.Set("k", content(1500, 1)), nil)
	if res.Outcome != record.Failed || store.ClassOf(res.Err) != store.Mismatch || dst.Data("k") != nil || res.Attempts != maxRounds {
		t.Errorf("outcome %s, error %v, %d attempts", res.Outcome, res.Err, res.Attempts)
	}
	b.clean(src, dst.Store)
}

package objectcopy

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// onlyWholeMD5 is what stores tell whose only checksum is the MD5 of the whole.
func onlyWholeMD5(c store.Checksums) store.Checksums { return store.Checksums{MD5: c.MD5} }

// inMemory and streamed are the ways that a part goes.
func inMemory(b *copyBench) { b.node.Tuning.PartPatience = time.Minute }

func streamed(b *copyBench) { b.node.Tuning.PartPatience = 0 }

// TestWholeMD5OfParts: bytes that a source delivers wrongly are found by the MD5 of the whole, whichever part has them, and do not come to be.
func TestWholeMD5OfParts(t *testing.T) {
	for name, way := range map[string]func(*copyBench){"in memory": inMemory, "streamed": streamed} {
		for _, slots := range []int{1, 4} {
			for fault, f := range map[string]*memstore.Fault{
				"none": nil, "first": {Flip: true}, "tenth": {Flip: true, Nth: 10}, "last": {Flip: true, Nth: 30}, "all": {Flip: true, Times: -1},
			} {
				t.Run(fmt.Sprintf("%s/%d slots/%s read wrongly", name, slots, fault), func(t *testing.T) {
					src, dst := memstore.New(), memstore.New()
					src.Show = onlyWholeMD5
					b := newCopyBench(t, src, memstore.Multipart{Store: dst})
					b.node.Slots = limit.NewSlots(slots)
					way(b)
					if f != nil {
						f.Op, f.At = "open", 7
						src.Fail(*f)
					}
					res := b.copy(t.Context(), src.Set("k", content(1500, 1)), nil)
					if fault == "all" {
						if res.Outcome != record.Failed || store.ClassOf(res.Err) != store.Mismatch || !isSourceErr(res.Err) || dst.Data("k") != nil ||
							!strings.Contains(res.Err.Error(), "md5 of the data read is") {
							t.Errorf("outcome %s, error %v", res.Outcome, res.Err)
						}
						b.clean(src, dst)
						return
					}
					b.copied(res, src, dst, "k")
					reads := 30
					if f != nil {
						reads = 60
					}
					if res.SourceChecked != "md5" || res.How != "multipart" || src.Count("open") != reads {
						t.Errorf("%s, source checked by %q, read %d times", res.How, res.SourceChecked, src.Count("open"))
					}
				})
			}
		}
	}
}

// TestWholeMD5OfResumedParts: parts of an earlier owner are read for the MD5 of the whole, and sent again only where they are wrong.
func TestWholeMD5OfResumedParts(t *testing.T) {
	for name, way := range map[string]func(*copyBench){"in memory": inMemory, "streamed": streamed} {
		for _, wrong := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/%v", name, wrong), func(t *testing.T) {
				src := memstore.New()
				src.Show = onlyWholeMD5
				o := newTakeover(t, src, src)
				way(o.copyBench)
				want := 8
				if wrong {
					o.part(5, content(100, 99))
					want++
				}
				sent := o.dst.Count("part")
				res := o.run()
				o.copied(res, src, o.dst, "k")
				if n := o.dst.Count("part") - sent; n != want || res.SourceChecked != "md5" {
					t.Errorf("%d parts were sent, want %d; source checked by %q", n, want, res.SourceChecked)
				}
			})
		}
	}
}

// TestWholeMD5OfPartsSentAgain: a part whose answer is lost is sent again, and counts once.
func TestWholeMD5OfPartsSentAgain(t *testing.T) {
	for name, way := range map[string]func(*copyBench){"in memory": inMemory, "streamed": streamed} {
		t.Run(name, func(t *testing.T) {
			src, dst := memstore.New(), memstore.New()
			src.Show = onlyWholeMD5
			b := newCopyBench(t, src, memstore.Multipart{Store: dst})
			way(b)
			for _, nth := range []int{1, 9, 20} {
				dst.Fail(memstore.Fault{Op: "part", Nth: nth, Late: true, Err: memstore.Error("part", "k", store.Transient, "no answer")})
			}
			res := b.copy(t.Context(), src.Set("k", content(1500, 1)), nil)
			b.copied(res, src, dst, "k")
			if res.SourceChecked != "md5" || dst.Count("part") != 33 || dst.Count("create") != 1 {
				t.Errorf("source checked by %q, %d parts sent, %d uploads", res.SourceChecked, dst.Count("part"), dst.Count("create"))
			}
		})
	}
}

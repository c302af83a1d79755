package objectcopy

import (
	"context"
	"fmt"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/internal/move"
	"github.com/bucketbrigade/brigade/transfer/store"
)

var (
	evenParts   = []int64{350, 350, 350}
	unevenParts = []int64{400, 250, 400}
)

// layoutSource reports the parts of its object "k", which has 1,050 bytes.
type layoutSource struct {
	*corruptingSource
	info     store.PartInfo // without the size
	reported []int64
	failures int // the number of requests that fail first
}

func newLayoutSource(t *testing.T, sizes []int64) *layoutSource {
	s := &layoutSource{corruptingSource: newCorruptingSource(t, 350, func(int32) byte { return 0 }), reported: sizes}
	s.info.StandardETag = true
	o := s.Objects["k"]
	var parts []store.Part
	data := o.Data
	for _, size := range sizes {
		parts, data = append(parts, store.Part{Sums: store.Checksums{MD5: memstore.Sums(data[:size]).MD5}}), data[size:]
	}
	o.ETag = checksum.CombineParts(parts).PartsMD5
	o.Sums = store.Checksums{PartsMD5: o.ETag}
	return s
}

func (s *layoutSource) StatPart(_ context.Context, key, _ string, number int) (store.PartInfo, error) {
	if number == len(s.reported) && s.failures > 0 {
		s.failures--
		return store.PartInfo{}, memstore.Error("stat part", key, store.Transient, "busy")
	}
	if number > len(s.reported) {
		return store.PartInfo{}, nil
	}
	info := s.info
	info.Size = s.reported[number-1]
	return info, nil
}

// layoutWays holds the benches that read the object in parts, in ranges, as a stream and into memory.
var layoutWays = map[string]func(*testing.T, store.Source, *memstore.Store) *copyBench{
	"parts": func(t *testing.T, src store.Source, dst *memstore.Store) *copyBench {
		return newCopyBench(t, src, memstore.Multipart{Store: dst})
	},
	"ranges": func(t *testing.T, src store.Source, dst *memstore.Store) *copyBench {
		return newCopyBench(t, src, &memstore.Disk{Store: dst})
	},
	"stream": func(t *testing.T, src store.Source, dst *memstore.Store) *copyBench {
		return oneRequestBench(t, src, dst, false)
	},
	"buffer": func(t *testing.T, src store.Source, dst *memstore.Store) *copyBench {
		return oneRequestBench(t, src, dst, true)
	},
}

func TestRealPartSizesDecideAMismatch(t *testing.T) {
	type change = func(*layoutSource, *copyBench)
	corrupt := func(s *layoutSource, _ *copyBench) { s.damage = func(int32) byte { return 1 } }
	corruptOnce := func(s *layoutSource, _ *copyBench) { s.damage = func(n int32) byte { return byte(1 / n) } }
	unknownServer := func(s *layoutSource, _ *copyBench) { s.info.StandardETag = false }
	seenStandard := func(_ *layoutSource, b *copyBench) { b.learned.rereads.matched.Store(true) }
	encrypted := func(s *layoutSource, _ *copyBench) { s.info.Encrypted = true }
	busy := func(s *layoutSource, _ *copyBench) { s.failures = 1 }
	reports := func(sizes ...int64) change { return func(s *layoutSource, _ *copyBench) { s.reported = sizes } }
	moves := func(_ *layoutSource, b *copyBench) { b.job.Move, b.job.PartSize = new(move.Options), 100 }
	const verified, failed, accepted = "verified", "failed", "accepted"
	for _, c := range []struct {
		name    string
		sizes   []int64
		changes []change
		want    string
	}{
		{"uneven parts", unevenParts, nil, verified},
		{"uneven parts, one corrupt read", unevenParts, []change{corruptOnce}, verified},
		{"corrupt even parts", evenParts, []change{corrupt}, failed},
		{"corrupt uneven parts", unevenParts, []change{corrupt}, failed},
		{"one corrupt part", []int64{1050}, []change{corrupt}, failed},
		{"a request for a size fails", evenParts, []change{corrupt, busy}, failed},
		{"an unknown server", evenParts, []change{corrupt, unknownServer}, accepted},
		{"an unknown server whose ETags have matched", evenParts, []change{corrupt, unknownServer, seenStandard}, failed},
		{"encrypted", evenParts, []change{corrupt, encrypted}, accepted},
		{"a size is missing", unevenParts, []change{reports(400, 250)}, accepted},
		{"the sizes do not add up", unevenParts, []change{reports(400, 400, 400)}, accepted},
		{"a move with its own part size", unevenParts, []change{moves}, verified},
		{"a corrupt move with its own part size", unevenParts, []change{moves, corrupt}, failed},
	} {
		for way, newBench := range layoutWays {
			t.Run(c.name+"/"+way, func(t *testing.T) {
				src, dst := newLayoutSource(t, c.sizes), memstore.New()
				b := newBench(t, src, dst)
				for _, change := range c.changes {
					change(src, b)
				}
				res := b.copy(t.Context(), src.Listed("k"), nil)
				got := fmt.Sprintf("%+v", res)
				switch {
				case store.ClassOf(res.Err) == store.Mismatch && len(dst.Objects) == 0:
					got = failed
				case res.Err == nil && res.SourceChecked == "etag" && res.ETagMismatch == "":
					got = verified
					b.copied(res, src.Store, dst, "k")
				case res.Err == nil && res.SourceChecked == "" && res.ETagMismatch != "":
					got = accepted
				}
				if got != c.want {
					t.Errorf("Copy() = %s, want %s", got, c.want)
				}
			})
		}
	}
}

func TestRereadsStopForAServerWithOtherETags(t *testing.T) {
	for way, newBench := range layoutWays {
		src, dst := newLayoutSource(t, evenParts), memstore.New()
		src.info.StandardETag, src.Objects["k"].Sums.PartsMD5 = false, fmt.Sprintf("%032x-3", 1)
		b := newBench(t, src, dst)
		for i := range maxFutileRereads + 1 {
			clear(dst.Objects)
			want := int32(2)
			if i == maxFutileRereads {
				want = 1
			}
			res := b.copy(t.Context(), src.Listed("k"), nil)
			if reads := src.reads.Swap(0); res.Err != nil || reads != want {
				t.Errorf("%s: copy %d = %v after %d reads, want nil after %d", way, i+1, res.Err, reads, want)
			}
		}
	}
}

func TestAVerifiedObjectShowsThatETagsAreStandard(t *testing.T) {
	for way, newBench := range layoutWays {
		for _, sizes := range [][]int64{evenParts, unevenParts} {
			src, dst := newLayoutSource(t, sizes), memstore.New()
			src.info.StandardETag = false
			b := newBench(t, src, dst)
			b.copied(b.copy(t.Context(), src.Listed("k"), nil), src.Store, dst, "k")
			clear(dst.Objects)
			src.damage = func(int32) byte { return 1 }
			if res := b.copy(t.Context(), src.Listed("k"), nil); store.ClassOf(res.Err) != store.Mismatch {
				t.Errorf("%s, parts %v: the corrupt copy = %s, %v; want a mismatch", way, sizes, res.Outcome, res.Err)
			}
		}
	}
}

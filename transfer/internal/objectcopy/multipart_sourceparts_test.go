package objectcopy

import (
	"context"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// sizingSource responds to requests for the size of an object's first part.
type sizingSource struct {
	*memstore.Store
	size  int64
	err   error
	asked int
}

func (s *sizingSource) StatPart(context.Context, string, string, int) (store.PartInfo, error) {
	s.asked++
	return store.PartInfo{Size: s.size}, s.err
}

// With a unit of 10 bytes, 1,050 bytes make seven parts of 150, 160 or 170 bytes. The guess is 160.
func TestSourceIsAskedForAnAmbiguousPartSize(t *testing.T) {
	for _, tc := range []struct {
		name     string
		part     int
		reported int64
		err      error
		asked    int
		proof    string
	}{
		{"uncommon size", 150, 150, nil, 1, "etag"},
		{"common size", 160, 160, nil, 1, "etag"},
		{"only one size fits", 80, 80, nil, 0, "etag"},
		{"the server does not know", 160, 0, nil, 1, "etag"},
		{"the server reports the whole object", 160, 1050, nil, 1, "etag"},
		{"the request fails", 160, 0, memstore.Error("stat", "k", store.Permanent, "not implemented"), 1, "etag"},
		{"not a multiple of the unit", 155, 155, nil, 1, ""},
	} {
		t.Run(tc.name, func(t *testing.T) {
			src, dst := &sizingSource{Store: memstore.New(), size: tc.reported, err: tc.err}, memstore.New()
			uploadInParts(t, memstore.Multipart{Store: src.Store}, "k", content(1050, 1), tc.part)
			b := newCopyBench(t, src, memstore.Multipart{Store: dst})
			res := b.copy(t.Context(), src.Listed("k"), nil)
			b.copied(res, src.Store, dst, "k")
			if res.SourceChecked != tc.proof || src.asked != tc.asked {
				t.Errorf("source checked by %q after %d requests for the part size, want %q after %d", res.SourceChecked, src.asked, tc.proof, tc.asked)
			}
			_, hasTime := dst.Objects["k"].Meta.User[store.MTimeKey]
			if same := dst.Listed("k").ETag == src.Listed("k").ETag; same != (tc.proof != "") || same == hasTime {
				t.Errorf("equal ETags = %v, time recorded = %v; want equal ETags with a proof, and the time without one", same, hasTime)
			}
		})
	}
}

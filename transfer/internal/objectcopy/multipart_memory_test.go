package objectcopy

import (
	"bytes"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Parts that fit into memory are read once, whatever happens to them on the way, and prove themselves by one sum.
func TestPartsFromMemory(t *testing.T) {
	for _, tc := range []struct {
		name  string
		want  [2]bool // md5, crc64: what answers can be compared with
		fault *memstore.Fault
		by    string
	}{
		{"md5", [2]bool{true, false}, nil, "etag"},
		{"crc64", [2]bool{true, true}, nil, "crc64nvme"},
		{"a part corrupted", [2]bool{true, true}, &memstore.Fault{Op: "part", Nth: 3, Flip: true}, "crc64nvme"},
		{"a part refused for now", [2]bool{true, false}, &memstore.Fault{Op: "part", Nth: 3, Err: memstore.Error("part", "k", store.Throttled, "slow down")}, "etag"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			src, dst := memstore.New(), memstore.New()
			src.Checks, dst.Checks = true, true
			dst.Want = tc.want
			data := bytes.Repeat([]byte("0123456789abc"), 97) // 1,261 bytes: 13 parts
			listed := src.Set("k", data)
			if tc.fault != nil {
				dst.Fail(*tc.fault)
			}
			b := newCopyBench(t, src, memstore.Multipart{Store: dst})
			b.node.Tuning.PartPatience = time.Minute
			res := b.copy(t.Context(), listed, nil)
			if res.Outcome != record.Copied || !bytes.Equal(dst.Data("k"), data) {
				t.Fatalf("copy() = %+v, want copied with the source's content", res)
			}
			if res.SentChecked != tc.by {
				t.Errorf("shown by %q, want %q", res.SentChecked, tc.by)
			}
			if got := src.Count("open"); got != 13 {
				t.Errorf("%d reads for 13 parts", got)
			}
			if left := dst.Leftovers(); left != "" {
				t.Errorf("destination leftovers = %q, want none", left)
			}
		})
	}
}

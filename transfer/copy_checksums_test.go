package transfer

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestCombineParts(t *testing.T) {
	all := checksum.Set{MD5: true, CRC64NVME: true, CRC32C: true, CRC32: true, SHA256: true, SHA1: true, CRC64ECMA: true}
	data := content(1000, 8)
	var parts []store.Part
	for off := 0; off < len(data); off += 300 {
		p := data[off:min(off+300, len(data))]
		parts = append(parts, store.Part{Size: int64(len(p)), Sums: checksum.Sum(all, p)})
	}
	got, whole := checksum.CombineParts(parts), checksum.Sum(all, data)
	if got.CRC64NVME != whole.CRC64NVME || got.CRC32C != whole.CRC32C || got.CRC64ECMA != whole.CRC64ECMA || got.CRC32 != whole.CRC32 || got.MD5 != "" || got.SHA256 != "" {
		t.Errorf("combined %v, whole %v", got.Hex(), whole.Hex())
	}
	s := memstore.Multipart{Store: memstore.New()}
	uploadInParts(t, s, "k", data, 300)
	if got.PartsMD5 != s.Listed("k").ETag {
		t.Errorf("multipart ETag %s, store %s", got.PartsMD5, s.Listed("k").ETag)
	}
	parts[2].Sums = store.Checksums{CRC32C: parts[2].Sums.CRC32C}
	if diff := cmp.Diff(store.Checksums{CRC32C: whole.CRC32C}, checksum.CombineParts(parts)); diff != "" {
		t.Errorf("CombineParts() mismatch (-want +got):\n%s", diff)
	}
	if !checksum.CombineParts(nil).IsZero() {
		t.Error("sums of nothing")
	}
}

package checksum

import (
	"hash/crc64"
	"math/rand/v2"
	"testing"

	"github.com/minio/crc64nvme"

	"github.com/bucketbrigade/brigade/test/seeds"
)

func TestUpdateCRC64MatchesTheStandardLibrary(t *testing.T) {
	seed := seeds.For(t)
	random := rand.New(rand.NewPCG(seed, 0))
	content := make([]byte, 4<<20+64)
	for i := range content {
		content[i] = byte(random.Uint32())
	}
	table := crc64.MakeTable(crc64nvme.NVME)
	for range 300 {
		crc, offset, size := random.Uint64(), random.IntN(64), random.IntN(256<<random.IntN(15))
		p := content[offset:][:size]
		if got, want := updateCRC64(crc, p), crc64.Update(crc, table, p); got != want {
			t.Fatalf("updateCRC64(%#x, %d bytes at offset %d) = %#x, want %#x", crc, size, offset, got, want)
		}
	}
}

func BenchmarkUpdateCRC64(b *testing.B) {
	content := make([]byte, 256<<10)
	for name, update := range map[string]func(uint64, []byte) uint64{"library": crc64nvme.Update, "folded": updateCRC64} {
		b.Run(name, func(b *testing.B) {
			b.SetBytes(int64(len(content)))
			b.ReportAllocs()
			for b.Loop() {
				update(0, content)
			}
		})
	}
}

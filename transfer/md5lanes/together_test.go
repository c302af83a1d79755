package md5lanes

import (
	"crypto/md5"
	"hash"
	"testing"
)

func TestWriteAllMatchesCryptoMD5(t *testing.T) {
	random, content := randomContent(t, 4*piece)
	for count := range maxLanes + 3 {
		hashes, starts := make([]hash.Hash, count), make([]int, count)
		at := 2 * md5.BlockSize
		for i := range hashes { // Each hash has another partial block.
			hashes[i], starts[i] = New(), random.IntN(at)
			hashes[i].Write(content[starts[i]:at])
		}
		for _, n := range []int{0, minSmallSize - 1, minSmallSize, piece + random.IntN(piece), minLaneSize} {
			WriteAll(hashes, content[at:at+n])
			at += n
		}
		for i, h := range hashes {
			if got, want := h.Sum(nil), md5.Sum(content[starts[i]:at]); string(got) != string(want[:]) {
				t.Errorf("hash %d of %d after WriteAll() = %x, want %x", i, count, got, want)
			}
		}
	}
}

func TestWriteAllRunsOneKernelForAllHashes(t *testing.T) {
	var table kernelTable
	hashed := 0
	table.best[3] = kernel{lanes: 4, run: func(_ *frame, blocks int) { hashed += blocks }}
	table.writeAll([]hash.Hash{New(), New(), New()}, make([]byte, 1001*md5.BlockSize))
	if hashed != 1000 {
		t.Errorf("writeAll() ran the kernel for %d blocks, want 1000", hashed)
	}
}

package md5lanes

import (
	"crypto/md5"
	"encoding"
	"fmt"
	"hash"
	"math/rand/v2"
	"sync"
	"testing"
)

// TestConcurrentHashesMatchCryptoMD5 hashes many inputs at once, in writes of all sizes.
func TestConcurrentHashesMatchCryptoMD5(t *testing.T) {
	seeds, content := randomContent(t, 1<<20)
	var wg sync.WaitGroup
	for worker := range 40 {
		random := rand.New(rand.NewPCG(seeds.Uint64(), uint64(worker)))
		wg.Go(func() {
			for range 4 {
				from := random.IntN(len(content))
				p := content[from : from+random.IntN(len(content)-from)]
				want := md5.Sum(p)
				if got := Sum(p); got != want {
					t.Errorf("Sum of %d bytes from %d = %x, want %x", len(p), from, got, want)
				}
				if got := sumInPieces(t, random, p); got != want {
					t.Errorf("hash of %d bytes from %d in pieces = %x, want %x", len(p), from, got, want)
				}
			}
		})
	}
	wg.Wait()
	if s := shared(); s != nil {
		checkIdle(t, s)
	} else if len(supportedKernels()) > 0 {
		t.Error("the kernels are not used, although the processor supports them")
	}
}

// sumInPieces writes p in pieces of random sizes. It sometimes continues with a clone of the hash,
// or with a hash that was restored from its marshaled state.
func sumInPieces(t *testing.T, random *rand.Rand, p []byte) [md5.Size]byte {
	h := New()
	if random.IntN(3) == 0 {
		h = NewChain()
	}
	for len(p) > 0 {
		n := min(len(p), 1+random.IntN(1<<(1+random.IntN(20))))
		h.Write(p[:n])
		p = p[n:]
		var next hash.Hash
		var err error
		switch random.IntN(8) {
		case 0:
			next, err = h.(hash.Cloner).Clone()
		case 1:
			state, _ := h.(encoding.BinaryMarshaler).MarshalBinary()
			next = New()
			err = next.(encoding.BinaryUnmarshaler).UnmarshalBinary(state)
		default:
			continue
		}
		if err != nil {
			t.Errorf("copying the hash: %v", err)
			break
		}
		h.Write([]byte("this must not affect the copy"))
		h = next
	}
	return [md5.Size]byte(h.Sum(nil))
}

// TestEveryScheduleGivesTheRightSums covers the choices that other processors would make: any
// kernel for any number of streams, and any number of cores.
func TestEveryScheduleGivesTheRightSums(t *testing.T) {
	kernels := supportedKernels()
	if len(kernels) == 0 {
		return // the package only calls crypto/md5
	}
	seeds, content := randomContent(t, 256<<10)
	want := md5.Sum(content)
	for range 10 {
		table := &kernelTable{fullSpeed: 1 + seeds.IntN(maxLanes)}
		for streams := range table.best {
			table.best[streams] = kernels[seeds.IntN(len(kernels))]
		}
		s := newScheduler(table, 1+seeds.IntN(8))
		var wg sync.WaitGroup
		for stream := range 1 + seeds.IntN(48) {
			random := rand.New(rand.NewPCG(seeds.Uint64(), uint64(stream)))
			wg.Go(func() {
				d, p := digest{plain: md5.New(), pace: pace{chain: chainID(random.IntN(2)) * newChainID()}}, content
				for len(p) > 1<<10 {
					n := 2*md5.BlockSize + random.IntN(len(p)/2)
					d.write(s, p[:n])
					p = p[n:]
				}
				d.write(nil, p)
				if got := [md5.Size]byte(d.Sum(nil)); got != want {
					t.Errorf("stream %d has the MD5 %x, want %x", stream, got, want)
				}
			})
		}
		wg.Wait()
		checkIdle(t, s)
	}
}

func checkIdle(t *testing.T, s *scheduler) {
	t.Helper()
	for _, g := range []*group{&s.wide, &s.narrow} {
		if g.leaders != 0 || len(g.queue) != 0 || g.size.Load() != 0 {
			t.Errorf("an idle group has %d leaders, %d queued lanes and size %d, want none", g.leaders, len(g.queue), g.size.Load())
		}
	}
}

func BenchmarkTogether(b *testing.B) {
	for _, streams := range []int{1, 2, 4, 8, 16} {
		contents := make([][]byte, streams)
		for i := range contents {
			contents[i] = make([]byte, 16<<20)
		}
		for name, sum := range map[string]func([]byte) [md5.Size]byte{"lanes": Sum, "crypto": md5.Sum} {
			b.Run(fmt.Sprintf("%s/%d", name, streams), func(b *testing.B) {
				b.SetBytes(int64(streams * len(contents[0])))
				for b.Loop() {
					var wg sync.WaitGroup
					for _, c := range contents {
						wg.Go(func() { sum(c) })
					}
					wg.Wait()
				}
			})
		}
	}
}

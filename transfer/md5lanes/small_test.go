package md5lanes

import (
	"crypto/md5"
	"math/rand/v2"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
)

func TestSmallSumsMatchCryptoMD5(t *testing.T) {
	seeds, content := randomContent(t, 4*minLaneSize)
	var wg sync.WaitGroup
	for worker := range 50 {
		random := rand.New(rand.NewPCG(seeds.Uint64(), uint64(worker)))
		wg.Go(func() {
			sizes := []int{minSmallSize - 1, minSmallSize, minLaneSize - 1, minLaneSize}
			for range 200 {
				sizes = append(sizes, random.IntN(minLaneSize))
			}
			for _, size := range sizes {
				from := random.IntN(len(content) - size)
				p := content[from : from+size]
				if got, want := Sum(p), md5.Sum(p); got != want {
					t.Errorf("Sum of %d bytes from %d = %x, want %x", size, from, got, want)
					return
				}
			}
		})
	}
	wg.Wait()
}

func TestSmallInputsShareKernelRuns(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	var runs atomic.Int64
	b := smallBatcher{kernels: new(kernelTable)}
	for streams := range b.kernels.best {
		b.kernels.best[streams] = kernel{lanes: maxLanes, run: func(*frame, int) { runs.Add(1) }}
	}
	const callers, calls = 64, 100
	content := make([]byte, minSmallSize)
	var wg sync.WaitGroup
	for range callers {
		wg.Go(func() {
			for range calls {
				b.sum(content)
			}
		})
	}
	wg.Wait()
	if lanes := callers * calls / runs.Load(); lanes < maxLanes/2 {
		t.Errorf("%d callers on one processor used %d lanes on average, want at least %d", callers, lanes, maxLanes/2)
	}
}

func BenchmarkSmall(b *testing.B) {
	content := make([]byte, 4<<10)
	for name, sum := range map[string]func([]byte) [md5.Size]byte{"lanes": Sum, "crypto": md5.Sum} {
		b.Run(name+"/alone", func(b *testing.B) {
			for b.Loop() {
				sum(content)
			}
		})
		b.Run(name+"/together", func(b *testing.B) {
			b.SetParallelism(32)
			b.RunParallel(func(pb *testing.PB) {
				for pb.Next() {
					sum(content)
				}
			})
		})
	}
}

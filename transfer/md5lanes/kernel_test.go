package md5lanes

import (
	"crypto/md5"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/seeds"
)

// randomContent returns a seeded generator and size bytes from it.
func randomContent(t *testing.T, size int) (*rand.Rand, []byte) {
	t.Helper()
	seed := seeds.For(t)
	random, content := rand.New(rand.NewPCG(seed, 0)), make([]byte, size)
	for i := range content {
		content[i] = byte(random.Uint32())
	}
	return random, content
}

func TestKernelsMatchCryptoMD5(t *testing.T) {
	random, content := randomContent(t, 64<<10)
	for _, k := range supportedKernels() {
		if !k.selfTest() {
			t.Errorf("%s fails its self-test", k.name)
		}
		for range 200 {
			checkKernel(t, k, random, content)
		}
	}
}

// checkKernel hashes a random number of streams, each with its own alignment and earlier content.
func checkKernel(t *testing.T, k kernel, random *rand.Rand, content []byte) {
	t.Helper()
	n := md5.BlockSize * (1 + random.IntN(20))
	var saved marshaled
	var batch []*work
	var want [][4]uint32
	for range 1 + random.IntN(maxLanes) {
		p, before := content[random.IntN(len(content)/2):], md5.BlockSize*random.IntN(3)
		h := md5.New()
		h.Write(p[:before])
		batch = append(batch, &work{saved.load(h), p[before : before+n]})
		h.Write(p[before : before+n])
		want = append(want, saved.load(h))
	}
	k.hash(new(frame), batch, n)
	for i, w := range batch {
		if w.state != want[i] || len(w.left) != 0 {
			t.Fatalf("%s, stream %d of %d, %d bytes: state %x with %d bytes left, want %x with none", k.name, i, len(batch), n, w.state, len(w.left), want[i])
		}
	}
}

func TestSelfTestRejectsAWrongKernel(t *testing.T) {
	if (kernel{"idle", 2, func(*frame, int) {}}).selfTest() {
		t.Error("selfTest accepted a kernel that hashes nothing")
	}
}

func TestTableChoosesTheFastestKernel(t *testing.T) {
	kernels := []kernel{{lanes: 1}, {lanes: 2}, {lanes: 4}, {lanes: 8}, {lanes: 16}}
	for _, c := range []struct {
		name      string
		times     []time.Duration
		lanes     map[int]int // the width of the chosen kernel, by the number of streams
		fullSpeed int
	}{
		{"fast vectors", []time.Duration{100, 120, 90, 92, 110}, map[int]int{1: 4, 2: 4, 4: 4, 5: 8, 9: 16}, 16},
		{"slow vectors", []time.Duration{100, 105, 220, 220, 230}, map[int]int{1: 1, 2: 2, 4: 2, 5: 8, 9: 16}, 2},
		{"noisy timing", []time.Duration{100, 130, 117, 110, 165}, map[int]int{1: 1, 3: 4, 4: 4, 5: 8}, 8},
		{"coarse clock", make([]time.Duration, 5), map[int]int{1: 1, 2: 2, 3: 4, 5: 8, 16: 16}, 16},
	} {
		table := newKernelTable(kernels, c.times)
		for streams, want := range c.lanes {
			if got := table.best[streams].lanes; got != want {
				t.Errorf("%s: %d streams use the kernel with %d lanes, want %d", c.name, streams, got, want)
			}
		}
		if table.fullSpeed != c.fullSpeed {
			t.Errorf("%s: fullSpeed = %d, want %d", c.name, table.fullSpeed, c.fullSpeed)
		}
	}
}

// BenchmarkKernels measures each kernel with all lanes filled, on more data than the caches hold.
func BenchmarkKernels(b *testing.B) {
	content := make([]byte, 64<<20)
	for i := range content {
		content[i] = byte(i)
	}
	b.Run("crypto", func(b *testing.B) {
		b.SetBytes(int64(len(content)))
		for b.Loop() {
			md5.Sum(content)
		}
	})
	for _, k := range supportedKernels() {
		b.Run(k.name, func(b *testing.B) {
			b.SetBytes(int64(len(content)))
			f, size := new(frame), len(content)/k.lanes
			for b.Loop() {
				var batch []*work
				for i := range k.lanes {
					batch = append(batch, &work{left: content[size*i:]})
				}
				for range size / piece {
					k.hash(f, batch, piece)
				}
			}
		})
	}
}

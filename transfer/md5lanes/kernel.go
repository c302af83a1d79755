package md5lanes

import (
	"bytes"
	"crypto/md5"
	"encoding"
	"encoding/binary"
	"hash"
	"math"
	"time"
	"unsafe"
)

const (
	minVectorLanes = 4  // the number of lanes in the narrowest vector kernel
	maxLanes       = 16 // the number of lanes in the widest kernel
)

// frame holds the arguments of a kernel. gen.go depends on its layout.
type frame struct {
	state [4][maxLanes]uint32
	data  [maxLanes]unsafe.Pointer
}

// kernel is an assembly function that hashes the same number of blocks, at least one, in each of
// its lanes. It takes equally long however many of them are used.
type kernel struct {
	name  string
	lanes int
	run   func(f *frame, blocks int)
}

// work is the state of one hash, together with whole blocks that must be added to it.
type work struct {
	state [4]uint32
	left  []byte
}

// hash adds the next n bytes to each of the given hashes, in several runs if there are more of them
// than lanes. n must be a positive multiple of the block size. f is scratch space.
func (k kernel) hash(f *frame, batch []*work, n int) {
	for len(batch) > 0 {
		run := batch[:min(len(batch), k.lanes)]
		batch = batch[len(run):]
		for i := range k.lanes {
			w := run[min(i, len(run)-1)] // unused lanes repeat the last one
			f.data[i] = unsafe.Pointer(&w.left[:n][0])
			for row, word := range w.state {
				f.state[row][i] = word
			}
		}
		k.run(f, n/md5.BlockSize)
		for i, w := range run {
			w.left = w.left[n:]
			for row := range w.state {
				w.state[row] = f.state[row][i]
			}
		}
	}
	clear(f.data[:]) // do not keep the callers' buffers alive
}

// selfTest reports whether the kernel agrees with crypto/md5. It guards against unexpected
// processor behavior, and against a change in how crypto/md5 marshals its state.
func (k kernel) selfTest() bool {
	const size = 3 * md5.BlockSize
	content := make([]byte, size*k.lanes)
	for i := range content {
		content[i] = byte(i * i >> 3)
	}
	if state, err := md5.New().(encoding.BinaryAppender).AppendBinary(nil); err != nil || len(state) != stateSize {
		return false
	}
	var scratch marshaled
	batch := make([]*work, k.lanes)
	for i := range batch {
		batch[i] = &work{scratch.load(md5.New()), content[size*i:]}
	}
	k.hash(new(frame), batch, size)
	for i, w := range batch {
		h, want := md5.New(), md5.Sum(content[size*i:][:size])
		scratch.load(h)
		if scratch.store(h, w.state, size) != nil || !bytes.Equal(h.Sum(nil), want[:]) {
			return false
		}
	}
	return true
}

// The kernels are timed on timedSize bytes in each lane. The shortest of timedRuns runs counts,
// because some runs are interrupted, and the first ones wait for the vector units to power up.
const (
	timedSize = 2 << 10
	timedRuns = 12
)

// timeKernels returns how long each kernel takes for timedSize bytes. Processors with the same
// instructions differ too much for a fixed order. For example, a narrow vector is as fast as a
// scalar register on Skylake, but half as fast on Zen 5.
func timeKernels(kernels []kernel) []time.Duration {
	f, content := new(frame), make([]byte, timedSize)
	for i := range f.data {
		f.data[i] = unsafe.Pointer(&content[0])
	}
	times := make([]time.Duration, len(kernels))
	for run := range timedRuns {
		for i, k := range kernels {
			began := time.Now()
			k.run(f, timedSize/md5.BlockSize)
			if took := time.Since(began); run == 0 || took < times[i] {
				times[i] = took
			}
		}
	}
	for i, k := range kernels {
		// Two scalar streams fill the integer units, so they lose the most once the core's other
		// hardware thread is busy, as it usually is during a copy.
		if k.name == "scalar2" {
			times[i] += times[i] / 6
		}
	}
	return times
}

// kernelTable holds the fastest kernel for each number of streams.
type kernelTable struct {
	best [maxLanes + 1]kernel
	// fullSpeed is the largest number of streams that share a core at nearly the speed of one.
	fullSpeed int
}

// newKernelTable chooses among kernels, which are ordered from narrow to wide and take the given
// times. A wider kernel must be clearly faster, because it may lower the processor's clock rate.
func newKernelTable(kernels []kernel, times []time.Duration) *kernelTable {
	t := new(kernelTable)
	var costs [maxLanes + 1]float64
	for streams := 1; streams <= maxLanes; streams++ {
		costs[streams] = math.Inf(1)
		for i, k := range kernels {
			// If a narrower vector holds all streams, only timing noise can make k look faster.
			if k.lanes/2 >= max(streams, minVectorLanes) {
				break
			}
			runs := (streams + k.lanes - 1) / k.lanes
			// A clock that is too coarse to time the kernels makes them look equally fast.
			if cost := float64(runs) * float64(max(times[i], 1)); cost < 0.95*costs[streams] {
				t.best[streams], costs[streams] = k, cost
			}
		}
		if costs[streams] <= 1.3*costs[1] {
			t.fullSpeed = streams
		}
	}
	return t
}

// crypto/md5 marshals a hash as a magic string, four state words, the partial block and the total
// length.
const (
	stateAt   = 4
	lengthAt  = stateAt + md5.Size + md5.BlockSize
	stateSize = lengthAt + 8
)

// marshaled gives access to the state of a crypto/md5 hash.
type marshaled [stateSize]byte

// load returns the state words of h.
func (m *marshaled) load(h hash.Hash) (words [4]uint32) {
	_, _ = h.(encoding.BinaryAppender).AppendBinary(m[:0]) // selfTest has checked the result
	for i := range words {
		words[i] = binary.BigEndian.Uint32(m[stateAt+4*i:])
	}
	return words
}

// store sets the state of h, after n more bytes have been hashed since load.
func (m *marshaled) store(h hash.Hash, words [4]uint32, n int) error {
	for i, w := range words {
		binary.BigEndian.PutUint32(m[stateAt+4*i:], w)
	}
	binary.BigEndian.PutUint64(m[lengthAt:], binary.BigEndian.Uint64(m[lengthAt:])+uint64(n))
	return h.(encoding.BinaryUnmarshaler).UnmarshalBinary(m[:])
}

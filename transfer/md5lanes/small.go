package md5lanes

import (
	"crypto/md5"
	"hash"
	"runtime"
	"slices"
	"sync"
)

// minSmallSize is the smallest input, in bytes, for which a smallBatcher saves more than it costs.
const minSmallSize = 2 << 10

// smallBatcher hashes inputs that take too little time to be worth a wait. A caller queues its input
// and yields the processor once. The first caller to run again hashes all queued inputs, so the lanes
// fill exactly when goroutines are competing for the processors.
type smallBatcher struct {
	kernels *kernelTable

	mu    sync.Mutex
	queue []*smallInput
}

// smallInput is one caller's request.
type smallInput struct {
	work
	taken  bool           // a caller has removed the input from the queue; guarded by smallBatcher.mu
	hashed sync.WaitGroup // done when work has no blocks left

	// The remaining fields are scratch space for the input's own goroutine.
	plain hash.Hash
	saved marshaled
	frame frame
}

var smallInputs = sync.Pool{New: func() any { return &smallInput{plain: md5.New()} }}

// sum returns the MD5 of p, which must be at least one block long.
func (b *smallBatcher) sum(p []byte) [md5.Size]byte {
	in := smallInputs.Get().(*smallInput)
	defer smallInputs.Put(in)
	whole := len(p) - len(p)%md5.BlockSize
	in.plain.Reset()
	in.state, in.left, in.taken = in.saved.load(in.plain), p[:whole], false
	in.hashed.Add(1)

	if b.enqueue(in) < maxLanes {
		runtime.Gosched()
	}
	b.hash(&in.frame, b.take(in, make([]*smallInput, 0, maxLanes)))
	in.hashed.Wait()

	in.left = nil
	if err := in.saved.store(in.plain, in.state, whole); err != nil {
		panic(err) // cannot fail for a state that the hash itself marshaled
	}
	in.plain.Write(p[whole:])
	return [md5.Size]byte(in.plain.Sum(in.saved[:0]))
}

// enqueue adds an input to the queue, and returns the queue's length.
func (b *smallBatcher) enqueue(in *smallInput) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.queue = append(b.queue, in)
	return len(b.queue)
}

// take moves all queued inputs to batch, unless another caller has already taken own.
func (b *smallBatcher) take(own *smallInput, batch []*smallInput) []*smallInput {
	b.mu.Lock()
	defer b.mu.Unlock()
	if own.taken {
		return batch
	}
	for _, in := range b.queue {
		in.taken = true
	}
	batch = append(batch, b.queue...)
	b.queue = b.queue[:0]
	return batch
}

// hash hashes the inputs and wakes their callers. The kernel gets narrower as short inputs end.
func (b *smallBatcher) hash(f *frame, batch []*smallInput) {
	works := make([]*work, 0, maxLanes)
	for _, in := range batch {
		works = append(works, &in.work)
	}
	for len(works) > 0 {
		n := len(works[0].left)
		for _, w := range works {
			n = min(n, len(w.left))
		}
		b.kernels.best[min(len(works), maxLanes)].hash(f, works, n)
		works = slices.DeleteFunc(works, func(w *work) bool { return len(w.left) == 0 })
	}
	for _, in := range batch {
		in.hashed.Done()
	}
}

package checksum

import (
	"sync"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// maxDeferred is the number of buffers at which a batch starts. Package md5lanes has that many lanes.
const maxDeferred = 16

// MD5Batcher postpones the MD5s of buffers until one of them is needed, and then computes them all.
// Package md5lanes hashes eight buffers in little more CPU time than one. The zero value is ready to
// use, and is safe for concurrent use.
type MD5Batcher struct {
	mu      sync.Mutex
	start   chan struct{} // closed to start the open batch; nil if no buffer is waiting
	waiting int           // the number of buffers in the open batch
}

// Defer adds content to the open batch, and returns a function that waits for its MD5. The caller must
// call that function at least once before it modifies or releases content. maxBuffers is the number of
// buffers that can exist at once. A batch of that size starts, because waiting could not add to it.
func (b *MD5Batcher) Defer(content []byte, maxBuffers int) (wait func() store.Checksums) {
	start, full := b.join(min(maxBuffers, maxDeferred))
	var sums store.Checksums
	var hashing sync.WaitGroup
	hashing.Go(func() {
		<-start
		sums = Sum(Set{MD5: true}, content)
	})
	if full {
		b.begin(start)
	}
	return func() store.Checksums {
		b.begin(start)
		hashing.Wait()
		return sums
	}
}

// join counts one more buffer in the open batch.
func (b *MD5Batcher) join(capacity int) (start chan struct{}, full bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.start == nil {
		b.start, b.waiting = make(chan struct{}), 0
	}
	b.waiting++
	return b.start, b.waiting >= capacity
}

// begin starts a batch, unless it has started already.
func (b *MD5Batcher) begin(start chan struct{}) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.start == start {
		close(start)
		b.start = nil
	}
}

package workpool

import (
	"runtime"
	"sync"
)

// A Collector gathers small pieces of work, so that one goroutine can process several of them.
//
// If the work is limited by the processors, running each of its stages for many pieces in a row is
// much cheaper than running a goroutine for each piece, because the stack and the code stay in the
// caches.

// The limits of a bundle. Its content should fit in the cache of one core.
const (
	MaxBundleItems = 32
	MaxBundleBytes = 256 << 10
)

// Collector forms bundles of items. It starts a goroutine for the first item of a bundle, and adds
// further items only while that goroutine waits for a processor. Bundles are thus large only if the
// processors are busy. A Collector is safe for concurrent use.
type Collector[T any] struct {
	process func([]T)

	mu   sync.Mutex
	open *bundle[T] // the bundle that new items join; nil if there is none
}

type bundle[T any] struct {
	items []T
	bytes int64
}

// NewCollector returns a Collector that calls process in a new goroutine for each bundle.
func NewCollector[T any](process func([]T)) *Collector[T] {
	return &Collector[T]{process: process}
}

// Add adds an item with the given size in bytes to a bundle. It does not block.
func (c *Collector[T]) Add(item T, size int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.open == nil || len(c.open.items) == MaxBundleItems || c.open.bytes+size > MaxBundleBytes {
		c.open = &bundle[T]{items: make([]T, 0, MaxBundleItems)}
		go c.run(c.open)
	}
	c.open.items = append(c.open.items, item)
	c.open.bytes += size
}

// run closes b to new items and processes it.
func (c *Collector[T]) run(b *bundle[T]) {
	runtime.Gosched() // let the goroutines that are ready add their items
	c.mu.Lock()
	if c.open == b {
		c.open = nil
	}
	c.mu.Unlock()
	c.process(b.items)
}

package streamparts

import (
	"context"
	"runtime/debug"
)

// By default, the parts in memory total defaultWindow bytes, but there are at least minBuffers.
const (
	defaultWindow = 96 << 20
	minBuffers    = 4
)

// Buffers allocates and reuses the buffers of a stream's parts. Unlike the engine's pool, it lets one
// part have all of the memory, because a part of a stream cannot be read again.
type Buffers struct {
	memory      int64
	concurrency int

	size      int64 // the size of each buffer, in bytes
	allocated int
	free      chan []byte // its capacity is the maximum number of buffers
}

// NewBuffers returns buffers that total at most memory bytes. concurrency limits their number, and 0
// selects the default.
func NewBuffers(memory int64, concurrency int) *Buffers {
	return &Buffers{memory: memory, concurrency: concurrency}
}

// Get waits for a buffer of the given size, which must fit in the memory. Calls must not overlap.
func (b *Buffers) Get(ctx context.Context, size int64) ([]byte, error) {
	if size != b.size {
		if err := b.resize(ctx, size); err != nil {
			return nil, err
		}
	}
	if len(b.free) == 0 && b.allocated < cap(b.free) {
		b.allocated++
		return make([]byte, size), nil
	}
	return b.awaitFree(ctx)
}

// Put releases a buffer, which may have been shortened. It is safe for concurrent use.
func (b *Buffers) Put(buf []byte) { b.free <- buf[:cap(buf)] }

func (b *Buffers) awaitFree(ctx context.Context) ([]byte, error) {
	select {
	case buf := <-b.free:
		return buf, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// resize waits for all buffers of the old size and frees them, so that the two sizes never add up.
func (b *Buffers) resize(ctx context.Context, size int64) error {
	for ; b.allocated > 0; b.allocated-- {
		if _, err := b.awaitFree(ctx); err != nil {
			return err
		}
	}
	if b.size > 0 {
		debug.FreeOSMemory()
	}
	count := int64(b.concurrency)
	if count == 0 {
		count = max(defaultWindow/size, minBuffers)
	}
	b.size, b.free = size, make(chan []byte, min(count, b.memory/size))
	return nil
}

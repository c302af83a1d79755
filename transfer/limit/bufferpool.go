package limit

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

// BufferPool is a pool of buffers with a memory budget. The budget can change while the pool is in
// use. Jobs share it as they share Slots, each through its own view; see Join.
type BufferPool struct {
	*buffers
	job string // the job that this view's buffers are charged to
}

// buffers is the state that all views of a BufferPool share.
type buffers struct {
	sem *fairSemaphore
	// parts limits how much of the budget whole parts may use, so that small buffers never have to
	// wait for them.
	parts     *fairSemaphore
	total     atomic.Int64
	windows   atomic.Int64 // the bytes that read-ahead windows use
	rest      atomic.Int64 // until this Unix time in nanoseconds, parts do not wait for memory
	pools     atomic.Pointer[pools]
	softLimit softLimit
	// saturations counts the calls of Widen with a load that saturated the processors.
	saturations atomic.Int64
}

// pools holds idle buffers by size class.
type pools [poolClasses]chan []byte

// The size classes are the powers of two from 4 KiB (class 0) to 32 MiB.
const (
	poolClasses = 14
	MinBuffer   = 4 << 10
	maxPooled   = 4096 // the maximum number of idle buffers per class
	MinMemory   = 8 << 20
)

// NewBufferPool returns a pool with a budget of total bytes, or 8 MiB if that is more.
func NewBufferPool(total int64) *BufferPool {
	m := &BufferPool{buffers: &buffers{sem: newFairSemaphore(0), parts: newFairSemaphore(0)}}
	m.Resize(total)
	return m
}

// Join returns the view of the pool for a task, which must call leave when it ends. The job lends its
// buffers to others while the activity shows no progress.
func (m *BufferPool) Join(t Tenant, activity *Activity) (view *BufferPool, leave func()) {
	m.sem.join(t, activity)
	m.parts.join(t, activity)
	return &BufferPool{m.buffers, t.Job}, func() {
		m.sem.leave(t.Job)
		m.parts.leave(t.Job)
	}
}

// Resize changes the budget to total bytes, or 8 MiB if that is more. If more than the new budget
// is in use, no further buffers are issued until enough have been returned.
func (m *BufferPool) Resize(total int64) { m.SetBudget(total, false) }

// SetBudget is like Resize, but also enables GrowOnDemand if onDemand is true. Calling it again
// with the same arguments has no effect.
func (m *BufferPool) SetBudget(total int64, onDemand bool) {
	m.softLimit.mu.Lock()
	defer m.softLimit.mu.Unlock()
	total = max(total, MinMemory)
	if m.total.Swap(total) == total && m.softLimit.on == onDemand {
		return
	}
	p := new(pools)
	for i := range p {
		p[i] = make(chan []byte, min(max(1, int(total/2)/(MinBuffer<<i)), maxPooled))
	}
	m.pools.Store(p)
	if m.softLimit.on = onDemand; onDemand {
		total = min(InitialMemory, total)
	}
	m.setSoftLimit(total)
}

// partsShare returns how much of a budget whole parts may use. The rest is always available for
// small objects and streams.
func partsShare(total int64) int64 { return total / 4 * 3 }

// Overdrawn reports whether parts use more than their share of the budget, which can happen after
// the budget shrinks.
func (m *BufferPool) Overdrawn() bool { return m.parts.state().used > partsShare(m.Total()) }

// Total returns the budget in bytes.
func (m *BufferPool) Total() int64 { return m.total.Load() }

// InUse returns the number of bytes in use. It may exceed Total after the budget has been reduced, or
// while stalled jobs hold buffers.
func (m *BufferPool) InUse() int64 {
	now := m.sem.state()
	return now.used + now.lent
}

// Get waits for n bytes of the budget and returns a buffer of length n, which must be released with
// Put. A request larger than the budget succeeds once nothing else is in use.
func (m *BufferPool) Get(ctx context.Context, n int) ([]byte, error) {
	class, size := classOf(n)
	if err := m.sem.acquire(ctx, m.job, int64(size), false); err != nil {
		return nil, err
	}
	if class < poolClasses {
		select {
		case b := <-m.pools.Load()[class]:
			return b[:n], nil
		default:
		}
	}
	m.trim()
	b := make([]byte, n, size)
	adviseHugePages(b)
	return b, nil
}

// Put releases a buffer that was returned by Get.
func (m *BufferPool) Put(b []byte) {
	class, size := classOf(cap(b))
	if class < poolClasses {
		select {
		case m.pools.Load()[class] <- b:
		default:
		}
	}
	m.sem.release(m.job, int64(size))
}

// TryPart returns a buffer for a whole part, or nil if none becomes available within
// t.PartPatience. After such a timeout, calls do not wait at all for t.PartRest. The buffer must be
// released with PutPart.
func (m *BufferPool) TryPart(ctx context.Context, n int64, now func() time.Time, t *Tuning) []byte {
	return m.part(ctx, n, t, func(size int64) bool { return m.parts.tryAcquire(m.job, size) || m.waitPart(ctx, size, now, t) })
}

// WaitPart is like TryPart, but waits until ctx is done.
func (m *BufferPool) WaitPart(ctx context.Context, n int64, t *Tuning) []byte {
	return m.part(ctx, n, t, func(size int64) bool { return m.parts.acquire(ctx, m.job, size, false) == nil })
}

// part implements TryPart and WaitPart. It returns nil if the part is too large to buffer, or if
// the function acquire cannot reserve the memory from the parts' share of the budget.
func (m *BufferPool) part(ctx context.Context, n int64, t *Tuning, acquire func(size int64) bool) []byte {
	if t.PartPatience <= 0 {
		return nil
	}
	class, size := classOf(int(n))
	if class == poolClasses || int64(size) > partsShare(m.Total()) {
		return nil // too large to pool, or it would leave no memory for others
	}
	if !acquire(int64(size)) {
		return nil
	}
	b, err := m.Get(ctx, int(n))
	if err != nil {
		m.parts.release(m.job, int64(size))
		return nil
	}
	return b
}

// waitPart waits for memory for a part. The timeout is extended while the processors are saturated
// and other parts keep finishing, because streaming more parts would then only add to the load.
func (m *BufferPool) waitPart(ctx context.Context, size int64, now func() time.Time, t *Tuning) bool {
	if now().UnixNano() < m.rest.Load() {
		return false
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		defer cancel()
		m.awaitPartTimeout(ctx, t.PartPatience)
	}()
	if m.parts.acquire(ctx, m.job, size, false) != nil {
		m.rest.Store(now().Add(t.PartRest).UnixNano())
		return false
	}
	return true
}

// awaitPartTimeout returns when ctx is done, or after an interval in which the processors were never
// saturated or no part released its buffer.
func (m *BufferPool) awaitPartTimeout(ctx context.Context, interval time.Duration) {
	for {
		saturations, released := m.saturations.Load(), m.parts.state().released
		if !tick.Sleep(ctx, interval) {
			return
		}
		if m.saturations.Load() == saturations || m.parts.state().released == released {
			return
		}
	}
}

// MaxParts returns how many parts of n bytes can currently have a buffer at the same time.
func (m *BufferPool) MaxParts(n int) int {
	_, size := classOf(n)
	return int(m.parts.state().size / int64(size))
}

// PutPart releases a buffer that was returned by TryPart or WaitPart.
func (m *BufferPool) PutPart(b []byte) {
	_, size := classOf(cap(b))
	m.Put(b)
	m.parts.release(m.job, int64(size))
}

// classOf returns the size class for n bytes and its buffer size. Above the largest class, it
// returns poolClasses and n.
func classOf(n int) (class, size int) {
	size = MinBuffer
	for class = 0; class < poolClasses; class++ {
		if n <= size {
			return class, size
		}
		size <<= 1
	}
	return poolClasses, n
}

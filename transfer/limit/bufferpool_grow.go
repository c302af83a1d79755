package limit

import (
	"sync"
	"time"
)

const (
	// InitialMemory is the initial soft limit in bytes. It is enough for low-latency stores, where
	// more memory would only add page faults and cache misses.
	InitialMemory = 96 << 20
	// If buffers are reused fewer than slowTurnover times per second, they are mostly waiting for a
	// store.
	slowTurnover = 8

	// coreMemory is the number of bytes in buffers that keep one core busy if the stores are near.
	coreMemory = 24 << 20
	// coreRate is roughly the number of bytes per second that a core copies and verifies.
	coreRate = 200 << 20
	// maxLatency caps the latency that Provide allows for. Beyond it, Widen decides from the load.
	maxLatency = 200 * time.Millisecond
)

// softLimit holds the state for adjusting how much of a BufferPool's budget is available.
type softLimit struct {
	mu       sync.Mutex
	on       bool
	checked  time.Time
	released int64 // the total number of bytes that had been released at the latest check
	waited   bool  // callers were waiting at the latest check
}

// GrowOnDemand makes only InitialMemory of the budget available at first, and lets Provide and Widen
// raise that as needed. Resize turns this off.
func (m *BufferPool) GrowOnDemand() { m.SetBudget(m.Total(), true) }

// setSoftLimit makes size bytes available to working jobs. The buffers of stalled jobs may take the
// total to twice the budget, plus MinMemory for each such job.
func (m *BufferPool) setSoftLimit(size int64) {
	m.sem.resize(capacity{size: size, ceiling: 2 * m.Total(), floor: MinMemory})
	m.parts.resize(capacity{size: partsShare(size), ceiling: 2 * partsShare(m.Total()), floor: partsShare(MinMemory)})
}

// Provide raises the soft limit to the memory that keeps the given number of cores busy, if each
// buffer also spends the given time waiting for responses.
func (m *BufferPool) Provide(cores int, latency time.Duration) {
	waiting := int64(min(latency, maxLatency).Seconds() * coreRate)
	size := max(InitialMemory, int64(cores)*coreMemory) + int64(cores)*waiting
	m.softLimit.mu.Lock()
	defer m.softLimit.mu.Unlock()
	size = min(size, m.Total())
	if size > m.sem.state().size {
		m.setSoftLimit(size)
	}
}

// Widen doubles the soft limit, at most once per second, if callers have been waiting for buffers
// since the previous check, the buffers in use are mostly waiting for stores, and the machine is not
// busy. It also records whether the processors are saturated, for awaitPartTimeout.
func (m *BufferPool) Widen(load Load) {
	if load.saturated() {
		m.saturations.Add(1)
	}
	r := &m.softLimit
	r.mu.Lock()
	defer r.mu.Unlock()
	span := time.Since(r.checked)
	if span < time.Second {
		return
	}
	now := m.sem.state()
	slow := float64(now.released-r.released) < slowTurnover*float64(now.used)*span.Seconds()
	// At the first check with waiting callers, the load may still be that of a listing.
	waited := r.waited
	r.checked, r.released, r.waited = time.Now(), now.released, m.Waiting() > 0
	if span < 2*time.Second && slow && waited && r.waited && !load.Busy() {
		m.setSoftLimit(min(2*now.size, m.Total()))
	}
}

// Waiting returns the number of callers that are waiting for a buffer.
func (m *BufferPool) Waiting() int { return m.sem.state().waiting + m.parts.state().waiting }

// trim drops idle buffers, largest first, until their total fits in the budget. Each size class has
// its own pool, so changing object sizes could otherwise retain several times the budget.
func (m *BufferPool) trim() {
	over, pools := -m.sem.state().size, m.pools.Load()
	for class, pool := range pools {
		over += int64(len(pool)) * (MinBuffer << class)
	}
	for class := poolClasses - 1; class >= 0 && over > 0; {
		select {
		case b := <-pools[class]:
			over -= int64(cap(b))
		default:
			class--
		}
	}
}

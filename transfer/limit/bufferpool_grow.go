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
)

// softLimit holds the state for adjusting how much of a BufferPool's budget is available.
type softLimit struct {
	mu       sync.Mutex
	on       bool
	checked  time.Time
	released int64 // the total number of bytes that had been released at the latest check
}

// GrowOnDemand makes only InitialMemory of the budget available at first, and lets Widen raise that
// as needed. Resize turns this off.
func (m *BufferPool) GrowOnDemand() { m.SetBudget(m.Total(), true) }

func (m *BufferPool) setSoftLimit(size int64) {
	m.sem.resize(size)
	m.parts.resize(partsShare(size))
}

// Widen doubles the soft limit, at most once per second, if callers are waiting for buffers, the
// buffers in use are mostly waiting for stores, and the machine is not busy. It also records whether
// the processors are saturated, for awaitPartTimeout.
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
	r.checked, r.released = time.Now(), now.released
	if span < 2*time.Second && slow && m.Waiting() > 0 && !load.Busy() {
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

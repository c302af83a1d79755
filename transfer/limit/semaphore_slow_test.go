//go:build integration

package limit

import (
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/seeds"
)

// TestMemoryHoldsWhileItChanges has many take and put back buffers while the size goes up and down: it is never passed but by
// what is larger than all of it, nobody waits for ever, and at the end nothing is held.
func TestMemoryHoldsWhileItChanges(t *testing.T) {
	seed := seeds.For(t)
	m := NewBufferPool(32 << 20)
	var users sync.WaitGroup
	var taken atomic.Int64
	for i := range 16 {
		random := rand.New(rand.NewPCG(seed, uint64(i)))
		users.Go(func() {
			for range 300 {
				n := 1 + random.IntN(12<<20)
				b, err := m.Get(t.Context(), n)
				if err != nil || len(b) != n {
					t.Errorf("%d bytes of %d: %v", len(b), n, err)
					return
				}
				taken.Add(1)
				m.Put(b)
			}
		})
	}
	random := rand.New(rand.NewPCG(seed, 99))
	done := make(chan struct{})
	go func() { users.Wait(); close(done) }()
	for over, before := time.Tick(time.Minute), int64(0); ; {
		m.Resize(int64(8+random.IntN(56)) << 20)
		m.sem.mu.Lock()
		if m.sem.used > 64<<20 {
			t.Errorf("%d bytes are held", m.sem.used)
		}
		m.sem.mu.Unlock()
		select {
		case <-done:
			if m.sem.used != 0 || taken.Load() != 16*300 {
				t.Errorf("%d bytes are still held after %d buffers", m.sem.used, taken.Load())
			}
			return
		case <-over:
			if taken.Load() == before {
				t.Fatal("somebody waits for ever")
			}
			before = taken.Load()
		default:
		}
	}
}

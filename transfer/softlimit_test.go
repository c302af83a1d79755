package transfer

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestSoftLimitGrowsWhereItHelps(t *testing.T) {
	for name, c := range map[string]struct {
		held time.Duration
		load Load
		want int64
	}{
		"far store":    {time.Second, Load{}, 300 << 20},
		"near store":   {30 * time.Millisecond, Load{}, InitialMemory},
		"busy machine": {time.Second, Load{Machine: 1}, InitialMemory},
	} {
		synctest.Test(t, func(t *testing.T) {
			m, end := NewMemory(300<<20), time.Now().Add(5*time.Second)
			m.GrowOnDemand()
			var users sync.WaitGroup
			for range 64 {
				users.Go(func() {
					for time.Now().Before(end) && m.sem.acquire(t.Context(), 16<<20) == nil {
						time.Sleep(c.held)
						m.widen(c.load)
						m.sem.release(16 << 20)
					}
				})
			}
			users.Wait()
			if got := m.sem.state().size; got != c.want {
				t.Errorf("%s: %d MiB, want %d", name, got>>20, c.want>>20)
			}
		})
	}
}

func TestIdleBuffersStayWithinTheBudget(t *testing.T) {
	m := NewMemory(leastMemory)
	for size := smallestPool; size <= leastMemory/2; size *= 2 {
		var held [][]byte
		for range leastMemory / size {
			b, _ := m.Get(t.Context(), size)
			held = append(held, b)
		}
		for _, b := range held {
			m.Put(b)
		}
	}
	m.Get(t.Context(), leastMemory) // whoever allocates makes room
	idle := 0
	for class, pool := range m.pools.Load() {
		idle += len(pool) * (smallestPool << class)
	}
	if idle == 0 || idle > leastMemory {
		t.Errorf("%d bytes are kept of a budget of %d", idle, leastMemory)
	}
}

func TestSoftLimitEndsAndReturns(t *testing.T) {
	const own = 1 << 30
	m := NewMemory(own)
	set := func(total int64, onDemand bool, want int64) {
		t.Helper()
		m.SetBudget(total, onDemand)
		if got := m.sem.state().size; got != want {
			t.Errorf("%d MiB are given out, want %d", got>>20, want>>20)
		}
	}
	set(own/2, false, own/2)
	set(own, true, InitialMemory)
	m.giveOut(2 * InitialMemory)
	set(own, true, 2*InitialMemory)
	set(own, false, own)
}

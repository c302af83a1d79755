package limit

import (
	"fmt"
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
			m, end := NewBufferPool(300<<20), time.Now().Add(5*time.Second)
			m.GrowOnDemand()
			var users sync.WaitGroup
			for range 64 {
				users.Go(func() {
					for time.Now().Before(end) && m.sem.acquire(t.Context(), "", 16<<20, false) == nil {
						time.Sleep(c.held)
						m.Widen(c.load)
						m.sem.release("", 16<<20)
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

func TestProvideFollowsCoresAndLatency(t *testing.T) {
	for _, c := range []struct {
		cores        int
		latency      time.Duration
		budget, want int64 // in MiB
	}{
		{2, 0, 1024, 96}, {2, 100 * time.Millisecond, 1024, 136}, {2, time.Minute, 1024, 176}, {2, time.Minute, 128, 128},
		{32, 0, 4096, 768}, {32, 100 * time.Millisecond, 4096, 1408},
	} {
		m := NewBufferPool(c.budget << 20)
		m.GrowOnDemand()
		m.Provide(c.cores, c.latency)
		m.Provide(c.cores, 0) // a job with a nearer store takes nothing away
		if got := m.sem.state().size >> 20; got != c.want {
			t.Errorf("Provide(%d, %v) allows %d of %d MiB, want %d", c.cores, c.latency, got, c.budget, c.want)
		}
	}
}

func TestWidenIgnoresTheLoadFromBeforeTheWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := NewBufferPool(1 << 30)
		m.GrowOnDemand()
		m.Widen(Load{})
		for range 2 {
			go m.sem.acquire(t.Context(), "", InitialMemory, false)
		}
		for _, want := range []int64{InitialMemory, 2 * InitialMemory} {
			time.Sleep(time.Second)
			m.Widen(Load{})
			if got := m.sem.state().size; got != want {
				t.Errorf("Widen allows %d MiB, want %d", got>>20, want>>20)
			}
		}
	})
}

func TestIdleBuffersStayWithinTheBudget(t *testing.T) {
	m := NewBufferPool(MinMemory)
	for size := MinBuffer; size <= MinMemory/2; size *= 2 {
		var held [][]byte
		for range MinMemory / size {
			b, _ := m.Get(t.Context(), size)
			held = append(held, b)
		}
		for _, b := range held {
			m.Put(b)
		}
	}
	m.Get(t.Context(), MinMemory) // whoever allocates makes room
	idle := 0
	for class, pool := range m.pools.Load() {
		idle += len(pool) * (MinBuffer << class)
	}
	if idle == 0 || idle > MinMemory {
		t.Errorf("%d bytes are kept of a budget of %d", idle, MinMemory)
	}
}

func TestSoftLimitEndsAndReturns(t *testing.T) {
	const own = 1 << 30
	m := NewBufferPool(own)
	set := func(total int64, onDemand bool, want int64) {
		t.Helper()
		m.SetBudget(total, onDemand)
		if got := m.sem.state().size; got != want {
			t.Errorf("%d MiB are given out, want %d", got>>20, want>>20)
		}
	}
	set(own/2, false, own/2)
	set(own, true, InitialMemory)
	m.setSoftLimit(2 * InitialMemory)
	set(own, true, 2*InitialMemory)
	set(own, false, own)
}

// What does not fit, or not soon, is streamed, and nobody else waits for it.
func TestPartMemoryIsBounded(t *testing.T) {
	m := NewBufferPool(8 << 20)
	at := time.Unix(1e9, 0)
	now := func() time.Time { return at }
	tuning := &Tuning{PartPatience: time.Nanosecond, PartRest: time.Minute}
	if b := m.TryPart(t.Context(), 7<<20, now, tuning); b != nil {
		t.Error("a part took more than its share")
	}
	var held [][]byte
	for range 6 {
		b := m.TryPart(t.Context(), 1<<20, now, tuning)
		if b == nil {
			t.Fatal("no memory for a part")
		}
		held = append(held, b)
	}
	if b := m.TryPart(t.Context(), 1<<20, now, tuning); b != nil {
		t.Error("parts took more than their share")
	}
	tuning.PartPatience = time.Hour // which nobody spends now: the last wait was in vain
	if b := m.TryPart(t.Context(), 1<<20, now, tuning); b != nil {
		t.Error("parts took more than their share")
	}
	at = at.Add(2 * time.Minute)
	got := make(chan []byte)
	go func() { got <- m.TryPart(t.Context(), 1<<20, now, tuning) }()
	m.PutPart(held[0])
	if held[0] = <-got; held[0] == nil {
		t.Error("a part did not wait for memory")
	}
	small, err := m.Get(t.Context(), 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	m.Put(small)
	for _, b := range held {
		m.PutPart(b)
	}
	if !m.sem.tryAcquire("", m.Total()) || !m.parts.tryAcquire("", m.Total()/4*3) {
		t.Error("memory was not given back")
	}
}

func TestPartWaitsLongerWhileTheProcessorsAreSaturated(t *testing.T) {
	saturated := Load{Cores: 2, Running: 0.6, Machine: 1}
	for name, c := range map[string]struct {
		load     Load
		releases int // the number of buffers that other parts release, one per second
		buffered bool
	}{
		"saturated":              {saturated, 4, true},
		"the other parts hang":   {saturated, 1, false},
		"idle":                   {Load{Cores: 2, Running: 0.6, Machine: 0.3}, 4, false},
		"busy with another task": {Load{Cores: 2, Running: 0.1, Machine: 1}, 4, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			m, tuning := NewBufferPool(8<<20), &Tuning{PartPatience: 1500 * time.Millisecond}
			var held [][]byte
			for range 6 {
				held = append(held, m.TryPart(t.Context(), 1<<20, time.Now, tuning))
			}
			got := make(chan []byte, 1)
			go func() { got <- m.TryPart(t.Context(), 4<<20, time.Now, tuning) }()
			for i := range 10 {
				time.Sleep(time.Second)
				m.Widen(c.load)
				if i < c.releases {
					m.PutPart(held[i])
				}
			}
			if len(got) == 0 {
				t.Fatalf("%s: TryPart is still waiting after 10s", name)
			}
			if buffered := <-got != nil; buffered != c.buffered {
				t.Errorf("%s: TryPart returned a buffer = %t, want %t", name, buffered, c.buffered)
			}
		})
	}
}

func TestStalledJobsLendTheirBuffers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const budget, stalled = 32 << 20, 20
		pool := NewBufferPool(budget)
		for i := range stalled {
			view, _ := pool.Join(Tenant{Job: fmt.Sprint("hangs", i), Priority: 1}, new(Activity))
			go func() {
				for {
					if _, err := view.Get(t.Context(), 1<<20); err != nil {
						return
					}
				}
			}()
			time.Sleep(time.Minute)
		}
		if got, most := pool.InUse(), int64(2*budget+stalled*MinMemory); got > most {
			t.Errorf("stalled jobs hold %d MiB, want at most %d", got>>20, most>>20)
		}
		activity := new(Activity)
		view, leave := pool.Join(Tenant{Job: "healthy"}, activity)
		defer leave()
		began := time.Now()
		for range 100 {
			b, _ := view.Get(t.Context(), 4<<20)
			time.Sleep(100 * time.Millisecond)
			activity.Moved()
			view.Put(b)
		}
		if took := time.Since(began); took > 12*time.Second {
			t.Errorf("the healthy job took %v for 10s of work", took)
		}
	})
}

func TestMaxPartsCountsWholeBuffers(t *testing.T) {
	pool := NewBufferPool(96 << 20)
	for part, want := range map[int]int{16 << 20: 4, 9 << 20: 4, 8 << 20: 9, 128 << 20: 0} {
		if got := pool.MaxParts(part); got != want {
			t.Errorf("MaxParts(%d) = %d, want %d", part, got, want)
		}
	}
}

package workpool

import (
	"math/rand/v2"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// The test also fails if a worker outlives its pool, because synctest waits for all goroutines.
func TestEachItemRunsOnceAndWaitsForNoOther(t *testing.T) {
	type item struct {
		added time.Time
		takes time.Duration
		runs  atomic.Int32
	}
	for seed := range uint64(20) {
		synctest.Test(t, func(t *testing.T) {
			p := New(func(it *item) {
				if waited := time.Since(it.added); waited > 0 {
					t.Errorf("seed %d: an item started after %v, want no delay", seed, waited)
				}
				time.Sleep(it.takes)
				it.runs.Add(1)
			})
			random, items := rand.New(rand.NewPCG(seed, 0)), make([]item, 1000)
			for i := range items {
				if random.IntN(200) == 0 {
					time.Sleep(time.Second)
				}
				items[i].added, items[i].takes = time.Now(), time.Duration(random.IntN(3))*time.Second
				p.Add(&items[i])
			}
			p.Close()
			time.Sleep(time.Minute)
			for i := range items {
				if runs := items[i].runs.Load(); runs != 1 {
					t.Fatalf("seed %d: item %d ran %d times, want once", seed, i, runs)
				}
			}
		})
	}
}

func TestPoolKeepsFewWorkers(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	for takes, want := range map[time.Duration]int{0: maxIdle / 2, time.Second: maxIdle} {
		synctest.Test(t, func(t *testing.T) {
			var running sync.WaitGroup
			p := New(func(d time.Duration) {
				time.Sleep(d)
				running.Done()
			})
			defer p.Close()
			for range 4 * maxIdle {
				running.Add(1)
				p.Add(takes)
			}
			running.Wait()
			synctest.Wait()
			if got := len(p.idle); got == 0 || got > want {
				t.Errorf("items that take %v left %d idle workers, want 1 to %d", takes, got, want)
			}
		})
	}
}

package workpool

import (
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"
)

func TestLoneItemIsProcessedWithoutWaitingForOthers(t *testing.T) {
	processed := make(chan []int)
	c := NewCollector(func(items []int) { processed <- items })
	for i := range 3 {
		c.Add(i, 1)
		if got := <-processed; !slices.Equal(got, []int{i}) {
			t.Errorf("Add(%d) formed the bundle %v, want only that item", i, got)
		}
	}
}

func TestEveryItemIsInOneBundleWithinTheLimits(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	for seed := range uint64(8) {
		procs := 1 + int(seed%2)
		runtime.GOMAXPROCS(procs)
		random, processed := rand.New(rand.NewPCG(seed, 0)), make(chan []int)
		c := NewCollector(func(items []int) { processed <- items })
		sizes := map[int]int64{}
		for i := range 2000 {
			sizes[i] = random.Int64N(MaxBundleBytes >> seed)
			c.Add(i, sizes[i])
		}
		largest := 0
		for len(sizes) > 0 {
			items, bytes := <-processed, int64(0)
			for _, i := range items {
				size, pending := sizes[i]
				if !pending {
					t.Fatalf("seed %d: item %d was processed twice", seed, i)
				}
				bytes += size
				delete(sizes, i)
			}
			if len(items) > MaxBundleItems || bytes > MaxBundleBytes {
				t.Errorf("seed %d: a bundle has %d items and %d B, want at most %d and %d", seed, len(items), bytes, MaxBundleItems, MaxBundleBytes)
			}
			largest = max(largest, len(items))
		}
		if procs == 1 && largest < 2 {
			t.Errorf("seed %d: the largest bundle has %d items, want several while the only processor is busy", seed, largest)
		}
	}
}

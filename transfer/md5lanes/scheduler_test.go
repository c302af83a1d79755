package md5lanes

import (
	"crypto/md5"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// load describes streams that alternate between I/O and hashing.
type load struct {
	streams, writes, size int
	io                    time.Duration // the mean time between the writes of a stream
	chain                 bool
	objects               bool          // each write belongs to a new hash, as with Sum
	stall                 time.Duration // the length of the pauses in all I/O, which take a third of the time
}

// sleepingKernels returns kernels that only count blocks and take time: as long as one stream on its
// own for up to fullSpeed lanes, and twice as long for more.
func sleepingKernels(fullSpeed int, blocks *atomic.Int64) *kernelTable {
	slow := func(factor int) func(*frame, int) {
		return func(_ *frame, n int) {
			blocks.Add(int64(n))
			time.Sleep(time.Duration(factor*n*md5.BlockSize) * timePerByte)
		}
	}
	table := &kernelTable{fullSpeed: fullSpeed}
	for streams := range table.best {
		table.best[streams] = kernel{lanes: maxLanes, run: slow(2)}
		if streams <= fullSpeed {
			table.best[streams].run = slow(1)
		}
	}
	return table
}

// simulate runs a load in simulated time, on sleepingKernels. It returns the mean number of
// lanes in use and the elapsed time, relative to that with a core for each stream.
func simulate(t *testing.T, l load, fullSpeed, cores int) (lanes, slowdown float64) {
	t.Helper()
	synctest.Test(t, func(*testing.T) {
		var blocks atomic.Int64
		table := sleepingKernels(fullSpeed, &blocks)
		s, content, began := newScheduler(table, cores), make([]byte, l.size), time.Now()
		var wg sync.WaitGroup
		for stream := range l.streams {
			wg.Go(func() { l.run(s, content, rand.New(rand.NewPCG(1, uint64(stream)))) })
		}
		wg.Wait()
		lanes = float64(l.streams*l.writes*l.size/md5.BlockSize) / float64(blocks.Load())
		slowdown = float64(time.Since(began)) / float64(time.Duration(l.writes)*(l.io+time.Duration(l.size)*timePerByte))
	})
	return lanes, slowdown
}

func (l load) run(s *scheduler, content []byte, random *rand.Rand) {
	var p pace
	if l.chain {
		p.chain = newChainID()
	}
	for range l.writes {
		time.Sleep(time.Duration((0.5 + random.Float64()) * float64(l.io)))
		if l.stall > 0 {
			time.Sleep(time.Until(time.Now().Truncate(3 * l.stall).Add(l.stall)))
		}
		if l.objects {
			p = pace{}
		}
		s.add(md5.New(), content, &p)
	}
}

func TestLanesFillWithoutSlowingStreams(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		name               string
		load               load
		fullSpeed, cores   int
		minLanes, maxDelay float64
	}{
		{"64 parts", load{streams: 64, writes: 100, size: 256 << 10, io: 16 * ms}, 16, 2, 10, 1.4},
		{"64 parts in bursts", load{streams: 64, writes: 100, size: 256 << 10, io: 16 * ms, stall: 10 * ms}, 16, 2, 12, 1.5},
		{"64 objects", load{streams: 64, writes: 30, size: 1 << 20, io: 60 * ms, objects: true}, 16, 2, 5, 1.3},
		{"20 fast parts", load{streams: 20, writes: 100, size: 256 << 10, io: ms}, 16, 8, 4, 1.4},
		{"one stream", load{streams: 1, writes: 200, size: 256 << 10, io: 4 * ms}, 16, 2, 1, 1.05},
		{"one object at a time", load{streams: 1, writes: 200, size: 256 << 10, io: ms, objects: true}, 16, 2, 1, 1.05},
		{"four objects at a time", load{streams: 4, writes: 200, size: 1 << 20, io: 2 * ms, objects: true}, 16, 2, 2, 1.4},
		{"two busy chains share a core", load{streams: 2, writes: 100, size: 1 << 20, chain: true}, 2, 2, 1.7, 1.15},
		{"eight busy chains use spare cores", load{streams: 8, writes: 100, size: 1 << 20, chain: true}, 2, 16, 1.5, 1.15},
	} {
		lanes, slowdown := simulate(t, c.load, c.fullSpeed, c.cores)
		t.Logf("%s: %.1f lanes, %.2f times as long", c.name, lanes, slowdown)
		if lanes < c.minLanes || slowdown > c.maxDelay {
			t.Errorf("%s: %.1f lanes in use and %.2f times as long, want at least %v lanes and at most %v times", c.name, lanes, slowdown, c.minLanes, c.maxDelay)
		}
	}
}

// runChains hashes one chain for each of the given intervals, at which its parts arrive on average.
// Each chain reads a few parts ahead. runChains returns the mean number of lanes in use, and the
// time that the first chain took relative to the arrival of its parts.
func runChains(t *testing.T, intervals ...time.Duration) (lanes, slowdown float64) {
	t.Helper()
	const parts, size = 100, 1 << 20
	synctest.Test(t, func(*testing.T) {
		var blocks atomic.Int64
		s, content, began := newScheduler(sleepingKernels(4, &blocks), 2), make([]byte, size), time.Now()
		var wg sync.WaitGroup
		for i, interval := range intervals {
			arrived := make(chan struct{}, 2)
			wg.Go(func() {
				random := rand.New(rand.NewPCG(1, uint64(i)))
				for range parts {
					time.Sleep(time.Duration((0.5 + random.Float64()) * float64(interval)))
					arrived <- struct{}{}
				}
			})
			wg.Go(func() {
				p := pace{chain: newChainID()}
				for range parts {
					<-arrived
					s.add(md5.New(), content, &p)
				}
				if i == 0 {
					slowdown = float64(time.Since(began)) / float64(parts*interval)
				}
			})
		}
		wg.Wait()
		lanes = float64(len(intervals)*parts*size/md5.BlockSize) / float64(blocks.Load())
	})
	return lanes, slowdown
}

func TestChainsRunInLockstep(t *testing.T) {
	const interval = 5 * time.Millisecond
	lanes, slowdown := runChains(t, interval, interval, interval)
	t.Logf("%.1f lanes, %.2f times as long", lanes, slowdown)
	if lanes < 2.2 || slowdown > 1.1 {
		t.Errorf("runChains() = %.1f lanes and %.2f times as long, want at least 2.2 and at most 1.1", lanes, slowdown)
	}
}

func TestSlowChainDoesNotDelayFastOne(t *testing.T) {
	if _, slowdown := runChains(t, 3*time.Millisecond, 60*time.Millisecond); slowdown > 1.1 {
		t.Errorf("the fast chain took %.2f times as long as its parts took to arrive, want at most 1.1", slowdown)
	}
}

// TestSimulatedClockIsDetected guards the tests of other packages. The runtime panics if goroutines
// in different bubbles share a batch.
func TestSimulatedClockIsDetected(t *testing.T) {
	if simulated(time.Now()) {
		t.Error("simulated(time.Now()) = true on the real clock, want false")
	}
	synctest.Test(t, func(t *testing.T) {
		if !simulated(time.Now()) {
			t.Error("simulated(time.Now()) = false in a bubble, want true")
		}
	})
}

func TestHoldGrowsUntilTheMissedTargetIsReached(t *testing.T) {
	g, now := &newScheduler(sleepingKernels(1, new(atomic.Int64)), 1).wide, time.Now()
	miss := func() time.Duration {
		g.target = 2
		g.lowerTarget(now, time.Second)
		return g.hold.Sub(now)
	}
	runBatch := func(lanes int) {
		g.mu.Lock()
		defer g.mu.Unlock()
		for range lanes {
			l := newLane()
			l.left = make([]byte, md5.BlockSize)
			g.queue = append(g.queue, l)
			g.size.Add(1)
		}
		g.lead(g.queue[0], now)
	}
	for i, seconds := range []time.Duration{1, 2, 4, 8, 16, 16} {
		if got, want := miss(), seconds*time.Second; got != want {
			t.Errorf("hold after futile wait %d = %v, want %v", i+1, got, want)
		}
		runBatch(1)
	}
	runBatch(2)
	if got := miss(); got != time.Second {
		t.Errorf("hold after a full batch = %v, want 1s", got)
	}
}

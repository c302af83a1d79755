package machine

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"sync/atomic"

	"github.com/bucketbrigade/brigade/transfer/limit"
)

// By default, Go collects garbage whenever the heap has doubled. A copy of small objects has little
// live data, so that happens many times per second. While the heap is small, it may therefore grow
// by minHeapGrowth bytes between collections. The percentage is capped, because it still applies for
// a moment after the live data has grown.
const (
	minHeapGrowth                  = 48 << 20
	defaultGCPercent, maxGCPercent = 100, 200
)

// A process should stay within twice its memory budget, of which its code and the runtime take about
// fixedMemory bytes. Near that bound the heap grows by less, but always by leastHeapGrowth bytes and
// minGCPercent, so that a tiny budget cannot make the collector take over the processors.
const (
	fixedMemory     = 88 << 20
	leastHeapGrowth = 12 << 20
	minGCPercent    = 10
)

// bufferPool is the pool of the process's engine, which has the memory budget. It may be nil.
var bufferPool atomic.Pointer[limit.BufferPool]

// firstGCPercent lets the heap grow to 16 MiB before the first collection, so that a short command
// needs none.
const firstGCPercent = 400

// PaceGC adjusts the garbage collector after each of its cycles, unless GOGC is set. The memory limit
// still takes precedence. Only the first call has an effect.
func PaceGC() { paceGC() }

var paceGC = sync.OnceFunc(func() {
	if os.Getenv("GOGC") == "" {
		setGCPercent(firstGCPercent)
	}
})

// setGCPercent sets the percentage for the next cycle, and has adjustGC called after it.
func setGCPercent(percent int) {
	debug.SetGCPercent(percent)
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/stack:bytes"}}
	runtime.AddCleanup(new(*byte), adjustGC, live)
}

// adjustGC sets the percentage that suits the live data of the last cycle.
func adjustGC(live []metrics.Sample) {
	metrics.Read(live)
	bytes := live[0].Value.Uint64() + live[1].Value.Uint64()
	percent := gcPercent(bytes)
	if pool := bufferPool.Load(); pool != nil {
		percent = min(percent, gcPercentWithin(pool.Total(), int64(bytes)))
	}
	setGCPercent(percent)
}

// gcPercent returns the value of GOGC for the given number of live bytes.
func gcPercent(live uint64) int {
	return int(min(max(100*minHeapGrowth/max(live, 1), defaultGCPercent), maxGCPercent))
}

// gcPercentWithin returns the highest value of GOGC that suits a memory budget. Both arguments are in bytes.
func gcPercentWithin(budget, live int64) int {
	growth := max(2*budget-fixedMemory-live, leastHeapGrowth)
	return int(min(max(100*growth/max(live, 1), minGCPercent), maxGCPercent))
}

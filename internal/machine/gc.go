package machine

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
)

// By default, Go collects garbage whenever the heap has doubled. A copy of small objects has little
// live data, so that happens many times per second. While the heap is small, it may therefore grow
// by minHeapGrowth bytes between collections. The percentage is capped, because it still applies for
// a moment after the live data has grown.
const (
	minHeapGrowth                  = 48 << 20
	defaultGCPercent, maxGCPercent = 100, 200
)

// paceGC adjusts the garbage collector after each of its cycles, unless GOGC is set. The memory limit
// still takes precedence.
var paceGC = sync.OnceFunc(func() {
	if os.Getenv("GOGC") == "" {
		adjustGC([]metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/stack:bytes"}})
	}
})

// adjustGC sets the percentage for the next cycle, and arranges to be called again after it.
func adjustGC(live []metrics.Sample) {
	metrics.Read(live)
	debug.SetGCPercent(gcPercent(live[0].Value.Uint64() + live[1].Value.Uint64()))
	runtime.AddCleanup(new(*byte), adjustGC, live)
}

// gcPercent returns the value of GOGC for the given number of live bytes.
func gcPercent(live uint64) int {
	return int(min(max(100*minHeapGrowth/max(live, 1), defaultGCPercent), maxGCPercent))
}

//go:build integration

package ledger

import (
	"fmt"
	"os"
	"runtime"
	"strconv"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/record"
)

// largePass starts a pass with n objects.
func (b *bench) largePass(n int, outcome record.Outcome) {
	b.pass()
	for from := 0; from < n; from += 5000 {
		var some []record.Record
		for i := from; i < min(from+5000, n); i++ {
			some = append(some, seen(fmt.Sprintf("photos/2026/album-%06d/IMG_%09d.jpg", i/100, i), outcome, 0))
		}
		b.add(some...)
	}
}

func liveHeap() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// TestHeavyMemoryAndStorageAreBounded uses a small sort buffer, so that few objects exceed the bound if
// they are held in memory. Set BRIGADE_LEDGER_OBJECTS to measure a large job with the real buffer.
func TestHeavyMemoryAndStorageAreBounded(t *testing.T) {
	b := newBench(t)
	objects, bound := 20_000, int64(8<<20)
	b.memory = 512 << 10
	if n, err := strconv.Atoi(os.Getenv("BRIGADE_LEDGER_OBJECTS")); err == nil {
		objects, bound, b.memory = n, 48<<20, sortMemory
	}
	b.largePass(objects, record.Copied)
	var ledgers [2]string
	for i := range ledgers {
		b.largePass(objects, record.Skipped)
		base, peak, began := liveHeap(), int64(0), time.Now()
		b.spool.onUse = func() { peak = max(peak, liveHeap()-base) }
		r := b.carry()
		b.spool.onUse = nil
		t.Logf("pass %d, %d objects: %d KiB of live heap, %v", b.job.Pass, objects, peak>>10, time.Since(began))
		if r.Carried != int64(objects) || peak > bound {
			t.Errorf("pass %d carried %d objects in %d bytes, want %d in at most %d", b.job.Pass, r.Carried, peak, objects, bound)
		}
		ledgers[i] = string(r.Command.Merged.Name)
	}
	if ledgers[0] != ledgers[1] {
		t.Error("a pass without changes wrote a new ledger, want the same one")
	}
}

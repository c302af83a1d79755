//go:build integration

package history

import (
	"os"
	"runtime"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/record"
)

// With BRIGADE_FIGURES=1, the history has a million entries, which takes over a minute.
func TestHeavyLongHistoryNeedsLittleMemory(t *testing.T) {
	const maxHeap = 10 << 20
	entries := 80_000
	if os.Getenv("BRIGADE_FIGURES") != "" {
		entries = 1_000_000
	}
	m := newModel(strings.Repeat("abc-", entries/4), strings.Repeat("abc-", entries/8))
	var calls, logged int
	var peak uint64
	sample := func() {
		calls++
		if calls%(entries/10) == 0 {
			var stats runtime.MemStats
			runtime.GC()
			runtime.ReadMemStats(&stats)
			peak = max(peak, stats.HeapAlloc)
		}
	}
	m.dst.fault = func() (bool, error) {
		sample()
		return true, nil
	}
	err := m.replay(t.Context(), func(*record.Entry) {
		sample()
		logged++
	})
	t.Logf("peak heap: %d KiB", peak>>10)
	if err != nil || logged != entries || string(m.src.entries) != string(m.dst.entries) || peak > maxHeap {
		t.Errorf("replay logged %d entries with a heap of %d B and returned %v, want an equal history of %d within %d B",
			logged, peak, err, entries, maxHeap)
	}
}

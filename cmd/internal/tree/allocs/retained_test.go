//go:build integration && !race

package allocs

import (
	"runtime"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// The tests of the commands run thousands of them in one process, and a command tree has about 0.5 MB.
func TestFinishedCommandsAreFreed(t *testing.T) {
	const commands, limit = 100, 20_000
	b := treetest.NewBench(t)
	heapAfter := func(n int) int64 {
		for range n {
			b.Run(exitcode.OK, "version")
		}
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	before := heapAfter(1)
	if each := (heapAfter(commands) - before) / commands; each > limit {
		t.Errorf("each finished command keeps %d bytes, want at most %d", each, limit)
	}
}

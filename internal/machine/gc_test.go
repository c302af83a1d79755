package machine

import (
	"runtime"
	"runtime/metrics"
	"testing"
	"time"
)

func TestGCPercentFollowsTheLiveHeap(t *testing.T) {
	t.Setenv("GOGC", "")
	paceGC()
	await := func(want uint64) {
		t.Helper()
		percent := []metrics.Sample{{Name: "/gc/gogc:percent"}}
		for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); runtime.GC() {
			metrics.Read(percent)
			if percent[0].Value.Uint64() == want {
				return
			}
		}
		t.Fatalf("GOGC = %d, want %d", percent[0].Value.Uint64(), want)
	}
	await(maxGCPercent)
	live := make([]byte, minHeapGrowth)
	await(defaultGCPercent)
	runtime.KeepAlive(live)
	await(maxGCPercent)
}

//go:build integration

package fsm

import (
	"bytes"
	"fmt"
	"runtime"
	"testing"
	"time"
)

// TestStateDoesNotGrow works through ever more objects and compares the size of the state at equal work in flight.
func TestStateDoesNotGrow(t *testing.T) {
	b := running(t)
	e := b.lease(1)
	var from []byte
	step := func(i int) int {
		to := fmt.Appendf(nil, "%08d", i+1)
		b.must(AdvanceTask{Task: 1, Epoch: e, From: from, To: to, Counts: Counts{Listed: 1000, BytesListed: 1 << 20},
			Cuts: []NewCut{{From: from, To: to, Objects: 1000, Bytes: 1 << 20, Digest: digest(7)}}})
		id := b.m.state.lastTask
		b.must(AdvanceTask{Task: id, Epoch: b.lease(id), From: from, To: to, Done: true, Objects: 1000, Bytes: 1 << 20, Digest: digest(7),
			Counts: Counts{Copied: 1000, BytesFound: 1 << 20, BytesCopied: 1 << 20}})
		from = to
		return len(b.snapshot())
	}
	first := step(0)
	last := 0
	for i := 1; i < 3000; i++ {
		last = step(i)
	}
	if j := b.job("j"); j.Counts.Copied != 3000*1000 || j.Counts.Listed != j.Counts.Copied {
		t.Fatalf("counts = %+v, want 3,000,000 listed and copied", j.Counts)
	}
	if last > first+100 { // the digits of the counters
		t.Errorf("state grew from %d to %d bytes over three million objects", first, last)
	}
}

// TestManyOutstandingTasks holds a quarter of the tasks to a quarter of the memory: the race detector makes it slow. The
// benchmark takes all of them.
func TestManyOutstandingTasks(t *testing.T) {
	const tasks, limit = manyTasks / 4, maxHeap / 4
	before := heap()
	b := outstanding(t, tasks)
	made := heap() - before
	if got := b.m.state.TaskCounts("j").Pending; got != tasks {
		t.Fatalf("got %d pending tasks, want %d", got, tasks)
	}
	start := time.Now()
	persist := b.m.Snapshot()
	stall := time.Since(start)
	var buf bytes.Buffer
	if err := persist(&buf); err != nil {
		t.Fatal(err)
	}
	before = heap()
	m := NewMachine()
	if err := m.Restore(bytes.NewReader(buf.Bytes())); err != nil {
		t.Fatal(err)
	}
	restored := heap() - before
	runtime.KeepAlive(b)
	runtime.KeepAlive(buf)
	runtime.KeepAlive(m)
	t.Logf("heap %d KiB made, %d KiB restored; snapshot of %d KiB, stall %v", made>>10, restored>>10, buf.Len()>>10, stall)
	if made > limit || restored > limit {
		t.Errorf("%d tasks take %d bytes of heap, %d after a restore", tasks, made, restored)
	}
	if stall > time.Second { // generous; the benchmark measures
		t.Errorf("Snapshot held Apply up for %v", stall)
	}
}

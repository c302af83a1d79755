package machine

import (
	"os"
	"testing"
	"testing/fstest"
	"time"
)

func TestUsageMeterSeesWork(t *testing.T) {
	var m UsageMeter
	if u := m.Read(); u.CPU != 0 || u.Cores < 1 || u.Memory <= 0 || u.Memory > u.MemoryLimit {
		t.Errorf("first Read() = %+v, want cores and memory, but no CPU usage", u)
	}
	for start := cpuTime(); cpuTime()-start < 20*time.Millisecond; {
		continue
	}
	if u := m.Read(); u.CPU <= 0 || u.CPU > 1 {
		t.Errorf("Read() after a busy loop = %+v, want a CPU usage above 0 and up to 1", u)
	}
}

func TestResidentBytes(t *testing.T) {
	root := fstest.MapFS{"proc/self/statm": {Data: []byte("900 70 5 1 0 80 0\n")}}
	if got, want := residentBytes(root), int64(70*os.Getpagesize()); got != want {
		t.Errorf("residentBytes() = %d, want %d", got, want)
	}
	if got := residentBytes(fstest.MapFS{}); got <= 0 {
		t.Errorf("residentBytes() without /proc = %d, want the Go runtime's memory", got)
	}
}

package machine

import (
	"io/fs"
	"os"
	"runtime"
	"runtime/metrics"
	"time"
)

// Usage is the share of the machine that this process uses.
type Usage struct {
	Cores int     // the number of cores that the process may use
	CPU   float64 // the fraction of those cores that it used
	// MachineCPU is the fraction of all cores' time that was not idle. It is 0 except on Linux.
	MachineCPU  float64
	Memory      int64 // resident bytes
	MemoryLimit int64 // the RAM or the cgroup's limit in bytes; 0 if unknown
}

// UsageMeter measures the process's usage. It is not safe for concurrent use.
type UsageMeter struct{ before counters }

// Read returns the current memory, and the CPU usage since the previous call. The first call
// reports no CPU usage.
func (m *UsageMeter) Read() Usage {
	root := os.DirFS("/")
	now := readCounters(root)
	now.at, now.ran = time.Now(), cpuTime()
	u := Usage{Cores: runtime.GOMAXPROCS(0), Memory: residentBytes(root), MemoryLimit: memoryLimit()}
	if !m.before.at.IsZero() && now.at.After(m.before.at) {
		load := now.since(&m.before)
		u.CPU, u.MachineCPU = min(load.Running/float64(u.Cores), 1), min(max(load.Machine, 0), 1)
	}
	m.before = now
	return u
}

// residentBytes returns the process's resident memory from proc_pid_statm(5). Without that file, it
// returns the memory that the Go runtime holds.
func residentBytes(root fs.FS) int64 {
	if pages := readNumbers(root, "proc/self/statm")[1]; pages > 0 {
		return pages * int64(os.Getpagesize())
	}
	s := []metrics.Sample{
		{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"},
	}
	metrics.Read(s)
	return int64(s[0].Value.Uint64() - s[1].Value.Uint64())
}

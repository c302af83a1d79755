// Package machine sizes the engine for the machine or container it runs in, from its cores,
// memory, file descriptor limit and load. The Go runtime applies a cgroup's CPU limit to the cores.
package machine

import (
	"log/slog"
	"math"
	"runtime"
	"runtime/debug"
	"sync"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/leaf/process"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/concurrency"
	"github.com/bucketbrigade/brigade/transfer/limit"
)

// The default values and help texts of --concurrency and --memory.
const (
	DefaultConcurrency = 512
	ConcurrencyUsage   = "maximum number of objects and parts in flight; jobs start at this number if you set it; the default rises on machines with more than 8 cores"
	Auto               = "auto"
	MemoryUsage        = "total memory for buffers; auto is a quarter of RAM or of the cgroup limit, up to 1GiB or 128MiB per core, whichever is more"
)

// Estimated resources for one object in flight, excluding its buffer. They include headroom for two
// connections or files, idle connections of other jobs, goroutine stacks and socket buffers.
const (
	filesPerObject  = 8
	memoryPerObject = 2 << 20
	// minConcurrency is the concurrency that is allowed however little memory the machine has.
	minConcurrency = concurrency.Initial
)

// The default limits of a machine with up to baseCores cores grow in proportion to its cores, up to
// maxCores.
const (
	baseCores, maxCores = 8, 64
	baseBuffers         = 1 << 30 // bytes
)

// scale returns a default limit for the given number of cores.
func scale[T int | int64](base T, cores int) T {
	return base * T(min(max(cores, baseCores), maxCores)) / baseCores
}

// memoryLimit returns the machine's RAM or the process's cgroup limit in bytes, whichever is
// smaller, or 0 if neither is known.
var memoryLimit = sync.OnceValue(func() (smallest int64) {
	for _, provider := range []memlimit.Provider{memlimit.FromSystem, memlimit.FromCgroup} {
		if n, err := provider(); err == nil && n > 0 && n <= math.MaxInt64 && (smallest == 0 || int64(n) < smallest) {
			smallest = int64(n)
		}
	}
	return smallest
})

// ParseMemory parses the value of --memory and returns it in bytes.
func ParseMemory(text string) (int64, error) {
	if text == Auto {
		return autoBufferSize(memoryLimit(), runtime.GOMAXPROCS(0)), nil
	}
	return conf.ParseSize(text)
}

func autoBufferSize(memory int64, cores int) int64 {
	if memory == 0 {
		return limit.InitialMemory
	}
	return min(max(memory/4, 8<<20), scale[int64](baseBuffers, cores))
}

// Concurrency returns limit, reduced if necessary to fit the available file descriptors and memory.
// DefaultConcurrency is first raised to suit the number of cores.
func Concurrency(limit int) int {
	return capConcurrency(raiseDefault(limit, runtime.GOMAXPROCS(0)), process.MaxOpenFiles(), memoryLimit())
}

func raiseDefault(limit, cores int) int {
	if limit == DefaultConcurrency {
		return scale(limit, cores)
	}
	return limit
}

// Limits holds the values of --concurrency and --memory.
type Limits struct {
	Concurrency int // objects and parts in flight
	// ExplicitConcurrency is set if the user chose Concurrency. Jobs then start at that number.
	// Otherwise it is a cap, which is adjusted to the machine.
	ExplicitConcurrency bool
	Memory              int64 // bytes for all buffers
	AutoMemory          bool  // the buffers grow on demand up to Memory
}

// Connections returns the number of concurrent requests that each store must allow.
func (l Limits) Connections() int {
	if l.ExplicitConcurrency {
		return l.Concurrency
	}
	return max(l.Concurrency, Concurrency(l.Concurrency))
}

// NewEngine returns a transfer engine that is sized for this machine and monitors its load. Unless
// GOMEMLIMIT is set, it also sets the Go memory limit to three quarters of the available memory.
// Unless GOGC is set, it makes garbage collections of a small heap less frequent.
func NewEngine(name string, spool transfer.Spool, log *slog.Logger, limits Limits) *transfer.Engine {
	slots, startAt := Concurrency(limits.Concurrency), 0
	if limits.ExplicitConcurrency {
		if slots < limits.Concurrency {
			log.Warn("file descriptors or memory may run out at this concurrency", "concurrency", limits.Concurrency, "advised", slots)
		}
		slots, startAt = limits.Concurrency, limits.Concurrency
	}
	engine := transfer.NewEngine(name, spool, log, slots, limits.Memory)
	engine.StartAt = startAt
	engine.Load = new(monitor).load
	if limits.AutoMemory {
		engine.Memory.GrowOnDemand()
	}
	if memoryLimit() > 0 && debug.SetMemoryLimit(-1) == math.MaxInt64 {
		debug.SetMemoryLimit(memoryLimit() / 4 * 3)
	}
	bufferPool.Store(engine.Memory)
	paceGC()
	growDescriptorTable()
	return engine
}

func capConcurrency(limit int, files, memory int64) int {
	n := int64(minConcurrency)
	if files > 0 {
		n = max(files/filesPerObject, 1)
	}
	if memory > 0 {
		n = min(n, max(memory/memoryPerObject, minConcurrency))
	}
	return int(min(int64(limit), n))
}

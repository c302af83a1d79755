package node

import (
	"context"
	"math"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/internal/machine"
)

// This file measures the node's use of its machine for the list of nodes. The samples are only in
// memory, and reading them never blocks.

const (
	sampleEvery = 5 * time.Second
	// maxSampleAge is the age at which a sample is no longer reported. A hung disk stops the sampling.
	maxSampleAge = 3 * sampleEvery
)

// usageSampler measures the node's usage in the background. The zero value has no sample.
type usageSampler struct{ latest atomic.Pointer[usageSample] }

type usageSample struct {
	usage client.MachineUsage
	at    time.Time
}

// Run takes samples until ctx ends. The function diskSpace measures the data directory's disk.
func (s *usageSampler) Run(ctx context.Context, diskSpace func() (free, total uint64, err error)) {
	var meter machine.UsageMeter
	for range tick.NowAndEvery(ctx, sampleEvery) {
		m, at := meter.Read(), time.Now()
		u := client.MachineUsage{
			Cores: m.Cores, CPUPercent: percent(m.CPU), MachineCPUPercent: percent(m.MachineCPU),
			MemoryBytes: m.Memory, MemoryLimitBytes: m.MemoryLimit,
		}
		if free, total, err := diskSpace(); err == nil { // The node's disk check logs the error.
			u.DiskFreeBytes, u.DiskTotalBytes = int64(free), int64(total)
		}
		s.latest.Store(&usageSample{u, at})
	}
}

func percent(fraction float64) float64 { return math.Round(fraction*1000) / 10 }

// Usage returns the latest sample, or nil if there is no recent one.
func (s *usageSampler) Usage() *client.MachineUsage {
	latest := s.latest.Load()
	if latest == nil || time.Since(latest.at) > maxSampleAge {
		return nil
	}
	return new(latest.usage)
}

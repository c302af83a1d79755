package rates

import (
	"sync"

	"github.com/bucketbrigade/brigade/internal/throughput"
	"github.com/bucketbrigade/brigade/transfer/request"
)

// trafficSet holds the counters behind one throughput history: those of a job, or those of all
// children of a parent. Children cannot share counters, because a worker also reports each job's
// traffic to the leader. The zero value is empty, and it is safe for concurrent use.
type trafficSet struct {
	mu    sync.Mutex
	byJob map[string]*request.Traffic
}

// of returns the counters of the job with the given ID, and creates them if necessary.
func (s *trafficSet) of(id string) *request.Traffic {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byJob == nil {
		s.byJob = map[string]*request.Traffic{}
	}
	if s.byJob[id] == nil {
		s.byJob[id] = &request.Traffic{}
	}
	return s.byJob[id]
}

// totals returns the sum of all counters.
func (s *trafficSet) totals() (sum throughput.Totals) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range s.byJob {
		sum.Written += t.BytesWritten.Load()
		sum.Read += t.BytesRead.Load()
		sum.ReadBack += t.ReadBack.Load()
		sum.Objects += t.Objects.Load()
	}
	return sum
}

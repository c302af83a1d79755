package transfer

import (
	"slices"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/transfer/listing"
)

const (
	// parkedTTL is how long a parked listing is kept for its scan to resume.
	parkedTTL = 24 * time.Hour
	// maxParked is the number of one job's scans whose listings a node keeps. The others may have resumed
	// on other nodes.
	maxParked = 8
)

// parkedListings keeps the listings of the scans that have yielded their slots.
//
// Some listings cannot start at a given key, and must read all earlier entries before they return a
// page. A scan yields repeatedly when copying falls behind, and would then have to reread a
// directory with millions of files, or every page of a bucket that is sorted locally. A listing
// that is still parked when the job ends ends with its store.
type parkedListings struct {
	mu    sync.Mutex
	scans []parkedScan // oldest first
}

type parkedScan struct {
	j        *listing.Joiner
	task     uint64
	from, to string // the task's remaining range
	since    time.Time
}

// put parks the listings of a task that has advanced to the given bound.
func (p *parkedListings) put(t *taskRun, from string, j *listing.Joiner) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.scans) == maxParked {
		p.scans[0].j.Close()
		p.scans = slices.Delete(p.scans, 0, 1)
	}
	p.scans = append(p.scans, parkedScan{j, t.task.ID, from, t.task.To, t.engine.Now()})
}

// take returns the parked listings of t if it resumes with the same range. Otherwise it closes them and
// returns nil.
func (p *parkedListings) take(t *taskRun) *listing.Joiner {
	p.mu.Lock()
	defer p.mu.Unlock()
	i := slices.IndexFunc(p.scans, func(s parkedScan) bool { return s.task == t.task.ID })
	if i < 0 {
		return nil
	}
	s := p.scans[i]
	p.scans = slices.Delete(p.scans, i, i+1)
	sameRange := s.from == t.task.From && s.to == t.task.To
	if !sameRange || t.engine.Now().Sub(s.since) > parkedTTL {
		s.j.Close()
		return nil
	}
	s.j.Src.Source = t.listed(t.requests.Source())
	if s.j.Dst != nil {
		s.j.Dst.Source = t.listed(t.requests.Destination())
	}
	return s.j
}

// hasUnseekableListing reports whether the source or the destination cannot start a listing at a
// given key.
func (job *Job) hasUnseekableListing() bool {
	return !job.Source.Abilities().ListsByKeys || job.Destination != nil && !job.Destination.Abilities().ListsByKeys
}

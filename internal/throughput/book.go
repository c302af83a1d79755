package throughput

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"
)

// Limits on a Book. When one is reached, the series that has been idle the longest is dropped. Jobs
// that are no longer being recorded are dropped before other jobs.
const (
	MaxJobs      = 64
	MaxEndpoints = 32
	MaxFollowed  = 1024 // jobs recorded at a time; idle ones use little memory
	maxName      = 512  // maximum length of a name, in bytes
)

// Job identifies a job. The nonce distinguishes it from other jobs with the same ID.
type Job struct{ ID, Nonce string }

// Totals holds a job's cumulative counters on this node since the process started. They never
// decrease.
type Totals struct {
	Written  int64 // bytes sent to the destination
	Read     int64 // bytes read from the source
	ReadBack int64 // bytes read from the destination
	Objects  int64 // objects with a final outcome
}

// Source provides a job's counters, and names its source and destination endpoints. Destination is
// "" if the job has none.
type Source struct {
	Job                 Job
	Source, Destination string
	Totals              func() Totals
	seen                Totals
	followed            time.Time
}

// Book holds the throughput history of one node. It is safe for concurrent use.
type Book struct {
	mu        sync.Mutex
	sources   map[Job]*Source
	jobs      map[Job]*series
	endpoints map[string]*series
	changed   bool // whether anything was recorded since the last Encode
}

// NewBook returns an empty Book.
func NewBook() *Book {
	return &Book{sources: map[Job]*Source{}, jobs: map[Job]*series{}, endpoints: map[string]*series{}}
}

// Follow starts recording a job's throughput. If the job is already followed, the previous Source
// is sampled one last time and then replaced.
func (b *Book) Follow(now time.Time, s Source) {
	if len(s.Job.ID)+len(s.Job.Nonce) > maxName || len(s.Source) > maxName || len(s.Destination) > maxName {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if before := b.sources[s.Job]; before != nil {
		b.take(now, before)
	}
	if len(b.sources) >= MaxFollowed && b.sources[s.Job] == nil {
		delete(b.sources, b.idlest())
	}
	s.seen, s.followed = s.Totals(), now
	b.sources[s.Job] = &s
}

// Unfollow samples a finished job one last time, and stops recording it.
func (b *Book) Unfollow(now time.Time, j Job) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if s := b.sources[j]; s != nil {
		b.take(now, s)
		delete(b.sources, j)
	}
}

// Follows reports whether the job's throughput is being recorded.
func (b *Book) Follows(j Job) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.sources[j] != nil
}

// idlest returns the followed job that has been idle the longest.
func (b *Book) idlest() Job {
	return slices.MinFunc(slices.Collect(maps.Keys(b.sources)), func(x, y Job) int {
		used := func(j Job) time.Time {
			if s := b.jobs[j]; s != nil {
				return maxTime(s.used, b.sources[j].followed)
			}
			return b.sources[j].followed
		}
		return cmp.Or(used(x).Compare(used(y)), cmp.Compare(x.ID, y.ID), cmp.Compare(x.Nonce, y.Nonce))
	})
}

// Sample reads the counters of all jobs that are being recorded, and adds their increase to the
// step that contains the given time. If it is called once per second, each step is accurate to
// within one second of traffic.
func (b *Book) Sample(now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, s := range b.sources {
		b.take(now, s)
	}
}

func (b *Book) take(now time.Time, s *Source) {
	t := s.Totals()
	d := Totals{t.Written - s.seen.Written, t.Read - s.seen.Read, t.ReadBack - s.seen.ReadBack, t.Objects - s.seen.Objects}
	if s.seen = t; d == (Totals{}) {
		return
	}
	b.changed = true
	b.count(now, b.job(s.Job), Counts{d.Written, d.Read + d.ReadBack, d.Objects})
	if s.Source == s.Destination {
		b.count(now, b.endpoint(s.Source), Counts{d.Written, d.Read + d.ReadBack, d.Objects})
		return
	}
	b.count(now, b.endpoint(s.Source), Counts{0, d.Read, d.Objects})
	if s.Destination != "" {
		b.count(now, b.endpoint(s.Destination), Counts{d.Written, d.ReadBack, d.Objects})
	}
}

func (b *Book) count(now time.Time, to *series, c Counts) {
	if c != (Counts{}) {
		to.add(now, c)
	}
}

// job returns a job's series, creating it if necessary. An earlier job with the same ID must have
// been removed, so its series is dropped.
func (b *Book) job(j Job) *series {
	if b.jobs[j] == nil {
		for other := range b.jobs {
			if other.ID == j.ID {
				delete(b.jobs, other)
				delete(b.sources, other)
			}
		}
	}
	return seriesFor(b.jobs, j, MaxJobs, func(j Job) bool { return b.sources[j] != nil })
}

func (b *Book) endpoint(name string) *series {
	return seriesFor(b.endpoints, name, MaxEndpoints, func(string) bool { return false })
}

// seriesFor returns the series for a key, creating it if necessary. If the map is full, it evicts
// the least recently used series, preferring those that are not in use.
func seriesFor[K comparable](m map[K]*series, key K, limit int, inUse func(K) bool) *series {
	if s := m[key]; s != nil {
		return s
	}
	for len(m) >= limit {
		var oldest K
		first, kept := true, false
		for k, s := range m {
			uses := inUse(k)
			if first || kept && !uses || kept == uses && s.used.Before(m[oldest].used) {
				oldest, first, kept = k, false, uses
			}
		}
		delete(m, oldest)
	}
	s := &series{}
	m[key] = s
	return s
}

// Job returns a job's counts on this node for each step of a window.
func (b *Book) Job(j Job, w Window) []Counts {
	b.mu.Lock()
	defer b.mu.Unlock()
	if s := b.jobs[j]; s != nil {
		return s.read(w)
	}
	return make([]Counts, w.Points())
}

// Endpoints returns the counts for each step of a window, by endpoint name. It omits endpoints with
// no activity in the window.
func (b *Book) Endpoints(w Window) map[string][]Counts {
	b.mu.Lock()
	defer b.mu.Unlock()
	out := map[string][]Counts{}
	for name, s := range b.endpoints {
		if counts := s.read(w); slices.ContainsFunc(counts, func(c Counts) bool { return c != Counts{} }) {
			out[name] = counts
		}
	}
	return out
}

package limit

import (
	"sync"
	"sync/atomic"
	"time"
)

// StallTimeout is how long a job may make no progress before its slots and buffers are lent to
// waiting jobs.
const StallTimeout = time.Second

// Activity records when a job last made progress, by finishing a request or moving bytes. It is
// safe for concurrent use.
type Activity struct {
	at atomic.Int64

	// Attempts that time out and restart look like progress, so requests without a response are
	// counted separately.
	mu          sync.Mutex
	misses      int // consecutive requests without a response; see Responded
	operation   string
	first, last time.Time
}

// missTTL is how long requests without a response still count after the latest one. They must
// expire, because the failed operation may never be tried again.
const missTTL = 2 * time.Minute

// maxMisses is the number of consecutive requests without a response at which a job counts as stalled.
const maxMisses = 3

// Missed records that a request got no response. The activity may be nil.
func (a *Activity) Missed(operation string) {
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.operation, a.last = operation, time.Now()
	a.misses++
	if a.misses == 1 {
		a.first = a.last
	}
}

// Responded records that a request got a response. That resets the count of requests without a
// response if the request was a write, or the same operation as the last one that got no response.
// The activity may be nil.
func (a *Activity) Responded(operation string, write bool) {
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if write || operation == a.operation {
		a.misses = 0
	}
}

// Idle returns the time since the job last made progress.
func (a *Activity) Idle() time.Duration { return time.Since(time.Unix(0, a.at.Load())) }

// Stalled reports whether the job has made no progress for the given time. Attempts that get no
// response are not progress.
func (a *Activity) Stalled(atLeast time.Duration) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.Idle() >= atLeast || a.misses >= maxMisses && time.Since(a.first) >= atLeast && time.Since(a.last) < missTTL
}

// Moved records that the job made progress. The activity may be nil.
func (a *Activity) Moved() {
	if a != nil {
		a.at.Store(time.Now().UnixNano())
	}
}

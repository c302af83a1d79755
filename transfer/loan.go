package transfer

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// slotStall is how long nothing of a job may move before what it holds is lent to others that wait.
const slotStall = time.Second

// activity is when something of a job moved last, in Unix nanoseconds: a request ended, or bytes came or went.
type activity struct {
	at atomic.Int64

	// Attempts that time out and begin again look like movement, so those without an answer are counted too.
	mu          sync.Mutex
	misses      int // since a write, or the operation that was missed last, had an answer
	operation   string
	first, last time.Time
}

// missesKept is how long misses count after the latest: what failed may never be tried again.
const missesKept = 2 * time.Minute

// ended notes how a request ended.
func (l *activity) ended(operation string, err error) {
	if l == nil {
		return
	}
	l.moved()
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case noAnswer(err):
		l.operation, l.last = operation, time.Now()
		if l.misses++; l.misses == 1 {
			l.first = l.last
		}
	case err != nil && isEnd(err):
	case operation == l.operation || isWrite(operation):
		l.misses = 0
	}
}

// stalled reports whether nothing has moved for some time, except attempts that get no answer.
func (l *activity) stalled(atLeast time.Duration) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Since(time.Unix(0, l.at.Load())) >= atLeast || l.misses >= missesInRow && time.Since(l.first) >= atLeast && time.Since(l.last) < missesKept
}

func (l *activity) moved() {
	if l != nil {
		l.at.Store(time.Now().UnixNano())
	}
}

// join has the slots of a job lent out while nothing of it moves, until leave is called. The caller records progress in the activity.
func (s *Slots) join(job string) (activity *activity, leave func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.jobSlots(job)
	l.users++
	l.activity.moved()
	return &l.activity, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		l.users--
		s.tidy(job)
	}
}

// lend counts the slots of each job that stands still as free, where others wait. The requests that hold them are still in flight:
// so for a while there are more of these than slots. A job repays with what it gives back, and takes back what is free.
func (s *Slots) lend() {
	for _, l := range s.lanes {
		if l.out > 0 || l.users == 0 || l.held == l.lent || time.Since(time.Unix(0, l.activity.at.Load())) < slotStall || !s.waitsBeside(l) {
			continue
		}
		s.used -= l.held - l.lent
		l.lent = l.held
	}
	if s.used >= s.size && s.anyWaits() && s.stalls == nil {
		s.stalls = time.AfterFunc(slotStall/4, func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.stalls = nil
			s.hand()
		})
	}
}

// park lends out n slots of a job whose requests stand in a long queue for a limit, and grants it no more until n is 0.
func (s *Slots) park(job string, n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.lanes[job]
	if l == nil || n == 0 && !l.parked {
		return
	}
	l.parked = n > 0
	if more := min(n, l.held) - l.lent; more > 0 && l.out == 0 {
		s.used -= more
		l.lent += more
	}
	s.hand()
}

// waitsBeside reports whether a job that holds fewer slots than this one waits for one.
func (s *Slots) waitsBeside(than *jobSlots) bool {
	for _, l := range s.lanes {
		if l != than && l.waits() && l.held < than.held {
			return true
		}
	}
	return false
}

// Stalled lists the jobs with tasks on this node that have made no progress for some time, though they wait for no limit.
func (n *Node) Stalled(atLeast time.Duration) []string {
	jobs := n.Slots.inactive(atLeast)
	n.flows.mu.Lock()
	defer n.flows.mu.Unlock()
	for _, f := range n.flows.byJob {
		if f.limited.Load() {
			jobs = slices.DeleteFunc(jobs, func(job string) bool { return job == f.job })
		}
	}
	return jobs
}

func (s *Slots) inactive(atLeast time.Duration) (jobs []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for job, l := range s.lanes {
		if l.users > 0 && l.activity.stalled(atLeast) {
			jobs = append(jobs, job)
		}
	}
	return jobs
}

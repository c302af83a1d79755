package transfer

import (
	"sync/atomic"
	"time"
)

// slotStall is how long nothing of a job may move before what it holds is lent to others that wait.
const slotStall = time.Second

// activity is when something of a job moved last, in Unix nanoseconds: a request ended, or bytes came or went.
type activity struct{ at atomic.Int64 }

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

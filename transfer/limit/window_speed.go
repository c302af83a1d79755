package limit

import (
	"cmp"
	"math"
	"time"
)

// Speed is a node's measured speed for one job, in work per second.
type Speed struct {
	Rate   int64 `json:"r,omitempty"` // the recent speed while busy; 0 if it has not been measured
	Stream int64 `json:"s,omitempty"` // the highest speed of a single object or part
	Room   bool  `json:"m,omitempty"` // whether another stream would probably raise Rate
}

const (
	sampleTime = 200 * time.Millisecond
	// A rate is the mean over at least rateSpan, and over at least rateMarks samples in which work was
	// finished, because a part that is sent from memory counts only at its end.
	rateSpan, rateMarks = 4 * time.Second, 4
	// minBusy is the time from which a rate is reported. Before that, connections are still being opened.
	minBusy = time.Second
	// stalledAfter is how long a node may be busy without any progress before it counts as measured.
	stalledAfter = 5 * time.Second
	// maxSilence is how long progress may be overdue before one more object starts.
	maxSilence = 3 * time.Second
	// growth is the rise in speed which shows that doubling the streams has helped.
	growth = 1.5
	// minTimedSize is the size of the smallest object or part whose time says something about a stream.
	minTimedSize = 1 << 20
	// crowd is the number of small objects above which they distort that time.
	crowd = 16
)

// speedometer measures the speed of a Window. Its clock runs only while work is in flight.
type speedometer struct {
	last            time.Time
	busy            time.Duration
	silence         time.Duration // the busy time since anything has moved or started
	moved, finished int64         // totals; see Claim.progress
	marks           []speedMark   // the ends of the samples in which work was finished, oldest first

	sample speedMark // the start of the current sample
	read   int64     // the bytes read during that sample

	peakRead   float64 // the speed of reading at the last doubling
	doublings  int
	bestStream float64 // the highest speed of a whole object or part
	// crowded is when many small objects were last in flight. A large one that they slowed down would
	// suggest that a single stream is slow.
	crowded time.Time
}

type speedMark struct {
	busy            time.Duration
	moved, finished int64
}

func (s *speedometer) add(moved, finished int64) {
	s.moved, s.finished = s.moved+moved, s.finished+finished
	if moved > 0 {
		s.silence = 0
	}
}

// isSilent reports whether the given work in flight seems to hang. Data sent from memory shows no
// progress until it has arrived.
func (s *speedometer) isSilent(left int64) bool {
	overdue := (s.silence - maxSilence).Seconds()
	return overdue >= 0 && (s.peakRead == 0 || overdue*s.peakRead >= 2*float64(left))
}

// timeStream records that an object or part of the given size has been transferred.
func (s *speedometer) timeStream(size int64, took time.Duration) {
	if size >= minTimedSize && took > 0 {
		s.bestStream = max(s.bestStream, float64(size)/took.Seconds())
	}
}

// advance accounts for the time since its last call, during which the given streams were in flight with
// the given work left.
func (s *speedometer) advance(now time.Time, streams int, left int64) {
	passed := now.Sub(s.last)
	s.last = now
	if streams == 0 {
		return
	}
	s.busy, s.silence = s.busy+passed, s.silence+passed
	took := s.busy - s.sample.busy
	if took < sampleTime {
		return
	}
	if read := float64(s.read) / took.Seconds(); read > growth*s.peakRead && left >= InitialWindow && streams <= 1<<s.doublings {
		s.peakRead, s.doublings = read, min(s.doublings+1, 16)
	}
	if streams > crowd && left < int64(streams)*minTimedSize {
		s.crowded = now
	}
	s.sample, s.read = speedMark{s.busy, s.moved, s.finished}, 0
	if s.marks == nil {
		s.marks = []speedMark{{}}
	}
	if s.finished > s.marks[len(s.marks)-1].finished {
		s.marks = append(s.marks, s.sample)
	}
	for len(s.marks) > rateMarks && s.busy-s.marks[1].busy >= rateSpan {
		s.marks = s.marks[1:]
	}
}

// rates returns the work that was recently moved and finished per second.
func (s *speedometer) rates() (moved, finished float64) {
	if s.marks == nil {
		return 0, 0
	}
	first := s.marks[0]
	seconds := (s.busy - first.busy).Seconds()
	return float64(s.moved-first.moved) / seconds, float64(s.finished-first.finished) / seconds
}

// usefulStreams returns how many streams are worth having. Before any has ended, the number doubles for as
// long as that makes reading faster. Later it is twice the number that would reach the current rate if each
// were as fast as the best so far, in the way that BBR sizes a congestion window.
func (s *speedometer) usefulStreams() int {
	needed := 0.0
	if moved, finished := s.rates(); s.bestStream > 0 {
		needed = min(moved, finished) / s.bestStream
	}
	return max(1<<s.doublings, int(math.Round(2*needed)))
}

func (s *speedometer) report() Speed {
	rate, _ := s.rates()
	if s.busy < minBusy {
		rate = 0
	}
	if s.busy >= stalledAfter {
		rate = max(rate, 1)
	}
	return Speed{Rate: int64(rate), Stream: int64(cmp.Or(s.bestStream, rate))}
}

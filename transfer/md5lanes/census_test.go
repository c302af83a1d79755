package md5lanes

import (
	"testing"
	"time"
)

func TestCensusCountsOnlyConcurrentStreams(t *testing.T) {
	var c census
	now := time.Now()
	// run lets new streams write in turn, and returns the last estimate.
	run := func(streams, writes int) (open int) {
		last := make([]time.Time, streams)
		for i := range streams * writes {
			now = now.Add(time.Millisecond)
			open = c.add(now, last[i%streams], 0)
			last[i%streams] = now
		}
		return open
	}
	if got := run(20, 10); got != 20 {
		t.Errorf("estimate for 20 concurrent streams = %d, want 20", got)
	}
	for range 50 {
		run(1, 3)
	}
	if got := run(1, 3); got > 1 {
		t.Errorf("estimate for short streams that follow one another = %d, want at most 1", got)
	}
}

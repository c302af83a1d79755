package transfer

import (
	"slices"
	"testing"
	"time"
)

func TestOnlyTemporaryFilesOfEarlierPassesAreLeftovers(t *testing.T) {
	start := time.Unix(1e9, 0)
	l := &leftovers{scan: 10, passStart: start}
	l.note("earlier", 9, start.Add(-time.Second))
	l.note("of another piece of the scan", 9, start)
	l.note("on a server whose clock is behind", 11, start.Add(-time.Hour))
	if got := l.take(); len(got) != 1 || !slices.Equal(got[9], []string{"earlier"}) {
		t.Errorf("take() = %v, want only the earlier file of task 9", got)
	}
	if got := l.take(); len(got) != 0 {
		t.Errorf("the second take() = %v, want nothing", got)
	}
}

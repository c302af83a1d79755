package transfer

import (
	"strconv"
	"testing"
	"time"
)

func TestFailureLogIsBounded(t *testing.T) {
	t.Parallel()
	var l failureLog
	now := time.Unix(1000, 0)
	fail := func(job string) (lines, notices int) {
		for range 2 * maxLoggedPerJob {
			ok, last := l.admit(job, now)
			if ok {
				lines++
			}
			if last {
				notices++
			}
		}
		return lines, notices
	}
	for i := range maxLoggedFailures / maxLoggedPerJob {
		if lines, notices := fail(strconv.Itoa(i)); lines != maxLoggedPerJob || notices != 1 {
			t.Errorf("job %d logged %d objects and %d notices, want %d and 1", i, lines, notices, maxLoggedPerJob)
		}
	}
	if lines, _ := fail("another"); lines != 0 {
		t.Errorf("logged %d objects beyond the limit of all jobs, want 0", lines)
	}
	now = now.Add(failureLogWindow)
	if lines, _ := fail("0"); lines != maxLoggedPerJob {
		t.Errorf("logged %d objects in the next window, want %d", lines, maxLoggedPerJob)
	}
}

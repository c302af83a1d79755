//go:build integration

package transfer

import (
	"testing"
	"time"
)

func TestFinishIsTakenOverAtEveryLeaseCheck(t *testing.T) {
	t.Run("from the start", func(t *testing.T) { killFinishAtEveryCheck(t, func(*finishBench) {}) })
	t.Run("from a checkpoint", func(t *testing.T) { killFinishAtEveryCheck(t, (*finishBench).savesAtEveryKey) })
	t.Run("from a checkpoint between a directory and its links", func(t *testing.T) {
		killFinishAtEveryCheck(t, func(f *finishBench) {
			f.stopBefore("split/")
			f.n.Now = time.Now
		})
	})
}

func killFinishAtEveryCheck(t *testing.T, prepare func(*finishBench)) {
	for n := 1; ; n++ {
		f := newFinishBench(t)
		prepare(f)
		if !f.runUntil(func(check int) bool { return check == n }) {
			f.checkResult()
			if n < len(finishDirs) {
				t.Errorf("the task checked its lease %d times, want at least once for each directory", n-1)
			}
			return
		}
		f.takeOver()
		if t.Failed() {
			t.Fatalf("the first owner was killed at lease check %d", n)
		}
	}
}

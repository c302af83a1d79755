//go:build integration || race

package transfer

import "testing"

func TestFinishIsTakenOverAtEveryLeaseCheck(t *testing.T) {
	for n := 1; ; n++ {
		f := newFinishBench(t)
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

//go:build integration

package busy

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

func wantRunning(t *testing.T, g *gate, when string, want int) {
	t.Helper()
	synctest.Wait()
	if got := g.count(); got != want {
		t.Errorf("%s: %d tests run, want %d", when, got, want)
	}
}

func TestBusyMachineRunsOneTestPerCore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGate(2, func() time.Duration { return 0 })
		g.enter("a")
		g.enter("b")
		go g.enter("c")
		time.Sleep(time.Minute)
		wantRunning(t, g, "after a minute", 2)
		g.leave("a")
		wantRunning(t, g, "after a test ended", 2)
	})
}

func TestIdleMachineAdmitsOneTestPerWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		g := newGate(2, func() time.Duration { return time.Since(began) })
		for i := range 5 {
			go g.enter(fmt.Sprint(i))
		}
		for want := 2; want <= 5; want++ {
			wantRunning(t, g, fmt.Sprint("after ", time.Since(began)), want)
			time.Sleep(idleWindow)
		}
	})
}

func TestSubtestTakesItsParentsPlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGate(1, func() time.Duration { return 0 })
		g.enter("a")
		g.leaveParents("a/group/b")
		g.enter("a/group/b")
		g.leave("a/group/b")
		g.leave("a")
		wantRunning(t, g, "after both ended", 0)
	})
}

func TestLowPriorityCountsAsIdle(t *testing.T) {
	for stat, want := range map[string]time.Duration{
		"cpu  1000 200 30 4 50 0 0\ncpu0 500 100 15 2 25 0 0\n": 204 * clockTick,
		"cpu  1000 200\n": 0,
	} {
		if got := parseIdleTime(stat); got != want {
			t.Errorf("parseIdleTime(%q) = %v, want %v", stat, got, want)
		}
	}
}

// Package busy decides how many tests run in parallel, by the idle CPU time of the machine.
package busy

import (
	"flag"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"
)

const (
	// idleWindow is the time over which idle CPU is measured. At most one extra test starts in each.
	idleWindow = 500 * time.Millisecond
	// minIdle is the idle CPU time within a window that admits an extra test.
	minIdle = idleWindow / 3
	// clockTick is the unit of /proc/stat.
	clockTick = 10 * time.Millisecond
)

// RaiseParallel raises the default of -test.parallel, so that Parallel decides how many tests run.
// Call it in TestMain. The package's tests must then call Parallel instead of t.Parallel.
func RaiseParallel() {
	flag.Parse()
	explicit := false
	flag.Visit(func(f *flag.Flag) { explicit = explicit || f.Name == "test.parallel" })
	if explicit {
		return
	}
	cores := runtime.GOMAXPROCS(0)
	// Package testing defines the flag, so Set cannot fail.
	_ = flag.Set("test.parallel", strconv.Itoa(max(cores, min(4*cores, 16))))
}

// Parallel is t.Parallel for tests that spend much of their time waiting. One test per core always
// runs. More start, up to -test.parallel, only while the machine has idle CPU time, so a busy machine
// runs no more tests than go test does by default.
func Parallel(t *testing.T) {
	t.Helper()
	tests.leaveParents(t.Name())
	t.Parallel()
	began := time.Now()
	tests.enter(t.Name())
	t.Cleanup(func() { tests.leave(t.Name()) })
	if queued := time.Since(began); queued > idleWindow {
		t.Logf("queued for idle CPU: %v", queued.Round(time.Millisecond)) // Go counts it as part of the test.
	}
}

var tests = newGate(runtime.GOMAXPROCS(0), idleTime)

// gate admits tests one at a time.
type gate struct {
	always int                  // always is the number of tests that may run without idle CPU.
	idle   func() time.Duration // idle returns the machine's total idle CPU time.
	turn   chan struct{}        // turn is held by the test at the head of the queue.
	left   chan struct{}        // left wakes that test when another one leaves.

	mu      sync.Mutex
	running []string
}

func newGate(always int, idle func() time.Duration) *gate {
	return &gate{always: always, idle: idle, turn: make(chan struct{}, 1), left: make(chan struct{}, 1)}
}

// leaveParents frees the slots of a parallel subtest's parents, which from now on only wait for it.
// It must be called before t.Parallel, because the tests queued here may hold all the slots of
// -test.parallel.
func (g *gate) leaveParents(name string) {
	for i, c := range name {
		if c == '/' {
			g.leave(name[:i])
		}
	}
}

// enter blocks until the named test may run.
func (g *gate) enter(name string) {
	g.turn <- struct{}{}
	defer func() { <-g.turn }()
	g.waitForRoom()
	g.mu.Lock()
	defer g.mu.Unlock()
	g.running = append(g.running, name)
}

func (g *gate) waitForRoom() {
	tick := time.NewTicker(idleWindow)
	defer tick.Stop()
	for before := g.idle(); g.count() >= g.always; {
		select {
		case <-g.left:
		case <-tick.C:
			now := g.idle()
			if now-before >= minIdle {
				return
			}
			before = now
		}
	}
}

func (g *gate) count() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.running)
}

// leave frees the named test's slot, if it has one.
func (g *gate) leave(name string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.running = slices.DeleteFunc(g.running, func(n string) bool { return n == name })
	select {
	case g.left <- struct{}{}:
	default:
	}
}

// idleTime returns the time of all cores since boot that a test could have used: idle time, and that of
// processes with a low priority. It returns zero on systems other than Linux.
func idleTime() time.Duration {
	text, err := os.ReadFile("/proc/stat")
	if err != nil {
		return 0
	}
	return parseIdleTime(string(text))
}

// parseIdleTime reads the first line of /proc/stat. An invalid line counts as no idle time.
func parseIdleTime(stat string) time.Duration {
	var user, nice, system, idle int64
	if _, err := fmt.Sscanf(stat, "cpu %d %d %d %d", &user, &nice, &system, &idle); err != nil {
		return 0
	}
	return time.Duration(nice+idle) * clockTick
}

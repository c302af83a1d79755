// Package busy adapts tests to the load of the machine: it scales their timeouts, and decides how
// many run in parallel.
package busy

import (
	"os"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"
)

// mostTimes caps the slowdown factor, so that a test that hangs still times out.
const mostTimes = 6

// Times returns the factor by which load slows tests down: the load average divided by the number
// of CPUs, clamped to between 1 and 6.
func Times() float64 {
	text, err := os.ReadFile("/proc/loadavg") // Linux only
	if err != nil {
		return 1
	}
	first, _, _ := strings.Cut(string(text), " ")
	load, err := strconv.ParseFloat(first, 64)
	if err != nil {
		return 1
	}
	return min(max(load/float64(runtime.NumCPU()), 1), mostTimes)
}

// Measure fails the test if a speed measurement misses its target three times in a row. A stall of
// a few seconds does not show in the load average and spoils one attempt, whereas a slow program
// spoils them all. attempt should report any failure that a stall cannot explain directly to the
// test.
func Measure(t testing.TB, attempt func() error) {
	t.Helper()
	for range 3 {
		err := attempt()
		if err == nil {
			return
		}
		t.Log(err)
	}
	t.Error("all attempts missed the target")
}

// Patience scales a timeout that suits an idle machine to the current load.
func Patience(within time.Duration) time.Duration { return time.Duration(float64(within) * Times()) }

// ClockError returns how far load may distort the program's measurement of a store's clock. A test
// waits that long between two writes whose order the program must derive from their times.
func ClockError() time.Duration { return Patience(500 * time.Millisecond) }

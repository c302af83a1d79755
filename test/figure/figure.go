// Package figure checks speeds, delays and rates. They depend on the machine and on its load, so the
// suites only log them. make figures enforces them: it runs the tests of every file that imports this
// package, one at a time, with BRIGADE_FIGURES=1.
package figure

import (
	"fmt"
	"os"
	"testing"
	"time"
)

// Enforced reports whether a missed target fails the test. If it is false, a test can leave out the
// steps that only measure.
func Enforced() bool { return os.Getenv("BRIGADE_FIGURES") == "1" }

// Check logs a measurement along with its target, and fails the test if an enforced target was not met.
func Check(t testing.TB, met bool, format string, args ...any) {
	t.Helper()
	if text := fmt.Sprintf(format, args...); !met && Enforced() {
		t.Error(text)
	} else {
		t.Log(text)
	}
}

// AtMost is Check for a duration with an upper limit.
func AtMost(t testing.TB, what string, took, limit time.Duration) {
	t.Helper()
	Check(t, took <= limit, "%s took %v, want at most %v", what, took.Round(time.Millisecond), limit)
}

//go:build integration

package figure

import (
	"testing"
	"time"
)

// recorder notes a failure instead of failing the test.
type recorder struct {
	testing.TB
	failed bool
}

func (r *recorder) Error(...any) { r.failed = true }

func TestOnlyAnEnforcedTargetFails(t *testing.T) {
	for _, c := range []struct {
		variable string
		took     time.Duration
		want     bool
	}{{"", 2, false}, {"1", 1, false}, {"1", 2, true}} {
		t.Setenv("BRIGADE_FIGURES", c.variable)
		r := &recorder{TB: t}
		AtMost(r, "the step", c.took, 1)
		if r.failed != c.want {
			t.Errorf("with BRIGADE_FIGURES=%s, AtMost(%v, 1ns) failed: %v, want %v", c.variable, c.took, r.failed, c.want)
		}
	}
}

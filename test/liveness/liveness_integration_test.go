//go:build integration

package liveness

import (
	"cmp"
	"os"
	"runtime/debug"
	"strconv"
	"testing"
)

// TestHeavyWorkFinishes runs LIVENESS_SEEDS seeds (default 20), starting at LIVENESS_SEED (default 3).
func TestHeavyWorkFinishes(t *testing.T) {
	number := func(name, fallback string) uint64 {
		n, err := strconv.ParseUint(cmp.Or(os.Getenv(name), fallback), 10, 64)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		return n
	}
	before := debug.SetGCPercent(400) // The live heap is small, so collections would be frequent.
	t.Cleanup(func() { debug.SetGCPercent(before) })
	simulate(t, number("LIVENESS_SEED", "3"), number("LIVENESS_SEEDS", "20"))
}

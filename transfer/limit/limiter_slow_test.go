//go:build integration

package limit

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestLimiterHoldsItsRate(t *testing.T) {
	for _, perSecond := range []int64{1 << 10, 64 << 10, 10 << 20, 300 << 20} {
		for _, n := range []int{1, 12} {
			synctest.Test(t, func(t *testing.T) {
				l := NewLimiter(perSecond)
				stop := takers(l, n, 256<<10)
				time.Sleep(100 * time.Second)
				each, longest := stop()
				if part := float64(sum(each)) / float64(100*perSecond); part < 0.99 || part > 1.01 {
					t.Errorf("%d takers took %.3f of %d a second", n, part, perSecond)
				}
				even := sum(each) / int64(n)
				for i, got := range each {
					if got < even*9/10 || got > even*11/10 {
						t.Errorf("taker %d of %d took %d of %d", i, n, got, sum(each))
					}
				}
				// Whoever is in the middle of a body must not leave it idle for long.
				if limit := time.Duration(n+1) * time.Second; longest > limit {
					t.Errorf("at %d a second one of %d takers waited %v for its turn", perSecond, n, longest)
				}
			})
		}
	}
}

//go:build integration

package liveness

import (
	"fmt"
	"testing"
	"testing/synctest"
)

func TestWorkFinishes(t *testing.T) { simulate(t, 1, 2) }

// simulate runs n seeds in parallel, starting at first.
func simulate(t *testing.T, first, n uint64) {
	for seed := first; seed < first+n; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, seed)
				defer w.close()
				w.play()
			})
		})
	}
}

//go:build integration

package objectcopy

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/bucketbrigade/brigade/transfer/limit"
)

// TestWholeSumsInLittleMemory: parts that wait for their turn leave memory for the one whose turn it is.
func TestWholeSumsInLittleMemory(t *testing.T) {
	for _, memory := range []int64{limit.MinMemory, 16 << 20, 32 << 20} {
		t.Run(fmt.Sprint(memory>>20, " MiB"), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b, src, dst := newMemoryBench(t, memory)
				b.inMemory(t, src, dst, 21<<20) // two parts of 8 MiB, and one that fits in memory alone
			})
		})
	}
}

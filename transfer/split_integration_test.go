//go:build integration

package transfer

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
)

// TestHeavySplitsCountOnce splits ranges and lists, and what cuts them, at random points: every key is counted once, with digests that
// agree, whatever becomes of the splits.
func TestHeavySplitsCountOnce(t *testing.T) {
	total := map[Kind]int{}
	for seed := range uint64(8) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			src, dst := memstore.New(), memstore.New()
			rnd := rand.New(rand.NewPCG(seed, 3))
			const keys = 5000
			extras := int64(0)
			for i := range keys {
				key := fmt.Sprintf("flat-%05d", i)
				if seed%3 == 1 {
					key = fmt.Sprintf("目录%c/%04x", '一'+rune(i/300), i*7)
				}
				src.Set(key, []byte(key))
				switch {
				case i/500%2 == 1 && rnd.IntN(10) > 2:
					dst.Set(key, []byte(key)) // a sparse stretch: lists
				case rnd.IntN(40) == 0:
					dst.Set(key+"+", []byte("extra"))
					extras++
				}
			}
			src.Page, dst.Page = 25, 25
			b := newSplitBench(t, src, dst, seed)
			b.job.CutObjects = 600
			b.next++
			b.todo = append(b.todo, Task{ID: b.next, Kind: Scan})
			b.run()
			b.equal(src, dst)
			c := b.totals
			if c.Listed != keys || c.Copied+c.Skipped != keys || c.Extra != extras {
				t.Errorf("%+v, %d keys, %d extra", c, keys, extras)
			}
			for kind, n := range b.splits {
				total[kind] += n
			}
		})
	}
	t.Logf("splits: %v", total)
	for _, kind := range []Kind{Range, List} { // scans: TestHeavyScansSplitCountOnce
		if total[kind] == 0 {
			t.Errorf("no %s task was split", kind)
		}
	}
}

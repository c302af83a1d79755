//go:build integration

package transfer

import (
	"fmt"
	"math/rand/v2"
	"sort"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestCutsTileAndBound(t *testing.T) {
	src, dst := memstore.New(), memstore.New()
	fillStore(src, 9000, 3)
	b := newBench(t, src, dst)
	b.job.CutObjects = 700
	scan := Task{ID: 1000, Kind: Scan}
	if done, err := b.one(&scan); err != nil || !done {
		t.Fatalf("one() = %v, %v, want true, nil", done, err)
	}
	var keys []string
	for k := range src.Objects {
		keys = append(keys, k)
	}
	sort.Strings(keys)
	bound := ""
	for i, task := range b.todo {
		if task.From != bound {
			t.Errorf("cut %d starts at %q, the one before ended at %q", i, task.From, bound)
		}
		if n := countKeys(src, task.From, task.To); n == 0 || n > 700 {
			t.Errorf("cut %d holds %d keys", i, n)
		}
		bound = task.To
	}
	if last := keys[len(keys)-1]; bound != store.Next(last) {
		t.Errorf("cuts end at %q, the last key is %q", bound, last)
	}
	b.drain()
	b.equal(src, dst)
}

func TestExtrasCountOnce(t *testing.T) {
	for _, seed := range []uint64{1, 2, 3, 4} {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			rnd := rand.New(rand.NewPCG(seed, 2))
			src, dst := memstore.New(), memstore.New()
			extras := int64(0)
			for i := range 6000 {
				key := fmt.Sprintf("k%05d", i)
				dense := i/1000%2 == 0
				switch {
				case rnd.IntN(5) == 0:
					dst.Set(key, []byte("extra"))
					extras++
				case dense || rnd.IntN(20) == 0:
					src.Set(key, []byte(key))
				default:
					src.Set(key, []byte(key))
					dst.Set(key, []byte(key))
				}
			}
			b := newBench(t, src, dst)
			b.job.CutObjects = 300 + rnd.Int64N(2000)
			b.pass()
			b.equal(src, dst)
			if b.totals.Extra != extras {
				t.Errorf("%d extra, want %d", b.totals.Extra, extras)
			}
		})
	}
}

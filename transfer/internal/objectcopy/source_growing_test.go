package objectcopy

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestCopyGrowingSource: a file that others add to all the time is copied as it was at one moment; one that is written anew all the
// time, and is larger each time, is not.
func TestCopyGrowingSource(t *testing.T) {
	for _, w := range ways() {
		if !w.src.Caps.ExactModTime {
			continue
		}
		for _, size := range []int{10, 500, 1500} {
			for _, appends := range []bool{true, false} {
				t.Run(fmt.Sprintf("%s/%d/appends %v", w.name, size, appends), func(t *testing.T) {
					w := freshWay(w.name)
					b := newCopyBench(t, w.from, w.to)
					w.src.Set("k", content(size, 1))
					seed := uint64(1)
					w.src.Fail(memstore.Fault{Op: "open", Key: "k", Times: -1, Do: func() {
						seed++
						now := append(bytes.Clone(w.src.Objects["k"].Data), content(20, seed)...)
						if !appends {
							now = content(len(now), seed)
						}
						w.src.Keep("k", now, store.PutOptions{})
					}})
					res := b.copy(t.Context(), w.src.Listed("k"), nil)
					got := w.dst.Data("k")
					if !appends {
						if res.Outcome != record.Changed || got != nil {
							t.Errorf("outcome %s, %d bytes at the destination", res.Outcome, len(got))
						}
						return
					}
					if res.Outcome != record.Copied || !res.Grew || len(got) < size || int64(len(got)) != res.Source.Size {
						t.Fatalf("outcome %s, grew %v, %d bytes of version %+v: %v", res.Outcome, res.Grew, len(got), res.Source, res.Err)
					}
					if !bytes.HasPrefix(w.src.Data("k"), got) {
						t.Error("the destination has what the source never had")
					}
					b.clean(w.src, w.dst)
				})
			}
		}
	}
}

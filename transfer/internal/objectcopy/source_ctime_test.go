package objectcopy

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestFileWrittenInPlace: somebody writes to a file while it is copied and sets its modification time back, or changes its record only, as
// chmod and link do.
func TestFileWrittenInPlace(t *testing.T) {
	for _, w := range ways() {
		if !w.src.Caps.ExactModTime {
			continue
		}
		for _, size := range []int{10, 500, 1500} {
			for _, verify := range []string{"checksum", "none"} {
				for _, c := range []struct {
					name   string
					times  int // reads during which it happens; below 0 is all
					writes bool
					want   record.Outcome
				}{
					{"written once", 1, true, record.Copied},
					{"written all the time", -1, true, record.Changed},
					{"touched once", 1, false, record.Copied},
					{"touched all the time", -1, false, record.Copied},
				} {
					t.Run(fmt.Sprintf("%s/%d/%s/%s", w.name, size, verify, c.name), func(t *testing.T) {
						w := freshWay(w.name)
						b := newCopyBench(t, w.from, w.to)
						b.job.Verify = verify
						w.src.Set("k", content(size, 1), func(o *store.Object) { o.Written = o.ModTime })
						seed := uint64(1)
						w.src.Fail(memstore.Fault{Op: "open", Key: "k", Times: c.times, Body: true, At: 5, Do: func() {
							w.src.Mu.Lock()
							defer w.src.Mu.Unlock()
							o := *w.src.Objects["k"]
							o.Written = o.Written.Add(time.Second)
							if seed++; c.writes {
								o.Data = content(size, seed)
							}
							w.src.Objects["k"] = &o
						}})
						res := b.copy(t.Context(), w.src.Listed("k"), nil)
						if res.Outcome != c.want {
							t.Fatalf("copy() = %s, %v, want outcome %s", res.Outcome, res.Err, c.want)
						}
						if c.want == record.Changed {
							if w.dst.Data("k") != nil {
								t.Error("the destination has what the source never had")
							}
							return
						}
						if !bytes.Equal(w.dst.Data("k"), w.src.Data("k")) {
							t.Error("the destination has what the source no longer had when the copy ended")
						}
						if !c.writes && verify == "checksum" && res.Moved != int64(size) {
							t.Errorf("%d bytes were sent for a file of %d that did not change", res.Moved, size)
						}
						b.clean(w.src, w.dst)
					})
				}
			}
		}
	}
}

package objectcopy

import (
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestMD5OfLargeFiles: a file that is too large for memory gets its MD5 recorded too, and never that of content it had before it was sent.
func TestMD5OfLargeFiles(t *testing.T) {
	for _, size := range []int{500, 1500} {
		for _, rewritten := range []bool{false, true} {
			t.Run(fmt.Sprintf("%d bytes/rewritten=%v", size, rewritten), func(t *testing.T) {
				w := freshWay("disk to parts")
				b := newCopyBench(t, w.from, w.to)
				b.job.Keep.MD5 = true
				w.src.Set("k", content(size, 1), func(o *store.Object) { o.Written = o.ModTime })
				if rewritten { // in place, with its time set back, while it is read for the MD5
					w.src.Fail(memstore.Fault{Op: "open", Key: "k", Body: true, At: 5, Do: func() {
						w.src.Mu.Lock()
						defer w.src.Mu.Unlock()
						o := *w.src.Objects["k"]
						o.Written, o.Data = o.Written.Add(time.Second), content(size, 2)
						w.src.Objects["k"] = &o
					}})
				}
				res := b.copy(t.Context(), w.src.Listed("k"), nil)
				b.copied(res, w.src, w.dst, "k")
				sum := md5.Sum(w.src.Data("k"))
				if got, want := w.dst.Objects["k"].Meta.User[store.MD5Key], base64.StdEncoding.EncodeToString(sum[:]); got != want || len(res.Lost) > 0 {
					t.Errorf("recorded %q, want %q; lost %v", got, want, res.Lost)
				}
			})
		}
	}
}

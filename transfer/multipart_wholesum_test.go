package transfer

import (
	"fmt"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// onlyWholeMD5 is what stores tell whose only checksum is the MD5 of the whole.
func onlyWholeMD5(c store.Checksums) store.Checksums { return store.Checksums{MD5: c.MD5} }

// inMemory and streamed are the ways that a part goes.
func inMemory(b *copyBench) { b.n.Tuning.PartPatience = time.Minute }
func streamed(b *copyBench) { b.n.Tuning.PartPatience = 0 }

// TestWholeMD5OfPartsOfOthers: where only the MD5 of the whole is known no parts are handed out. Those that were handed out before, by an older
// version, are read again for it.
func TestWholeMD5OfPartsOfOthers(t *testing.T) {
	for _, before := range []bool{false, true} {
		t.Run(fmt.Sprint(before), func(t *testing.T) {
			m := newShareModel(t, 1, 2, 60)
			forget := func() {
				m.src.Mu.Lock()
				defer m.src.Mu.Unlock()
				m.src.Objects["k"].Sums = onlyWholeMD5(m.src.Objects["k"].Sums)
			}
			if !before {
				forget()
			}
			m.onPart(func(n int) {
				switch {
				case n == 1:
					m.ask(Range)
				case n == 2 && before:
					m.waitFor("a parts task runs", func() bool { return m.runs[Parts] > 0 })
				case n == 10 && before:
					forget()
					m.kill(Range)
				}
			})
			m.run()
			m.equal()
			if m.record.Source != "md5" || (m.shared > 0) != before {
				t.Errorf("record %+v, %d ranges shared", m.record, m.shared)
			}
		})
	}
}

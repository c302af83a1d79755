//go:build integration || race

package transfer

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestSickHostFailsOnlyItsURLs(t *testing.T) { sickHostFailsOnlyItsURLs(t, 300) }

func sickHostFailsOnlyItsURLs(t *testing.T, n int) {
	for name, how := range map[string]fault{"500": broken, "hanging": hanging, "refused": refused} {
		for _, order := range []string{interleaved, sickFirst} {
			t.Run(name+"/"+order, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					b, src := urlBench(t, n, order)
					sicken(src, how, "", "http://sick/")
					healthy := b.lastCopy()
					took := b.passAtOnce()
					if b.totals.Copied != int64(n) || b.classes[string(store.Transient)] != int64(n) {
						t.Errorf("totals = %+v, classes = %v; want %d copied and as many transient failures", b.totals, b.classes, n)
					}
					if most := 6*time.Second + time.Duration(n)*time.Millisecond; healthy() > most || took > 3*time.Minute {
						t.Errorf("the healthy host took %v and the pass %v, want at most %v and 3m", healthy(), took, most)
					}
					b.checkReleased()

					time.Sleep(time.Minute)
					sicken(src, nil, "")
					b.again()
					if b.passAtOnce(); b.totals.Failed != 0 {
						t.Errorf("%d URLs failed after the host's recovery, want 0", b.totals.Failed)
					}
				})
			})
		}
	}
}

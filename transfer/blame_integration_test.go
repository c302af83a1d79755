//go:build integration

package transfer

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
)

// More URLs than a task may have pending are interleaved with, or come before, the healthy ones.
func TestHeavySickHostFailsOnlyItsURLs(t *testing.T) {
	sickHostFailsOnlyItsURLs(t, maxPendingKeys+1500)
}

func TestHeavySickPrefixFailsOnlyItsObjects(t *testing.T) {
	for name, how := range map[string]fault{"500": broken, "hanging": hanging, "503": unavailable} {
		for _, op := range []string{"open", "put"} {
			for _, sick := range [][]string{{"a/"}, {"b/"}, {"a/", "c/"}, {"b/01"}, {"b/0150"}} {
				t.Run(fmt.Sprint(name, "/", op, "/", sick), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						src, dst := withDirs(200, "a/", "b/", "c/", "d/"), memstore.New()
						b := newOutageBench(t, src, dst)
						sicken(map[string]*memstore.Store{"open": src, "put": dst}[op], how, op, sick...)
						want := int64(len(sick)) * map[int]int64{2: 200, 4: 100, 6: 1}[len(sick[0])]
						healthy := b.lastCopy()
						time.AfterFunc(20*time.Second, func() {
							if out := b.n.Outages(); len(out) > 0 {
								t.Errorf("Outages() = %+v, want none", out)
							}
						})
						took, err := b.runRange()
						if err != nil || b.totals.Failed != want || b.totals.Copied != 800-want {
							t.Errorf("task returned %v, totals = %+v; want nil, %d failed and the rest copied", err, b.totals, want)
						}
						if healthy() > 12*time.Second || took > 270*time.Second {
							t.Errorf("the healthy objects took %v and the task %v, want at most 12s and 270s", healthy(), took)
						}
						b.checkReleased()
					})
				})
			}
		}
	}
}

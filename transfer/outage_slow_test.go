//go:build integration

package transfer

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/breaker"
)

// TestOutagesHoldTheJob: an endpoint that answered and stops answering costs no object, whatever it is asked for and however
// long that lasts; nothing that arrived is sent again, and next to nothing is tried meanwhile.
func TestOutagesHoldTheJob(t *testing.T) {
	for _, how := range []struct {
		name string
		down func(context.Context, string) error
	}{{"refused", refused}, {"503", unavailable}, {"hanging", hanging}} {
		for _, lasts := range []time.Duration{3 * time.Second, 12 * time.Second, 70 * time.Second, 24 * time.Hour} {
			for _, side := range []string{"source", "destination"} {
				t.Run(fmt.Sprintf("%s/%v/%s", how.name, lasts, side), func(t *testing.T) {
					t.Parallel()
					synctest.Test(t, func(t *testing.T) { holdsThrough(t, how.down, lasts, side) })
				})
			}
		}
	}
}

func holdsThrough(t *testing.T, down func(context.Context, string) error, lasts time.Duration, side string) {
	src, dst := memstore.New(), memstore.New()
	withObjects(src, 400, 100)
	for i := range 4 {
		src.Set(fmt.Sprintf("large%d", i), content(5000, uint64(i)))
	}
	b := newOutageBench(t, src, memstore.Multipart{Store: dst})
	b.n.Tuning.BufferedMax, b.n.Tuning.MultipartMin, b.n.Tuning.PartSize, b.n.Tuning.PartUnit, b.n.Tuning.PartMin = 500, 1000, 500, 1, 5
	var l outageLine
	if side == "source" {
		src.Line = l.pass
	} else {
		dst.Line = l.pass
	}
	time.AfterFunc(200*time.Millisecond, func() { l.fail(down, lasts) })
	began := time.Now()
	b.pass()
	if b.totals.Copied != 404 || b.totals.Failed != 0 {
		t.Errorf("totals = %+v, want 404 copied and 0 failed", b.totals)
	}
	if puts := dst.Count("put"); puts != 400 {
		t.Errorf("%d puts of 400 objects reached the store", puts)
	}
	if took := time.Since(began); took > max(lasts, time.Minute)+30*time.Second { // what hung when it ended waits for its time-out
		t.Errorf("it took %v, the outage %v", took, lasts)
	}
	if tries := l.tries.Load(); tries > 150+int64(lasts/breaker.MinProbeInterval) {
		t.Errorf("%d calls met the outage", tries)
	}
	if out := b.n.Outages(); len(out) != 0 {
		t.Errorf("still out: %v", out)
	}
	b.equal(src, dst)
}

// TestOutagesAtAnyTime: it makes no difference what is under way when a store stops answering: listings, writes, parts, the end of
// an upload, the look at what was written.
func TestOutagesAtAnyTime(t *testing.T) {
	for _, down := range []func(context.Context, string) error{refused, unavailable} {
		for begins := time.Duration(0); begins < 400*time.Millisecond; begins += 10 * time.Millisecond {
			synctest.Test(t, func(t *testing.T) {
				src, dst := manyObjects(60, 100), memstore.New()
				src.Set("large", content(5000, 1))
				b := newOutageBench(t, src, memstore.Multipart{Store: dst})
				b.n.Tuning.BufferedMax, b.n.Tuning.MultipartMin, b.n.Tuning.PartSize, b.n.Tuning.PartUnit, b.n.Tuning.PartMin = 500, 1000, 500, 1, 5
				var l outageLine
				src.Line, dst.Line = l.pass, l.pass
				time.AfterFunc(begins+time.Millisecond, func() { l.fail(down, time.Minute) })
				b.pass()
				if b.totals.Copied != 61 || b.totals.Failed != 0 || dst.Count("put") != 60 || dst.Count("complete") != 1 {
					t.Errorf("after %v: %+v, %d puts, %d uploads completed", begins, b.totals, dst.Count("put"), dst.Count("complete"))
				}
				b.equal(src, dst)
			})
		}
	}
}

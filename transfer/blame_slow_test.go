//go:build integration

package transfer

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/limit"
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

func TestSickJobDelaysNoOther(t *testing.T) {
	for name, c := range map[string]struct {
		how            fault
		op, bucket, at string
	}{
		"broken bucket":  {broken, "", "sick", "mem://dst"},
		"hanging bucket": {hanging, "", "sick", "mem://dst"},
		"broken writes":  {broken, "put", "", "mem://dst"},
		"hanging writes": {hanging, "put", "", "mem://dst"},
		"hung mount":     {hanging, "put", "", "file"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dst, good := memstore.New(), memstore.New()
				sick, healthy := newOutageBench(t, withDirs(300, "a/"), dst), newOutageBench(t, withDirs(640, "b/"), good)
				sick.n.Slots, healthy.n = limit.NewSlots(512), sick.n
				sick.job.ID, sick.job.DestinationBucketName = "sick", c.bucket
				sick.job.DestinationEndpoint, healthy.job.DestinationEndpoint = c.at, c.at
				var l outageLine
				dst.Line = l.pass
				time.AfterFunc(25*time.Millisecond, func() {
					l.fail(func(ctx context.Context, op string) error {
						if c.op != "" && op != c.op {
							return nil
						}
						return c.how(ctx, op)
					}, time.Minute)
				})
				sicken(good, nil, "")
				var running sync.WaitGroup
				running.Go(func() { sick.runRange() })
				for _, pause := range []time.Duration{time.Second, 15 * time.Second} {
					time.Sleep(pause)
					clear(good.Objects)
					if took, err := healthy.runRange(); err != nil || took > 150*time.Millisecond {
						t.Errorf("the healthy job returned %v after %v, want nil within 150ms", err, took)
					}
				}
				if out := sick.n.Outages(); c.bucket != "" && (len(out) != 1 || len(out[0].Sides) != 1 || !strings.HasPrefix(out[0].Reason, "bucket sick: ")) {
					t.Errorf("Outages() = %+v, want one that names the bucket", out)
				}
				running.Wait()
				if sick.totals.Failed != 0 || sick.totals.Copied != 300 {
					t.Errorf("the sick job's totals = %+v, want 300 copied after its recovery", sick.totals)
				}
			})
		})
	}
}

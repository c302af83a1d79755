package transfer

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/internal/verify"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// meteredLease admits a number of objects.
type meteredLease struct {
	Lease
	left int
}

func (*meteredLease) Metered() bool { return true }

func (l *meteredLease) Admit(context.Context, int64) error {
	if l.left == 0 {
		return ErrStopped
	}
	l.left--
	return nil
}

func (b *bench) copyAtMost(objects int) error {
	task := Task{ID: 1, Kind: Range}
	return b.n.Run(b.t.Context(), b.job, task, &meteredLease{b, objects}, &benchLedger{bench: b, task: &task})
}

func TestSpentQuotaHidesNoFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, dst := memstore.New(), memstore.New()
		src.Set("a", []byte("x"))
		src.Set("b", []byte("x"))
		src.Fail(memstore.Fault{Op: "open", Key: "a", Body: true, Do: func() { time.Sleep(time.Second) }}) // until b is refused
		dst.Fail(memstore.Fault{Op: "put", Times: -1, Err: memstore.Error("put", "a", store.Full, "no room")})
		err := newBench(t, src, dst).copyAtMost(1)
		if stop, ok := errors.AsType[*JobError](err); !ok || stop.Class != store.Full || errors.Is(err, ErrStopped) {
			t.Errorf("the task ended with %v", err)
		}
	})
}

func TestKeptObjectsTakeNoQuota(t *testing.T) {
	for _, compare := range []string{"default", "checksum", "always"} {
		src, dst := memstore.New(), memstore.New()
		for _, key := range []string{"a", "b", "c", "d"} {
			src.Set(key, []byte("old"))
		}
		dst.Set("a", []byte("new"))
		dst.Set("b", []byte("newer"))
		b := newBench(t, src, dst)
		b.job.Update, b.job.Compare = true, compare
		if err := b.copyAtMost(1); !errors.Is(err, ErrStopped) || b.totals.Filtered != 2 || b.totals.Copied != 1 {
			t.Errorf("compare %s: totals = %+v, error = %v; want 2 filtered, 1 copied and ErrStopped", compare, b.totals, err)
		}
	}
}

func TestStopLetsSmallRereadFinish(t *testing.T) {
	src, dst := memstore.New(), memstore.New()
	src.Set("a", []byte("x"))
	dst.Set("a", []byte("x"))
	b := newBench(t, src, dst)
	b.job.Type, b.job.Verify = "verify", verify.Reread
	dst.Fail(memstore.Fault{Op: "stat", Key: "a", Do: func() { close(b.stop) }})
	if _, err := b.one(&Task{ID: 1, Kind: Range}); b.totals.Verified != 1 {
		t.Errorf("totals = %+v (error %v), want 1 verified", b.totals, err)
	}
}

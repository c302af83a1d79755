package objectcopy

import (
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestRetryPauses(t *testing.T) {
	src, dst := memstore.New(), memstore.New()
	b := newCopyBench(t, src, dst)
	dst.Fail(memstore.Fault{Op: "put", Times: 2, Err: memstore.Error("put", "k", store.Transient, "planned")})
	dst.Fail(memstore.Fault{Op: "put", Nth: 3, Err: &store.Error{Op: "put", Class: store.Throttled, RetryAfter: 7 * time.Second, Err: errors.New("slow down")}})
	b.copied(b.copy(t.Context(), src.Set("k", []byte("hello")), nil), src, dst, "k")
	want := []time.Duration{200 * time.Millisecond, 400 * time.Millisecond, 7 * time.Second}
	if diff := cmp.Diff(want, b.slept); diff != "" {
		t.Errorf("backoff delays mismatch (-want +got):\n%s", diff)
	}
	if n := b.node.Meter.Retries.Load(); n != 3 {
		t.Errorf("%d retries counted", n)
	}
}

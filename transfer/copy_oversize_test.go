package transfer

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/transfer/internal/plainer"
	"github.com/bucketbrigade/brigade/transfer/store"
)

var (
	errStatus413 = &store.Error{Op: "put", Class: store.Permanent, Status: http.StatusRequestEntityTooLarge, Err: errors.New("too large")}
	errDropped   = memErr("put", "", store.Transient, "connection reset")
)

// opaqueETags is a destination that may encrypt with KMS.
type opaqueETags struct {
	memMultipart
	opaque bool
}

func (s opaqueETags) HasOpaqueETags() bool { return s.opaque }

func TestOneRequestOnlyWhileItKeepsTheETag(t *testing.T) {
	always := func(err error) []memFault { return []memFault{{op: "put", times: -1, err: err}} }
	for name, c := range map[string]struct {
		faults        []memFault
		etag          string
		kms           bool
		puts, uploads int // for four objects
	}{
		"healthy":            {puts: 4},
		"ETag is not an MD5": {etag: "0x8DC", uploads: 4},
		"KMS":                {kms: true, uploads: 4},
		"too large":          {faults: always(errStatus413), puts: 1, uploads: 4},
		"keeps breaking":     {faults: always(errDropped), puts: 6, uploads: 4},
		"breaks twice":       {faults: []memFault{{op: "put", times: 2, err: errDropped}}, puts: 6},
		"one object breaks":  {faults: []memFault{{op: "put", times: 3, err: errDropped}}, puts: 6, uploads: 1},
		"throttled":          {faults: []memFault{{op: "put", times: 4, err: memErr("put", "", store.Throttled, "slow down")}}, puts: 8},
		"outage":             {faults: []memFault{{op: "put", times: 4, err: errDropped}, {op: "check", times: 4, err: errDropped}}, puts: 8},
	} {
		t.Run(name, func(t *testing.T) {
			src, dst := newMemStore(), newMemStore()
			dst.ab.Scheme = "s3"
			b := newCopyBench(t, src, opaqueETags{memMultipart{dst}, c.kms})
			b.job.Same.Wanted = true
			for _, f := range c.faults {
				dst.fail(f)
			}
			for _, key := range []string{"a", "b", "c", "d"} {
				src.set(key, content(1500, 1), func(o *store.Object) { o.ETag = fmt.Sprintf("%s%x", c.etag, o.Sums.MD5) })
				b.copied(b.copy(t.Context(), src.listed(key), nil), src, dst, key)
			}
			if puts, uploads := dst.count("put"), dst.count("create"); puts != c.puts || uploads != c.uploads {
				t.Errorf("the copies took %d puts and %d uploads, want %d and %d", puts, uploads, c.puts, c.uploads)
			}
		})
	}
}

func TestFirstLargeRequestHasAHeadStart(t *testing.T) {
	for _, takes := range []time.Duration{time.Millisecond, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			var l sizeLimit
			began := time.Now()
			defer time.AfterFunc(takes, l.awaitFirst(t.Context())).Stop()
			l.awaitFirst(t.Context())()
			l.awaitFirst(t.Context())()
			if got, want := time.Since(began), min(takes, headStart); got != want {
				t.Errorf("later requests waited %v for one that takes %v, want %v", got, takes, want)
			}
		})
	}
}

func TestSizeLimitIsTestedAgain(t *testing.T) {
	var l sizeLimit
	l.noteFailure(100, errStatus413)
	l.noteSuccess(99)
	for use := 1; use <= plainer.RecheckEvery; use++ {
		if smaller, same := l.excludes(99), l.excludes(100); smaller || same != (use < plainer.RecheckEvery) {
			t.Fatalf("use %d: excludes(99), excludes(100) = %v, %v, want false, and true until the recheck", use, smaller, same)
		}
	}
	l.noteSuccess(100)
	if l.excludes(100) {
		t.Error("excludes(100) = true after such a request has succeeded, want false")
	}
}

// limitedRequests is a destination that rejects content of more than limit bytes.
type limitedRequests struct {
	memMultipart
	limit int64
}

func (s limitedRequests) Put(ctx context.Context, key string, body store.Body, opts store.PutOptions) (store.Object, error) {
	if body.Size > s.limit {
		return store.Object{}, errStatus413
	}
	return s.memMultipart.Put(ctx, key, body, opts)
}

func (s limitedRequests) UploadPart(ctx context.Context, key, id string, n int, body store.Body) (store.Part, error) {
	if body.Size > s.limit {
		err := *errStatus413
		err.Op = "upload part"
		return store.Part{}, &err
	}
	return s.memMultipart.UploadPart(ctx, key, id, n, body)
}

func TestLimitBelowTheDefaultPartSize(t *testing.T) {
	for _, size := range []int{80, 100, 500, 1500} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			src, dst := newMemStore(), newMemStore()
			b := newCopyBench(t, src, limitedRequests{memMultipart{dst}, 40})
			b.n.Tuning.PartMin = 30
			var before int
			for _, key := range []string{"a", "b"} {
				before = dst.count("create")
				src.set(key, content(size, 1))
				b.copied(b.copy(t.Context(), src.listed(key), nil), src, dst, key)
			}
			if uploads := dst.count("create") - before; uploads != 1 {
				t.Errorf("the second copy took %d uploads, want 1", uploads)
			}
		})
	}
}

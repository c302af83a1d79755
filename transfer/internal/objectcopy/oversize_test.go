package objectcopy

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/internal/plainer"
	"github.com/bucketbrigade/brigade/transfer/store"
)

var (
	errStatus413 = &store.Error{Op: "put", Class: store.Permanent, Status: http.StatusRequestEntityTooLarge, Err: errors.New("too large")}
	errDropped   = memstore.Error("put", "", store.Transient, "connection reset")
)

// opaqueETags is a destination that may encrypt with KMS.
type opaqueETags struct {
	memstore.Multipart
	opaque bool
}

func (s opaqueETags) HasOpaqueETags() bool { return s.opaque }

func TestOneRequestOnlyWhileItKeepsTheETag(t *testing.T) {
	always := func(err error) []memstore.Fault { return []memstore.Fault{{Op: "put", Times: -1, Err: err}} }
	for name, c := range map[string]struct {
		faults        []memstore.Fault
		etag          string
		kms           bool
		puts, uploads int // for four objects
	}{
		"healthy":            {puts: 4},
		"ETag is not an MD5": {etag: "0x8DC", uploads: 4},
		"KMS":                {kms: true, uploads: 4},
		"too large":          {faults: always(errStatus413), puts: 1, uploads: 4},
		"keeps breaking":     {faults: always(errDropped), puts: 6, uploads: 4},
		"breaks twice":       {faults: []memstore.Fault{{Op: "put", Times: 2, Err: errDropped}}, puts: 6},
		"one object breaks":  {faults: []memstore.Fault{{Op: "put", Times: 3, Err: errDropped}}, puts: 6, uploads: 1},
		"throttled":          {faults: []memstore.Fault{{Op: "put", Times: 4, Err: memstore.Error("put", "", store.Throttled, "slow down")}}, puts: 8},
		"outage":             {faults: []memstore.Fault{{Op: "put", Times: 4, Err: errDropped}, {Op: "check", Times: 4, Err: errDropped}}, puts: 8},
	} {
		t.Run(name, func(t *testing.T) {
			src, dst := memstore.New(), memstore.New()
			dst.Caps.Scheme = "s3"
			b := newCopyBench(t, src, opaqueETags{memstore.Multipart{Store: dst}, c.kms})
			b.job.Same.Wanted = true
			for _, f := range c.faults {
				dst.Fail(f)
			}
			for _, key := range []string{"a", "b", "c", "d"} {
				src.Set(key, content(1500, 1), func(o *store.Object) { o.ETag = fmt.Sprintf("%s%x", c.etag, o.Sums.MD5) })
				b.copied(b.copy(t.Context(), src.Listed(key), nil), src, dst, key)
			}
			if puts, uploads := dst.Count("put"), dst.Count("create"); puts != c.puts || uploads != c.uploads {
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
	memstore.Multipart
	limit int64
}

func (s limitedRequests) Put(ctx context.Context, key string, body store.Body, opts store.PutOptions) (store.Object, error) {
	if body.Size > s.limit {
		return store.Object{}, errStatus413
	}
	return s.Multipart.Put(ctx, key, body, opts)
}

func (s limitedRequests) UploadPart(ctx context.Context, key, id string, n int, body store.Body) (store.Part, error) {
	if body.Size > s.limit {
		err := *errStatus413
		err.Op = "upload part"
		return store.Part{}, &err
	}
	return s.Multipart.UploadPart(ctx, key, id, n, body)
}

func TestLimitBelowTheDefaultPartSize(t *testing.T) {
	for _, size := range []int{80, 100, 500, 1500} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			src, dst := memstore.New(), memstore.New()
			b := newCopyBench(t, src, limitedRequests{memstore.Multipart{Store: dst}, 40})
			b.node.Tuning.PartMin = 30
			var before int
			for _, key := range []string{"a", "b"} {
				before = dst.Count("create")
				src.Set(key, content(size, 1))
				b.copied(b.copy(t.Context(), src.Listed(key), nil), src, dst, key)
			}
			if uploads := dst.Count("create") - before; uploads != 1 {
				t.Errorf("the second copy took %d uploads, want 1", uploads)
			}
		})
	}
}

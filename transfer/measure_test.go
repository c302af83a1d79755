package transfer

import (
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/urllist"
)

// A URL of unknown length is read twice, and both reads count against the bandwidth.
func TestMeasuringAURLIsLimited(t *testing.T) {
	const size = 10000
	var served atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		served.Add(size)
		w.Header().Set("Transfer-Encoding", "chunked")
		_, _ = w.Write(content(size, 1))
	}))
	defer server.Close()
	src, err := urllist.Open(t.Context(), store.Config{Role: store.RoleSource, Concurrency: 4})
	if err != nil {
		t.Fatal(err)
	}
	b, lease := newCopyBench(t, src, memstore.New()), &limitLease{limiter: limit.NewLimiter(1 << 30)}
	requests, release := b.n.openClient(b.job, lease)
	defer release()
	ctx, env := t.Context(), b.env(lease).with(requests)
	o, err := env.statSource(ctx, &store.Object{Key: "k", Origin: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	if res := copyObject(ctx, env, o, nil); res.Outcome != record.Copied {
		t.Fatal(res.Err)
	}
	if paid := lease.limiter.Used(); paid != 2*size || served.Load() != paid {
		t.Errorf("%d bytes served, %d counted, want %d", served.Load(), paid, 2*size)
	}
}

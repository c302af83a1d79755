//go:build integration

package histories_test

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync/atomic"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/servers"
)

func respondWith(status int) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		w.WriteHeader(status)
	}
}

// migrateBehindLimit migrates the object that fill writes through a proxy that passes requests of more than
// 20 MiB to reject. It returns the number of those requests.
func (w *world) migrateBehindLimit(kind account.Kind, fill func(bucket), reject http.HandlerFunc) int64 {
	w.Helper()
	target, err := url.Parse(w.dst.server.URL)
	must(w.T, err)
	var rejected atomic.Int64
	forward := httputil.NewSingleHostReverseProxy(target)
	proxy := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		if r.ContentLength <= 20<<20 {
			forward.ServeHTTP(out, r)
			return
		}
		rejected.Add(1)
		reject(out, r)
	}))
	defer proxy.Close()
	w.create(kind, kind)
	fill(w.src)
	args := []string{"migrate", w.src.url(w.src.server.URL), w.dst.url(proxy.URL), "--yes"}
	w.wantText(w.exec(0, args...), "ETags of 1 object")
	final := w.exec(0, append(args, "--final")...)
	w.wantText(final, "ETags of 1 object")
	w.wantText(final, "safe to switch")
	w.wantEqual()
	return rejected.Load()
}

func (b bucket) putInOneRequest() {
	_, err := b.S3.PutObject(b.t.Context(), &s3.PutObjectInput{Bucket: &b.name, Key: new("large"), Body: bytes.NewReader(make([]byte, 64<<20))})
	must(b.t, err)
}

func TestMinIOBehindASizeLimit(t *testing.T) {
	t.Parallel()
	w := newWorld(t, servers.StartMinIO(t), servers.StartMinIO(t))
	if n := w.migrateBehindLimit(account.Unversioned, bucket.putInOneRequest, respondWith(http.StatusRequestEntityTooLarge)); n != 1 {
		t.Errorf("the proxy rejected %d requests, want 1", n)
	}
}

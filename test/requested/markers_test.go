//go:build integration

package requested_test

import (
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/servers"
)

func TestExcludeIfPresentInBuckets(t *testing.T) {
	server := servers.StartVersityGW(t)
	w := newWorld(t, server)
	src, dst := w.bucket(account.Unversioned), w.bucket(account.Unversioned)
	for bucket, keys := range map[string]string{src: "a here/new here/~skip", dst: "gone here/old there/old there/~skip"} {
		for key := range strings.FieldsSeq(keys) {
			w.put(bucket, key, account.Object{Data: []byte("text")})
		}
	}
	var denied atomic.Value // the bucket whose listings are denied, except for short ones that test access
	denied.Store("")
	proxy := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.Out.URL.Scheme, r.Out.URL.Host, _ = strings.Cut(server.URL, "://")
	}}
	front := httptest.NewServer(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		if denied.Load() == strings.Trim(r.URL.Path, "/") && len(r.URL.Query().Get("max-keys")) > 2 {
			http.Error(rw, "<Error><Code>AccessDenied</Code></Error>", http.StatusForbidden)
			return
		}
		proxy.ServeHTTP(rw, r)
	}))
	defer front.Close()
	w.server = &servers.S3Server{URL: front.URL, Region: server.Region}
	sync := []string{"sync", w.url(src), w.url(dst), "--exclude-if-present", "~skip", "--max-delete", "9", "--quiet"}
	keys := func() string { return strings.Join(slices.Sorted(maps.Keys(w.histories(dst))), " ") }

	for side, bucket := range map[string]string{"source": src, "destination": dst} {
		denied.Store(bucket)
		w.run(1, "exclude_if_present: list the "+side, sync...)
		if got, want := keys(), "gone here/old there/old there/~skip"; got != want {
			t.Fatalf("after a failed listing of the %s, the keys are %q, want %q", side, got, want)
		}
	}
	denied.Store("")
	for deadline := time.Now().Add(time.Minute); strings.Contains(keys(), "gone") && time.Now().Before(deadline); {
		res, err := w.program.Run(t.Context(), sync...)
		w.must(err)
		if strings.Contains(keys(), "gone") && !strings.Contains(res.Stderr, "kept 1 extra object") {
			t.Fatalf("sync --quiet kept a recent object without a warning:\n%s%s", res.Stdout, res.Stderr)
		}
		time.Sleep(200 * time.Millisecond)
	}
	if got, want := keys(), "a here/old there/old there/~skip"; got != want {
		t.Errorf("the keys are %q, want %q", got, want)
	}
}

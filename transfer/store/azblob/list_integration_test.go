//go:build integration

package azblob

import (
	"fmt"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// beginning is a proxy before Azurite that begins listings at startFrom, as the service does since version 2026-02-06 and
// Azurite 3.35 does not: by the marker, which in Azurite is the name that a page begins behind.
func beginning(t *testing.T, to string) (base string, listings *atomic.Int64) {
	t.Helper()
	target, err := url.Parse(to)
	if err != nil {
		t.Fatal(err)
	}
	listings = new(atomic.Int64)
	proxy := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(target)
		q := r.In.URL.Query()
		if q.Get("comp") != "list" {
			return
		}
		listings.Add(1)
		if from := q.Get("startFrom"); from != "" && q.Get("marker") == "" {
			if q.Get("prefix") != "" {
				t.Errorf("a listing from %q has the prefix %q", from, q.Get("prefix"))
			}
			q.Set("marker", from[:len(from)-1]+string(rune(from[len(from)-1]-1))+"~")
			q.Del("startFrom")
			r.Out.URL.RawQuery = q.Encode()
		}
	}}
	server := httptest.NewServer(proxy)
	t.Cleanup(server.Close)
	return server.URL, listings
}

// A listing from a bound costs no pages before it where the service can begin there, and is the same where it cannot.
func TestListingFromABound(t *testing.T) {
	at := newPlace(t)
	all := openWith(t, at.config("", store.RoleDestination))
	var want []string
	for i := range 60 {
		key := fmt.Sprintf("k%03d", i)
		put(t, all, "dir/"+key, "x", store.PutOptions{})
		want = append(want, key)
	}
	for _, key := range []string{"a", "dir", "dir.x", "dir0", "z"} {
		put(t, all, key, "x", store.PutOptions{})
	}
	base, listings := beginning(t, at.azurite.URL)
	// The proxy changes requests, so they must not be signed over the query: a SAS does that.
	whole := at.sasFor(t, everything(), longAgo(), soon())
	for name, c := range map[string]struct {
		options []string
		byKeys  bool
	}{
		"begins there":                 {[]string{"endpoint", base}, true},
		"ignores it":                   {nil, true},
		"a version that does not know": {[]string{"api_version", "2025-11-05"}, false},
	} {
		cfg := at.config("dir/", store.RoleSource, c.options...)
		cfg.Credentials = whole
		s := openWith(t, cfg)
		if _, err := s.Check(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got := s.Abilities().ListsByKeys; got != c.byKeys {
			t.Errorf("%s: lists by keys: %v", name, got)
		}
		for _, from := range []int{0, 1, 30, 59} {
			for _, page := range []int{0, 1, 7} {
				listings.Store(0)
				var got []string
				for _, o := range listAll(t, s, store.ListOptions{From: store.Next(want[from]), Page: page}) {
					got = append(got, o.Key)
				}
				if !slices.Equal(got, want[from+1:]) {
					t.Errorf("%s: behind %s by pages of %d: %q", name, want[from], page, got)
				}
				most := int64(3)
				if page > 0 {
					most += int64((60-from)/page) + 2
				}
				if n := listings.Load(); n > most {
					t.Errorf("%s: behind %s by pages of %d: %d requests, want at most %d", name, want[from], page, n, most)
				}
			}
		}
	}
}

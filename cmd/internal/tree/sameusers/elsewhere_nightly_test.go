//go:build integration && nightly

package sameusers_test

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"testing"

	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/test/servers"
)

// SeaweedFS occasionally loses a folder that is written together with its first file. The proxy makes
// that happen once in each bucket.
func TestLeavingForSeaweedFS(t *testing.T) {
	weed := servers.StartSeaweedFS(t)
	target, err := url.Parse(weed.URL)
	must(t, err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	var lost sync.Map
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, "/a/") {
			if _, repeated := lost.LoadOrStore(r.URL.Path, true); !repeated {
				w.Header().Set("ETag", `"d41d8cd98f00b204e9800998ecf8427e"`)
				return
			}
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(front.Close)
	testLeaving(t, &servers.S3Server{URL: front.URL, Region: weed.Region, AccessKey: weed.AccessKey, SecretKey: weed.SecretKey})
}

func TestLeavingForCeph(t *testing.T) { testLeaving(t, servers.StartCeph(t)) }

func TestLeavingForGarage(t *testing.T) {
	output.Contains(t, "migrate --final", testLeaving(t, servers.StartGarage(t)),
		"only Brigade's key sees", "versioning in versioned: not supported", "older versions in versioned: not supported")
}

//go:build integration

package e2e_test

import (
	"io"
	"net/http"
	"path/filepath"
	"sync/atomic"
	"testing"
)

// TestVendorKeepsThePreviousCopy corrupts every upload that would replace an object: one from memory, one
// that is streamed, and one in parts.
func TestVendorKeepsThePreviousCopy(t *testing.T) {
	forVendors(t, func(v vendorCase) bool { return v.resume != nil || v.damage != nil }, func(t *testing.T, v vendorCase, b vendor) {
		const offset = 2000 // behind the fields of a form
		source := filepath.Join(t.TempDir(), "source")
		sizes := map[string]int64{"buffered": 5000, "streamed": 4<<20 + 1, "parts": 6 << 20}
		args := []string{"import", source, b.location("x/", v.options...), "--yes", "--set", "multipart.threshold=5MiB"}
		for name := range sizes {
			writeFile(t, filepath.Join(source, name), 10, 1)
		}
		c := command{env: b.env("DST")}
		c.run(t, args...).want(t, 0)
		previous := holdings(t, source)

		for name, size := range sizes {
			writeFile(t, filepath.Join(source, name), size, 2)
		}
		var damaged atomic.Int64
		b.onRequest(func(_ http.ResponseWriter, r *http.Request) bool {
			if r.ContentLength > 2*offset {
				damaged.Add(1)
				r.Body = io.NopCloser(&flipAt{r: r.Body, at: offset})
			}
			return false
		})
		c.run(t, args...).want(t, 3)
		b.onRequest(nil)
		if n := damaged.Load(); n < int64(len(sizes)) {
			t.Errorf("%d requests were corrupted, want at least %d", n, len(sizes))
		}
		same(t, b.holdings(t, "x/"), previous)

		c.run(t, args...).want(t, 0)
		same(t, b.holdings(t, "x/"), holdings(t, source))
	})
}

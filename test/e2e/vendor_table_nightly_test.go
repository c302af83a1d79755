//go:build integration && nightly

package e2e_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// TestVendorUploadIsResumed kills a run when all parts but the last have arrived. The next run must send
// only the missing part.
func TestVendorUploadIsResumed(t *testing.T) {
	forVendors(t, func(v vendorCase) bool { return v.resume != nil }, func(t *testing.T, v vendorCase, b vendor) {
		arrived, checkUploads := b.(resumer).watchUpload(t, "x/big")
		source := filepath.Join(t.TempDir(), "source")
		writeFile(t, filepath.Join(source, "big"), bigFile, 3)
		stuck, ended := make(chan struct{}), make(chan struct{})
		defer close(ended)
		var once sync.Once
		b.onRequest(func(_ http.ResponseWriter, r *http.Request) bool {
			if !v.resume.isLast(r) {
				return false
			}
			_, _ = io.Copy(io.Discard, r.Body) // what it ends with shows below
			for tick := time.Tick(5 * time.Millisecond); arrived() < v.resume.before && r.Context().Err() == nil; {
				<-tick
			}
			once.Do(func() { close(stuck) })
			select {
			case <-r.Context().Done():
			case <-ended:
			}
			return true
		})
		c := command{env: b.env("DST"), state: filepath.Join(t.TempDir(), "state")}
		args := []string{"import", source, b.location("x/"), "--yes", "--json"}
		p := c.start(t, args...)
		select {
		case <-stuck:
		case <-time.After(time.Minute):
			t.Error("the last part was never sent after the others")
		}
		p.Kill()
		parts := counts(b, v.resume.isPart)
		c.run(t, args...).want(t, 0)
		if parts.Load() != 1 {
			t.Errorf("%d parts were sent again, want the one that was missing", parts.Load())
		}
		b.onRequest(nil)
		same(t, b.holdings(t, "x/"), holdings(t, source))
		checkUploads()
	})
}

// TestVendorLosesCompletion drops the response that completes an upload. The upload is then unknown, and
// the program must find the object instead.
func TestVendorLosesCompletion(t *testing.T) {
	forVendors(t, func(v vendorCase) bool { return v.completes != nil }, func(t *testing.T, v vendorCase, b vendor) {
		failsOnce(t, b, v.completes, func(_ http.ResponseWriter, r *http.Request) {
			b.(served).handler().ServeHTTP(httptest.NewRecorder(), r)
			panic(http.ErrAbortHandler)
		})
	})
}

// TestVendorDamageInTransit corrupts the first attempt of each upload. The program must notice and send
// the content again.
func TestVendorDamageInTransit(t *testing.T) {
	forVendors(t, func(v vendorCase) bool { return v.damage != nil }, func(t *testing.T, v vendorCase, b vendor) {
		source := filepath.Join(t.TempDir(), "source")
		writeFile(t, filepath.Join(source, "small"), 1000, 1)
		writeFile(t, filepath.Join(source, "streamed"), v.damage.streamed, 2)
		writeFile(t, filepath.Join(source, "big"), bigFile, 3)
		var seen sync.Map
		var damaged atomic.Int64
		b.onRequest(func(_ http.ResponseWriter, r *http.Request) bool {
			what := v.damage.name(r)
			if what == "" {
				return false
			}
			if _, done := seen.LoadOrStore(what, true); !done {
				damaged.Add(1)
				r.Header.Del(v.damage.sumHeader)
				r.Body = io.NopCloser(&flipAt{r: r.Body, at: v.damage.offset})
			}
			return false
		})
		c := command{env: b.env("DST")}
		c.run(t, "import", source, b.location("x/"), "--yes").want(t, 0)
		if damaged.Load() < 3 {
			t.Errorf("%d requests were damaged", damaged.Load())
		}
		b.onRequest(nil)
		same(t, b.holdings(t, "x/"), holdings(t, source))
	})
}

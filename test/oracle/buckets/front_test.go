//go:build integration

package buckets_test

import (
	"bytes"
	"context"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"

	"github.com/bucketbrigade/brigade/test/faults"
	"github.com/bucketbrigade/brigade/test/s3op"
	"github.com/bucketbrigade/brigade/test/servers"
)

// front is a proxy for the destination that loses responses and triggers kills. Each write takes
// effect completely or not at all, and none does after a kill, so no duplicate has an excuse.
type front struct {
	*httptest.Server
	next   http.Handler
	killed chan struct{} // receives a value when the process is due to be killed

	mu     sync.Mutex // held during each write
	events events
	writes int // since the last call of expect
	puts   int // the writes among those that stored a whole object
}

func startFront(t *testing.T, s *servers.S3Server) *front {
	target := faults.Target{URL: s.URL, Region: s.Region, AccessKey: s.AccessKey, SecretKey: s.SecretKey}
	f := &front{next: faults.Start(t, target), killed: make(chan struct{}, 1)}
	f.Server = httptest.NewServer(f)
	t.Cleanup(f.Close)
	return f
}

// expect sets the faults for the following writes, and returns the number of writes since the last
// call.
func (f *front) expect(e events) (writes int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	writes, f.writes, f.puts, f.events = f.writes, 0, 0, e
	return writes
}

func (f *front) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method == http.MethodGet || r.Method == http.MethodHead {
		f.next.ServeHTTP(w, r)
		return
	}
	response := f.write(r)
	if response == nil {
		panic(http.ErrAbortHandler)
	}
	maps.Copy(w.Header(), response.Header())
	w.WriteHeader(response.Code)
	w.Write(response.Body.Bytes())
}

// write forwards a write, and returns nil if the client must not get a response.
func (f *front) write(r *http.Request) *httptest.ResponseRecorder {
	body, err := io.ReadAll(r.Body)
	f.mu.Lock()
	defer f.mu.Unlock()
	if err != nil || r.Context().Err() != nil || f.events.kill > 0 && f.writes == f.events.kill {
		return nil
	}
	r = r.Clone(context.Background())
	r.Body = io.NopCloser(bytes.NewReader(body))
	r.Header.Del("Expect") // The recorder would take "100 Continue" for the response.
	response := httptest.NewRecorder()
	f.next.ServeHTTP(response, r)
	f.writes++
	if f.writes == f.events.kill {
		f.killed <- struct{}{}
		return nil
	}
	// Many writes only set a lock or a setting, so a pass that loses any response also loses the
	// response to its first object.
	q := s3op.Parse(r)
	isPut := q.Op == s3op.PutObject && !q.Query.Has("retention") && !q.Query.Has("legal-hold")
	if isPut {
		f.puts++
	}
	if slices.Contains(f.events.lose, f.writes) || f.events.lose != nil && isPut && f.puts == 1 {
		return nil
	}
	return response
}

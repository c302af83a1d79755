package play

import (
	"bytes"
	"fmt"
	"html"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"sync"

	"github.com/bucketbrigade/brigade/test/s3op"
)

// front wraps a fake server with one bucket and injects a sequence's faults.
type front struct {
	inner  http.Handler
	server *httptest.Server

	mu     sync.Mutex
	faults map[string]*trouble // by key
	each   func()              // called for every request
	last   string              // listings end before this key; "" means they are complete
	writes int                 // number of write requests

	work int       // requests in flight, including those whose client has disconnected
	idle sync.Cond // signaled when work drops to zero
}

// trouble holds the fault hooks for one key. Any of them may be nil.
type trouble struct {
	before func() // called before the object is read or written
	// answer returns an error response that replaces the server's, or status 0 to forward the
	// request.
	answer func(method string) (status int, code string)
	after  func() // called after a successful write
	// change modifies a request on its way to the server.
	change func(*http.Request)
}

func newFront(inner http.Handler) *front {
	f := &front{inner: inner, faults: map[string]*trouble{}}
	f.idle.L = &f.mu
	f.server = httptest.NewServer(f)
	return f
}

func (f *front) url() string { return f.server.URL }

// set installs the fault for a key. A nil t removes it.
func (f *front) set(key string, t *trouble) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.faults[key] = t
}

// end truncates listings before key and marks them as complete.
func (f *front) end(key string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.last = key
}

// watch installs a function that is called for every request, and resets the count of writes. each
// may be nil.
func (f *front) watch(each func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.each, f.writes = each, 0
}

// clear waits until no requests are in flight and then removes all faults.
func (f *front) clear() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for f.work > 0 {
		f.idle.Wait()
	}
	clear(f.faults)
	f.last = ""
	f.each = nil
}

// written returns the number of write requests since the last call to watch.
func (f *front) written() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.writes
}

// ServeHTTP implements http.Handler.
func (f *front) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	q := s3op.Parse(r)
	f.mu.Lock()
	f.work++
	defer f.done()
	each, t, last := f.each, f.faults[q.Key], f.last
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		f.writes++
	}
	f.mu.Unlock()
	if each != nil {
		each()
	}
	if last != "" && q.Key == "" && r.Method == http.MethodGet {
		endBefore(last, f.inner, w, r)
		return
	}
	if t == nil || q.Key == "" || q.Op != s3op.PutObject && q.Op != s3op.GetObject {
		f.inner.ServeHTTP(w, r)
		return
	}
	t.serve(f.inner, w, r)
}

var (
	entries = regexp.MustCompile(`(?s)<Contents>.*?</Contents>`)
	keyIn   = regexp.MustCompile(`(?s)<Key>(.*?)</Key>`)
	more    = regexp.MustCompile(`<IsTruncated>true</IsTruncated>`)
)

// endBefore serves a listing without the keys at or after last.
func endBefore(last string, inner http.Handler, w http.ResponseWriter, r *http.Request) {
	held := httptest.NewRecorder()
	inner.ServeHTTP(held, r)
	over := false
	body := entries.ReplaceAllFunc(held.Body.Bytes(), func(entry []byte) []byte {
		key := html.UnescapeString(string(keyIn.FindSubmatch(entry)[1]))
		if r.URL.Query().Get("encoding-type") == "url" {
			// An undecodable key becomes "", so its entry stays in the listing.
			key, _ = url.QueryUnescape(key)
		}
		if key < last {
			return entry
		}
		over = true
		return nil
	})
	if over {
		body = more.ReplaceAll(body, []byte("<IsTruncated>false</IsTruncated>"))
	}
	for name, v := range held.Header() {
		if name != "Content-Length" {
			w.Header()[name] = v
		}
	}
	w.WriteHeader(held.Code)
	_, _ = w.Write(body) // the client may have disconnected
}

func (f *front) done() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.work--; f.work == 0 {
		f.idle.Broadcast()
	}
}

func (t *trouble) serve(inner http.Handler, w http.ResponseWriter, r *http.Request) {
	if t.before != nil {
		t.before()
	}
	if t.answer != nil {
		if status, code := t.answer(r.Method); status != 0 {
			_, _ = io.Copy(io.Discard, r.Body) // the client may have disconnected
			w.Header().Set("Content-Type", "application/xml")
			w.WriteHeader(status)
			fmt.Fprintf(w, "<Error><Code>%s</Code><Message>as the sequence wants it</Message></Error>", code)
			return
		}
	}
	if t.change != nil {
		t.change(r)
	}
	if t.after == nil || r.Method != http.MethodPut {
		inner.ServeHTTP(w, r)
		return
	}
	// Hold the response, so that the fault has happened by the time the client reads it.
	held := httptest.NewRecorder()
	inner.ServeHTTP(held, r)
	if held.Code < 300 {
		t.after()
	}
	for name, v := range held.Header() {
		w.Header()[name] = v
	}
	w.WriteHeader(held.Code)
	_, _ = io.Copy(w, bytes.NewReader(held.Body.Bytes())) // the client may have disconnected
}

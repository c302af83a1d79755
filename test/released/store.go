package released

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/test/s3op"
	"github.com/bucketbrigade/brigade/test/sink"
)

// The endpoints used in recorded jobs. Neither host exists. Programs reach them through the HTTP
// proxy set in the environment, so the store can use a different port on each run.
const (
	SourceEndpoint      = "http://source.example.test"
	DestinationEndpoint = "http://store.example.test"
)

// SplitKeys is the number of keys at the source of the recorded job "split".
const SplitKeys = 100_000

// Store is the S3 server that acts as the source and destination of recorded jobs. Its contents are
// archived with the jobs.
type Store struct {
	*sink.Server
	// Buckets serves the hosts whose objects have content.
	Buckets *Buckets

	http *http.Server
	addr string

	mu      sync.Mutex
	meet    func(q s3op.Request) Trouble
	changed chan struct{} // closed and replaced when meet changes
	puts    int           // number of objects and parts written
	held    int           // number of requests being held
	// forwarded holds the handlers of Buckets and the proxies to real servers, by host name.
	forwarded map[string]http.Handler
}

// Trouble is a fault for one request. The zero value means no fault.
type Trouble struct {
	Held   bool // the request blocks until Meet is called again
	Refuse bool // the request is rejected permanently with InvalidRequest
	// Unanswered makes the request take effect. It counts as held until Meet is called again, and never
	// gets a response.
	Unanswered bool
}

// StartStore serves a store on a free port.
func StartStore() (*Store, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("start store: %w", err)
	}
	s := &Store{
		Server: sink.New(sink.Options{}), addr: l.Addr().String(), changed: make(chan struct{}),
		Buckets: newBuckets(), forwarded: map[string]http.Handler{},
	}
	for _, host := range bucketHosts {
		s.forwarded[host] = s.Buckets
	}
	s.http = &http.Server{Handler: http.HandlerFunc(s.serve), ReadHeaderTimeout: time.Minute}
	go func() { _ = s.http.Serve(l) }() // returns after Close
	return s, nil
}

// Close stops the server.
func (s *Store) Close() error { return s.http.Close() }

// Environment returns the proxy variables that route a program's requests to the store.
func (s *Store) Environment() []string {
	return []string{"HTTP_PROXY=http://" + s.addr, "NO_PROXY=127.0.0.1,localhost"}
}

// Meet sets the function that chooses the fault for each request. nil disables faults.
func (s *Store) Meet(f func(q s3op.Request) Trouble) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.meet = f
	close(s.changed)
	s.changed = make(chan struct{})
}

// Puts returns the number of completed PutObject and UploadPart requests.
func (s *Store) Puts() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.puts
}

// Held returns the number of requests currently being held.
func (s *Store) Held() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.held
}

// hold blocks until the faults change. It returns false if the client disconnects first.
func (s *Store) hold(r *http.Request, changed <-chan struct{}) bool {
	s.count(&s.held, 1)
	defer s.count(&s.held, -1)
	select {
	case <-changed:
		return true
	case <-r.Context().Done():
		return false
	}
}

func (s *Store) count(what *int, n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	*what += n
}

func (s *Store) serve(w http.ResponseWriter, r *http.Request) {
	r = applyStrictRules(w, r)
	if r == nil {
		return
	}
	q := s3op.Parse(r)
	for {
		s.mu.Lock()
		meet, changed := s.meet, s.changed
		s.mu.Unlock()
		var trouble Trouble
		if meet != nil {
			trouble = meet(q)
		}
		if trouble.Refuse {
			reject(w, r, http.StatusBadRequest, "InvalidRequest", "The store does not take this.")
			return
		}
		if trouble.Unanswered {
			s.handlerFor(r.Host).ServeHTTP(httptest.NewRecorder(), r)
			s.hold(r, changed)
			panic(http.ErrAbortHandler)
		}
		if !trouble.Held {
			break
		}
		if !s.hold(r, changed) {
			return
		}
	}
	s.handlerFor(r.Host).ServeHTTP(w, r)
	if q.Op == s3op.PutObject || q.Op == s3op.UploadPart {
		s.count(&s.puts, 1)
	}
}

// forward passes the requests for a host to a real server. They keep their Host header, which is
// signed.
func (s *Store) forward(host string, server *url.URL) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.forwarded[host] = &httputil.ReverseProxy{
		Rewrite:  func(r *httputil.ProxyRequest) { r.Out.URL.Host = server.Host },
		ErrorLog: log.New(io.Discard, "", 0), // programs are stopped in the middle of requests
	}
}

func (s *Store) handlerFor(host string) http.Handler {
	s.mu.Lock()
	defer s.mu.Unlock()
	if proxy := s.forwarded[host]; proxy != nil {
		return proxy
	}
	return s.Server
}

// sinks returns the in-memory servers, by the name of the file that holds their contents.
func (s *Store) sinks() map[string]*sink.Server {
	return map[string]*sink.Server{"store.json": s.Server, bucketsFile: s.Buckets.sink}
}

// SaveTo writes the store's contents to files in dir.
func (s *Store) SaveTo(dir string) error {
	for name, server := range s.sinks() {
		var text bytes.Buffer
		if err := server.Save(&text); err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(dir, name), text.Bytes(), 0o644); err != nil {
			return err
		}
	}
	return nil
}

// LoadFrom adds the contents that SaveTo wrote to dir.
func (s *Store) LoadFrom(dir string) error {
	for name, server := range s.sinks() {
		text, err := os.ReadFile(filepath.Join(dir, name))
		if name == bucketsFile && errors.Is(err, fs.ErrNotExist) {
			continue // The archives of releases before 0.7.0 have none.
		}
		if err != nil {
			return fmt.Errorf("load store: %w", err)
		}
		if err := server.Load(bytes.NewReader(text)); err != nil {
			return err
		}
	}
	return nil
}

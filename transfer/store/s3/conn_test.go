package s3

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

func TestUploadsOverTLSShareConnections(t *testing.T) {
	var written atomic.Bool
	trace := &httptrace.ClientTrace{WroteRequest: func(httptrace.WroteRequestInfo) { written.Store(true) }}
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		// The client closes the connection if its writer is still stalled long after the response.
		// Poll, because waking this goroutine could take the processor from the writer again.
		for !written.Load() && r.Context().Err() == nil {
			time.Sleep(time.Millisecond)
		}
		w.Header().Set("ETag", `"x"`)
		w.Header()["Content-Length"] = []string{"0"}
	}))
	defer server.Close()
	s := openURL(t, server.URL, "")
	s.client.Transport.TLSClientConfig.InsecureSkipVerify = true
	dials := 0
	dial := s.client.Transport.DialContext
	s.client.Transport.DialContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
		dials++
		return dial(ctx, network, addr)
	}
	for i := range 20 { // writes and reads in turn, each request's ctx ending with it
		written.Store(false)
		ctx, cancel := context.WithCancel(httptrace.WithClientTrace(t.Context(), trace))
		var err error
		if i%2 == 0 {
			_, err = s.Put(ctx, "k", store.Body{Reader: strings.NewReader("abc"), Size: 3}, store.PutOptions{})
		} else {
			_, err = s.Stat(ctx, "k")
		}
		cancel()
		if err != nil {
			t.Fatalf("request %d: error = %v, want nil", i, err)
		}
	}
	if dials != 1 {
		t.Errorf("%d connections for 20 requests in a row", dials)
	}
}

func TestSilentServersAreGivenUp(t *testing.T) {
	silent := make(chan struct{})
	defer close(silent)
	s := openFake(t, "", func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet && !r.URL.Query().Has("uploadId") {
			w.Header().Set("ETag", `"e1"`)
			w.Header().Set("Content-Length", "100")
			_, _ = io.WriteString(w, "the first bytes")
			_ = http.NewResponseController(w).Flush()
		}
		select {
		case <-silent:
		case <-r.Context().Done():
		}
	})
	s.client.Idle = 50 * time.Millisecond
	var stalled wire.Stalled
	if _, err := s.Stat(t.Context(), "k"); !errors.As(err, &stalled) || store.ClassOf(err) != store.Transient {
		t.Errorf("no answer: %v", err)
	}
	if _, err := s.ListParts(t.Context(), "k", "id"); !errors.As(err, &stalled) || store.ClassOf(err) != store.Transient {
		t.Errorf("no answer to the SDK: %v", err)
	}
	// This answer has to begin, however long the server waits for a core. The short limit is for its content.
	short := s.client.Idle
	s.client.Idle = time.Minute
	ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{GotFirstResponseByte: func() { s.client.Idle = short }})
	r, _, err := s.Open(ctx, "k", store.OpenOptions{Length: -1})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = r.Close() }()
	if got, err := io.ReadAll(r); !errors.As(err, &stalled) || string(got) != "the first bytes" {
		t.Errorf("content that stops: %q, %v", got, err)
	}
}

//go:build linux || darwin

package http1

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"
)

// streamBody is a request body that records its use.
type streamBody struct {
	content       io.Reader
	reads, closes atomic.Int32
}

func (b *streamBody) Read(p []byte) (int, error) {
	b.reads.Add(1)
	return b.content.Read(p)
}

func (b *streamBody) Close() error {
	b.closes.Add(1)
	return nil
}

func (b *streamBody) awaitClose(t *testing.T) {
	t.Helper()
	await(t, "the body to be closed once", func() bool { return b.closes.Load() == 1 })
}

func newUpload(ctx context.Context, target string, content io.Reader, size int64) (*http.Request, *streamBody) {
	req, body := newRequest(ctx, "PUT", target, ""), &streamBody{content: content}
	req.Body, req.GetBody, req.ContentLength = body, nil, size
	return req, body
}

// respondEarly returns a handler that responds to a request for /early without reading its body, and
// keeps the connection open. It echoes other requests.
func respondEarly(t *testing.T, response string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/early" {
			echo(w, r)
			return
		}
		c, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		defer c.Close()
		_, _ = io.WriteString(c, response)
		<-t.Context().Done()
	}
}

const denied = "HTTP/1.1 403 Forbidden\r\nContent-Length: 6\r\n\r\ndenied"

func TestEarlyResponseEndsAnUpload(t *testing.T) {
	overBoth(t, func(t *testing.T, serve func(http.HandlerFunc) *fixture) {
		f := serve(respondEarly(t, denied))
		req, body := newUpload(t.Context(), f.url+"/early", rand.NewChaCha8([32]byte{}), 1<<30)
		if got, err := f.send(req); got != "denied" || err != nil {
			t.Errorf("PUT = %q, %v, want the early response", got, err)
		}
		body.awaitClose(t)
		f.checkEcho(t, "PUT", "content")
	})
}

func TestExpectContinue(t *testing.T) {
	overBoth(t, func(t *testing.T, serve func(http.HandlerFunc) *fixture) {
		f := serve(respondEarly(t, denied))
		f.base.ExpectContinueTimeout = time.Hour
		for path, want := range map[string]string{"/early": "denied", "/": "/content"} {
			continued := false
			ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{Got100Continue: func() { continued = true }})
			req, body := newUpload(ctx, f.url+path, strings.NewReader("content"), 7)
			req.Header.Set("Expect", "100-continue")
			got, err := f.send(req)
			body.awaitClose(t)
			if got != want || err != nil {
				t.Errorf("PUT %s = %q, %v, want %q", path, got, err, want)
			}
			if accepted, read := path == "/", body.reads.Load() > 0; continued != accepted || read != accepted {
				t.Errorf("PUT %s: continued = %t and body read = %t, want both %t", path, continued, read, accepted)
			}
			f.checkEcho(t, "GET", "")
		}
	})
}

func TestUploadToASilentServerStartsAndCanBeCanceled(t *testing.T) {
	overBoth(t, func(t *testing.T, serve func(http.HandlerFunc) *fixture) {
		f := serve(respondEarly(t, ""))
		f.base.ExpectContinueTimeout = time.Millisecond
		ctx, cancel := context.WithCancel(t.Context())
		req, body := newUpload(ctx, f.url+"/early", rand.NewChaCha8([32]byte{}), 1<<30)
		req.Header.Set("Expect", "100-continue")
		result := make(chan error, 1)
		go func() {
			_, err := f.send(req)
			result <- err
		}()
		await(t, "the upload to start", func() bool { return body.reads.Load() > 0 })
		cancel()
		if err := <-result; !errors.Is(err, context.Canceled) {
			t.Errorf("PUT error = %v, want %v", err, context.Canceled)
		}
		body.awaitClose(t)
	})
}

func TestFailedUploadReturnsItsCauseAndClosesItsBody(t *testing.T) {
	overBoth(t, func(t *testing.T, serve func(http.HandlerFunc) *fixture) {
		t.Parallel()
		f := serve(echo)
		check := func(content io.Reader, want string) {
			req, body := newUpload(t.Context(), f.url, content, 7)
			if _, err := f.send(req); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("PUT error = %v, want %q", err, want)
			}
			body.awaitClose(t)
		}
		check(iotest.ErrReader(errors.New("unreadable")), "unreadable")
		check(strings.NewReader("short"), "declared length")
		f.base.DialContext = func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("refused") }
		check(strings.NewReader("content"), "refused")
	})
}

func TestExplainPrefersTheMoreSpecificError(t *testing.T) {
	writeErr, alert := errors.New("broken pipe"), errors.New("tls: certificate required")
	done := make(chan struct{})
	close(done)
	for name, tc := range map[string]struct {
		upload        *upload
		readErr, want error
	}{
		"no upload":           {nil, io.EOF, io.EOF},
		"still sending":       {&upload{}, io.EOF, io.EOF},
		"sent in full":        {&upload{done: done}, io.EOF, io.EOF},
		"failed":              {&upload{done: done, err: writeErr}, io.EOF, writeErr},
		"failed with a cause": {&upload{done: done, err: writeErr}, alert, alert},
	} {
		if got := tc.upload.explain(tc.readErr); !errors.Is(got, tc.want) {
			t.Errorf("%s: explain(%v) = %v, want %v", name, tc.readErr, got, tc.want)
		}
	}
}

//go:build linux || darwin

package http1

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/seeds"
)

// fixture is a server and a Transport for it.
type fixture struct {
	*Transport
	url   string
	dials atomic.Int32
	// awaitsUploads makes send wait for the upload's goroutine before it reads a response body.
	// If that goroutine stalls for longer than uploadGrace, the connection is not reused.
	awaitsUploads bool
}

// overBoth runs a test without and with TLS.
func overBoth(t *testing.T, test func(t *testing.T, serve func(http.HandlerFunc) *fixture)) {
	for name, start := range map[string]func(http.Handler) *httptest.Server{"http": httptest.NewServer, "https": httptest.NewTLSServer} {
		t.Run(name, func(t *testing.T) {
			test(t, func(handler http.HandlerFunc) *fixture {
				server := start(handler)
				t.Cleanup(server.Close)
				f := &fixture{url: server.URL}
				f.Transport = New(&http.Transport{
					DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
						f.dials.Add(1)
						return new(net.Dialer).DialContext(ctx, network, address)
					},
					TLSClientConfig: server.Client().Transport.(*http.Transport).TLSClientConfig,
					MaxConnsPerHost: 4, MaxResponseHeaderBytes: 8 << 10, ReadBufferSize: 1 << 10,
					IdleConnTimeout: time.Hour, TLSHandshakeTimeout: time.Minute, DisableCompression: true,
				})
				t.Cleanup(f.CloseIdleConnections)
				return f
			})
		})
	}
}

func newRequest(ctx context.Context, method, target, content string) *http.Request {
	req, err := http.NewRequestWithContext(ctx, method, target, strings.NewReader(content))
	if err != nil {
		panic(err)
	}
	req.Header.Set("User-Agent", "test")
	return req
}

func (f *fixture) do(ctx context.Context, method, path, content string) (string, error) {
	return f.send(newRequest(ctx, method, f.url+path, content))
}

// send returns the body of the response to req.
func (f *fixture) send(req *http.Request) (string, error) {
	resp, err := f.RoundTrip(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	if b, ok := resp.Body.(*body); ok && f.awaitsUploads && b.upload != nil {
		<-b.upload.done
	}
	text, err := io.ReadAll(resp.Body)
	return string(text), err
}

// checkEcho checks that a request to the handler echo gets its own response.
func (f *fixture) checkEcho(t *testing.T, method, content string) {
	t.Helper()
	if got, err := f.do(t.Context(), method, "/echo", content); got != "/echo"+content || err != nil {
		t.Errorf("%s /echo = %.40q, %v, want the path and the request's body", method, got, err)
	}
}

func (f *fixture) ownPool() *pool {
	scheme, host, _ := strings.Cut(f.url, "://")
	return f.pool(origin{scheme, host})
}

func echo(w http.ResponseWriter, r *http.Request) {
	content, _ := io.ReadAll(r.Body)
	_, _ = io.WriteString(w, r.URL.Path+string(content))
}

// raw returns a handler that passes the connection of a request for /raw to use, and echoes others.
func raw(t *testing.T, use func(net.Conn)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/raw" {
			echo(w, r)
			return
		}
		_, _ = io.Copy(io.Discard, r.Body)
		c, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		defer c.Close()
		use(c)
	}
}

func await(t *testing.T, what string, done func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !done(); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("timed out waiting for %s", what)
		}
	}
}

const statusOK = "HTTP/1.1 200 OK\r\n"

// A server that limits its connections would not accept a second one while the first is idle.
func TestConnectionIsReused(t *testing.T) {
	overBoth(t, func(t *testing.T, serve func(http.HandlerFunc) *fixture) {
		f := serve(echo)
		f.awaitsUploads = true
		for _, size := range []int{0, 1, 5000, MaxInlineBody, MaxInlineBody + 1, 1 << 20} {
			f.checkEcho(t, "POST", strings.Repeat("x", size))
			f.checkEcho(t, "DELETE", "")
			f.checkEcho(t, "PUT", strings.Repeat("x", size))
			f.checkEcho(t, "GET", "")
			if got, err := f.do(t.Context(), "HEAD", "/", ""); got != "" || err != nil {
				t.Errorf("HEAD = %q, %v, want no body", got, err)
			}
		}
		if f.dials.Load() != 1 || len(f.ownPool().slots) != 1 {
			t.Errorf("dialed %d times and kept %d connections, want 1 and 1", f.dials.Load(), len(f.ownPool().slots))
		}
		f.CloseIdleConnections()
		if n := len(f.ownPool().slots); n != 0 {
			t.Errorf("CloseIdleConnections left %d connections, want 0", n)
		}
		f.base.IdleConnTimeout = time.Millisecond
		f.checkEcho(t, "GET", "")
		await(t, "the idle connection to expire", func() bool { return len(f.ownPool().slots) == 0 })
	})
}

func TestOtherRequestsUseTheBaseTransport(t *testing.T) {
	overBoth(t, func(t *testing.T, serve func(http.HandlerFunc) *fixture) {
		f := serve(echo)
		refused := errors.New("refused")
		f.base.Proxy = func(*http.Request) (*url.URL, error) { return nil, refused }
		if _, err := f.do(t.Context(), "GET", "/", ""); !errors.Is(err, refused) {
			t.Errorf("GET error = %v, want that of the Proxy function", err)
		}
		f = serve(echo)
		req := newRequest(t.Context(), "PUT", f.url, "content")
		req.ContentLength = -1
		if got, err := f.send(req); got != "/content" || err != nil || len(f.pools) > 0 {
			t.Errorf("chunked PUT = %q, %v with %d pools, want its echo and no pool", got, err, len(f.pools))
		}
	})
}

func TestResponseFraming(t *testing.T) {
	const chunked = statusOK + "Transfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n"
	const hints = "HTTP/1.1 103 Early Hints\r\n\r\n"
	overBoth(t, func(t *testing.T, serve func(http.HandlerFunc) *fixture) {
		for response, valid := range map[string]bool{
			hints + statusOK + "Content-Length: 3\r\n\r\nabc": true,
			"HTTP/1.0 200 OK\r\n\r\nabc":                      true,
			chunked + "0\r\nTrailer-Field: x\r\n\r\n":         true,
			chunked: false,
			statusOK + "Content-Length: 4\r\n\r\nabc":                        false,
			statusOK + "Content-Le":                                          false,
			statusOK + "Long: " + strings.Repeat("x", 9<<10) + "\r\n\r\nabc": false,
			strings.Repeat(hints, 1000) + statusOK + "\r\nabc":               false,
			"HTTP/1.1 101 Switching Protocols\r\n\r\nabc":                    false,
			"": false,
		} {
			f := serve(raw(t, func(c net.Conn) { _, _ = io.WriteString(c, response) }))
			if got, err := f.do(t.Context(), "GET", "/raw", ""); valid != (err == nil) || valid && got != "abc" {
				t.Errorf("response %.80q: GET = %q, %v, want success = %t", response, got, err, valid)
			}
			f.checkEcho(t, "GET", "")
		}
	})
}

func TestUnsolicitedDataIsNeverAResponse(t *testing.T) {
	// The first body is read past the buffer, so with TLS the extra bytes remain inside crypto/tls.
	large := statusOK + "Content-Length: 9000\r\n\r\n" + strings.Repeat("x", 9000)
	const small = statusOK + "Content-Length: 5\r\n\r\nwrong"
	overBoth(t, func(t *testing.T, serve func(http.HandlerFunc) *fixture) {
		for _, c := range []struct{ first, later string }{{small + small, ""}, {large + small, ""}, {small, small}, {small, "close"}} {
			written, read := make(chan struct{}), make(chan struct{})
			f := serve(raw(t, func(server net.Conn) {
				_, _ = io.WriteString(server, c.first)
				close(written)
				<-read
				if c.later != "close" {
					_, _ = io.WriteString(server, c.later)
					_, _ = server.Read(make([]byte, 1))
				}
			}))
			if _, err := f.do(t.Context(), "GET", "/raw", ""); err != nil {
				t.Fatal(err)
			}
			<-written
			close(read)
			if c.later != "" {
				await(t, "the server's data", f.ownPool().idle[0].readable)
			}
			f.checkEcho(t, "PUT", "content")
		}
	})
}

func TestOnlyReadsAreRepeated(t *testing.T) {
	overBoth(t, func(t *testing.T, serve func(http.HandlerFunc) *fixture) {
		for method, want := range map[string]int32{"GET": 2, "HEAD": 2, "PUT": 1} {
			var received atomic.Int32
			f := serve(raw(t, func(net.Conn) { received.Add(1) }))
			f.checkEcho(t, "GET", "")
			if _, err := f.do(t.Context(), method, "/raw", ""); err == nil || received.Load() != want {
				t.Errorf("%s without a response: error = %v after %d attempts, want an error after %d", method, err, received.Load(), want)
			}
		}
	})
}

func TestCancellationReturnsItsCause(t *testing.T) {
	cause := errors.New("the cause")
	overBoth(t, func(t *testing.T, serve func(http.HandlerFunc) *fixture) {
		for _, sent := range []string{"", statusOK, statusOK + "Content-Length: 9\r\n\r\nabc", statusOK + "\r\nabc"} {
			ctx, cancel := context.WithCancelCause(t.Context())
			f := serve(raw(t, func(c net.Conn) {
				_, _ = io.WriteString(c, sent)
				time.AfterFunc(10*time.Millisecond, func() { cancel(cause) })
				_, _ = io.Copy(io.Discard, c)
			}))
			if _, err := f.do(ctx, "GET", "/raw", ""); !errors.Is(err, cause) {
				t.Errorf("GET canceled after %q: error = %v, want %v", sent, err, cause)
			}
			await(t, "the connection to close", func() bool { return len(f.ownPool().slots) == 0 })
		}
	})
}

func TestRequestDoesNotWaitForAStalledDial(t *testing.T) {
	overBoth(t, func(t *testing.T, serve func(http.HandlerFunc) *fixture) {
		f := serve(echo)
		first, err := f.RoundTrip(newRequest(t.Context(), "GET", f.url, ""))
		if err != nil {
			t.Fatal(err)
		}
		defer first.Body.Close()
		f.base.DialContext = func(context.Context, string, string) (net.Conn, error) {
			_, _ = io.Copy(io.Discard, first.Body)
			<-t.Context().Done()
			return nil, net.ErrClosed
		}
		f.checkEcho(t, "GET", "")
	})
}

func TestConcurrentRequestsGetTheirOwnResponses(t *testing.T) {
	seed := seeds.For(t)
	overBoth(t, func(t *testing.T, serve func(http.HandlerFunc) *fixture) {
		f := serve(echo)
		var clients sync.WaitGroup
		for client := range uint64(16) {
			clients.Go(func() {
				random := rand.New(rand.NewPCG(seed, client))
				for i := range 40 {
					content := strings.Repeat(fmt.Sprint(client, i), random.IntN(10_000))
					if random.IntN(5) > 0 {
						f.checkEcho(t, "PUT", content)
						continue
					}
					// Abandon a request, either by a timeout or without reading its response.
					ctx, cancel := context.WithTimeout(t.Context(), time.Duration(random.IntN(8000))*time.Microsecond)
					if resp, err := f.RoundTrip(newRequest(ctx, "PUT", f.url, content)); err == nil {
						resp.Body.Close()
					}
					cancel()
				}
			})
		}
		clients.Wait()
		f.CloseIdleConnections()
		await(t, "all connections to close", func() bool { return len(f.ownPool().slots) == 0 })
	})
}

func TestBodyMustHaveItsDeclaredLength(t *testing.T) {
	for _, declared := range []int64{2, 4} {
		req := newRequest(t.Context(), "PUT", "http://localhost/", "abc")
		req.ContentLength = declared
		if got, err := appendBody(nil, req); err == nil {
			t.Errorf("appendBody of 3 bytes declared as %d = %q, want an error", declared, got)
		}
	}
}

func TestEncodingMatchesNetHTTP(t *testing.T) {
	seed := seeds.For(t)
	random := rand.New(rand.NewPCG(seed, 0))
	pick := func(from ...string) string { return from[random.IntN(len(from))] }
	text := func() string {
		return pick("", "a", " ") + pick("b", "b", "b", "b", "é", "%2F", "?", ":", "\t", "\x00", "\r\nExtra: 1") + pick("", "", "c", " ")
	}
	parse := func(message []byte) []any {
		rest := bufio.NewReader(bytes.NewReader(message))
		req, err := http.ReadRequest(rest)
		if err != nil {
			t.Fatalf("ReadRequest(%q): %v", message, err)
		}
		content, _ := io.ReadAll(rest)
		return []any{req.Method, req.RequestURI, req.Host, req.Header, req.ContentLength, string(content)}
	}
	compared := 0
	for range 5000 {
		req := newRequest(t.Context(), pick("GET", "HEAD", "PUT", "POST", "DELETE"), "http://"+pick("localhost", "[::1]:9", "[::1%25lo]", "é.localhost"), pick("", text()))
		req.URL.Path, req.URL.RawQuery = "/"+text(), pick("", text())
		req.Host = pick(req.Host, "", "other.localhost")
		for range random.IntN(3) {
			req.Header.Add(pick("X-Meta", "X-Meta", "X-"+text(), "Content-Length", "Host", "User-Agent"), text())
		}
		got, ok := appendHead(nil, req)
		if !ok || !isSupported(req) {
			continue
		}
		got, err := appendBody(got, req)
		req.Body, _ = req.GetBody()
		var want bytes.Buffer
		if err := errors.Join(err, req.Write(&want)); err != nil || !reflect.DeepEqual(parse(got), parse(want.Bytes())) {
			t.Fatalf("encoded %q, want %q; error = %v", got, &want, err)
		}
		compared++
	}
	if compared < 200 {
		t.Errorf("compared %d requests, want at least 200", compared)
	}
}

func TestPreconnectOpensOnlyTheMissingConnections(t *testing.T) {
	overBoth(t, func(t *testing.T, serve func(http.HandlerFunc) *fixture) {
		f := serve(func(http.ResponseWriter, *http.Request) {})
		get := func() {
			if _, err := f.do(t.Context(), http.MethodGet, "/", ""); err != nil {
				t.Fatal(err)
			}
		}
		expect := func(after string, want int32) {
			if got := f.dials.Load(); got != want {
				t.Errorf("%d dials after %s, want %d", got, after, want)
			}
		}
		f.Preconnect(t.Context(), 2)
		expect("Preconnect without a known server", 0)
		get()
		f.Preconnect(t.Context(), 2)
		f.Preconnect(t.Context(), 2)
		expect("two calls that want 2", 2)
		get()
		expect("another request", 2)
		for range 9 {
			f.Preconnect(t.Context(), 9)
		}
		expect("calls that want more than MaxConnsPerHost", 4)
	})
}

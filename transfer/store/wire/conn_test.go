package wire

import (
	"context"
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

var schemes = map[string]func(http.Handler) *httptest.Server{"http": httptest.NewServer, "https": httptest.NewTLSServer}

type countedConn struct {
	net.Conn
	writes *atomic.Int64
}

func (c countedConn) Write(p []byte) (int, error) {
	c.writes.Add(1)
	return c.Conn.Write(p)
}

// uploader returns a function that puts content, checks that all of it arrived, and tells how many writes that took.
func uploader(t testing.TB, start func(http.Handler) *httptest.Server) func(content []byte) int64 {
	server := start(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		sum := crc32.NewIEEE()
		_, _ = io.Copy(sum, r.Body)
		w.Header().Set("Etag", fmt.Sprint(sum.Sum32()))
	}))
	t.Cleanup(server.Close)
	var writes atomic.Int64
	transport := server.Client().Transport.(*http.Transport)
	transport.DialContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
		c, err := new(net.Dialer).DialContext(ctx, network, addr)
		return countedConn{c, &writes}, err
	}
	Tune(transport, 1)
	client := NewClient(transport)
	return func(content []byte) int64 {
		req, err := http.NewRequest(http.MethodPut, server.URL, nil)
		if err != nil {
			t.Fatal(err)
		}
		payload, err := NewPayload(t.Context(), store.Body{Bytes: content, Size: int64(len(content))})
		if err != nil {
			t.Fatal(err)
		}
		payload.Attach(req)
		resp, refused, err := client.Exchange(t.Context(), req, payload, client.Idle)
		if err != nil || refused != nil || resp.Header.Get("Etag") != fmt.Sprint(crc32.ChecksumIEEE(content)) {
			t.Fatalf("%d bytes did not arrive: %v, %v", len(content), refused, err)
		}
		return writes.Swap(0)
	}
}

func TestContentInMemoryGoesInLargeWrites(t *testing.T) {
	content := make([]byte, 16<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(content)
	for name, start := range schemes {
		put := uploader(t, start)
		for _, edge := range []int{1, smallBody, 32 << 10, 64 << 10, gatherSize, 2 * gatherSize, 1} {
			for size := edge - 1; size <= edge+1; size++ {
				put(content[:size])
			}
		}
		if writes, most := put(content), int64(len(content)/(64<<10)); writes > most {
			t.Errorf("%s: %d writes, want %d at most", name, writes, most)
		}
	}
}

// aliasConn sets direct if a write ends at the address last.
type aliasConn struct {
	net.Conn
	last   *byte
	direct *atomic.Bool
}

func (c aliasConn) Write(p []byte) (int, error) {
	if len(p) > 0 && &p[len(p)-1] == c.last {
		c.direct.Store(true)
	}
	return c.Conn.Write(p)
}

// TestContentInMemoryIsNotCopied detects a change in how net/http wraps a body; see bodySender.
func TestContentInMemoryIsNotCopied(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
	}))
	defer server.Close()
	content := make([]byte, 1<<20)
	var direct atomic.Bool
	client := NewClient(&http.Transport{DialContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
		c, err := new(net.Dialer).DialContext(ctx, network, addr)
		return aliasConn{c, &content[len(content)-1], &direct}, err
	}})
	req, err := http.NewRequest(http.MethodPut, server.URL, nil)
	if err != nil {
		t.Fatal(err)
	}
	payload := &Payload{ctx: t.Context(), body: store.Body{Bytes: content, Size: int64(len(content))}}
	payload.Attach(req)
	_, refused, err := client.Exchange(t.Context(), req, payload, client.Idle)
	if err != nil || refused != nil || !direct.Load() {
		t.Errorf("Exchange() = %v, %v, and wrote from the caller's buffer: %t; want nil, nil and true", refused, err, direct.Load())
	}
}

func BenchmarkUpload(b *testing.B) {
	content := make([]byte, 8<<20)
	for name, start := range schemes {
		b.Run(name, func(b *testing.B) {
			put := uploader(b, start)
			b.SetBytes(int64(len(content)))
			for b.Loop() {
				put(content)
			}
		})
	}
}

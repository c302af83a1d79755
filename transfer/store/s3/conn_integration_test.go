//go:build integration

package s3

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// endOf takes one connection and reports how it ended after at least one byte of content came.
func endOf(t *testing.T, l net.Listener, ended chan<- error) {
	t.Helper()
	c, err := l.Accept()
	if err != nil {
		ended <- err
		return
	}
	defer func() { _ = c.Close() }()
	_, err = io.Copy(io.Discard, c)
	if err == nil {
		err = io.EOF
	}
	ended <- err
}

// brokenBody gives some content and then fails or cancels.
type brokenBody struct {
	left int
	fail func() error
}

func (b *brokenBody) Read(p []byte) (int, error) {
	if b.left == 0 {
		return 0, b.fail()
	}
	n := min(len(p), b.left)
	b.left -= n
	return n, nil
}

func TestBrokenUploadsNeverEndInAnOrderlyWay(t *testing.T) {
	certified := httptest.NewTLSServer(http.NotFoundHandler())
	defer certified.Close()
	for _, scheme := range []string{"http", "https"} {
		for i, how := range []string{"fails", "is canceled", "stalls", "fails", "is canceled"} {
			sent := []int{100 << 10, 1 << 10}[i/3]
			t.Run(fmt.Sprintf("%s content of %d bytes %s", scheme, sent, how), func(t *testing.T) {
				l, err := net.Listen("tcp", "127.0.0.1:0")
				if err != nil {
					t.Fatal(err)
				}
				defer func() { _ = l.Close() }()
				in := l
				if scheme == "https" {
					in = tls.NewListener(l, &tls.Config{Certificates: certified.TLS.Certificates})
				}
				ended := make(chan error, 1)
				go endOf(t, in, ended)
				s := openURL(t, scheme+"://"+l.Addr().String(), "")
				s.client.Transport.TLSClientConfig.InsecureSkipVerify = true
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				cause := errors.New("the source broke")
				content := &brokenBody{left: sent, fail: func() error { return cause }}
				body := store.Body{Reader: content, Size: int64(2 * sent)}
				switch how {
				case "is canceled":
					content.fail = func() error { cancel(); return ctx.Err() }
				case "stalls":
					s.client.Idle = 50 * time.Millisecond
					body.Size = int64(content.left)
					content.fail = func() error { return io.EOF }
				}
				if _, err := s.Put(ctx, "k", body, store.PutOptions{}); err == nil {
					t.Error("put succeeded")
				}
				if how == "stalls" { // on a busy machine the time is up before there is a connection: then none comes, or one that is kept for later
					s.client.Transport.CloseIdleConnections()
					_ = l.Close()
				}
				if err := <-ended; how != "stalls" && errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
					t.Errorf("the server saw an orderly end: %v", err)
				}
			})
		}
	}
}

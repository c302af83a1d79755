//go:build integration && linux

package chaos_test

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"

	"github.com/bucketbrigade/brigade/test/s3op"
)

// echo keeps the first write of each object, to deliver it again long after: as a node would that was suspended between the check of its lease and the request.
type echo struct {
	next    http.Handler
	writes  sync.Map // *http.Request by bucket/key
	clients sync.Map // has a bucketClient as key for each address that has used a bucket
}

type bucketClient struct{ bucket, address string }

// clientsOf returns the IP addresses that have sent requests for a bucket.
func (e *echo) clientsOf(bucket string) (addresses []string) {
	for key := range e.clients.Range {
		if c := key.(bucketClient); c.bucket == bucket {
			addresses = append(addresses, c.address)
		}
	}
	return addresses
}

func (e *echo) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	bucket, _, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	address, _, _ := strings.Cut(r.RemoteAddr, ":")
	e.clients.Store(bucketClient{bucket, address}, true)
	body, err := io.ReadAll(r.Body)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
	if s3op.Parse(r).Op == s3op.PutObject {
		late := r.Clone(context.Background())
		late.Body = io.NopCloser(bytes.NewReader(body))
		e.writes.LoadOrStore(strings.TrimPrefix(r.URL.Path, "/"), late)
	}
	e.next.ServeHTTP(w, r)
}

// deliver sends the write that was kept of an object, if there is one, to a server.
func (e *echo) deliver(to http.Handler, bucket, key string) {
	if r, ok := e.writes.LoadAndDelete(bucket + "/" + key); ok {
		to.ServeHTTP(httptest.NewRecorder(), r.(*http.Request))
	}
}

//go:build linux

package main

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/test/sink"
	"github.com/bucketbrigade/brigade/tools/bench/bare"
)

// All servers run on this machine and accept the same throwaway credentials.
const (
	accessKey = "benchmark" // also the secret key
	region    = "us-east-1"
	bucket    = "bench"
)

// store is the source or the destination of a run.
type store struct {
	bare.Location
	sink        *sink.Server      // nil unless the store is a synthetic server
	certificate *x509.Certificate // nil unless the store is a synthetic server with TLS
	check       func() error      // checks that a destination holds the dataset
	close       func() error
}

// stats returns the counters of a synthetic server, minus those in since, which may be nil. It
// returns nil for other stores.
func (s *store) stats(since *sink.Stats) *sink.Stats {
	if s.sink == nil {
		return nil
	}
	now := s.sink.Stats()
	if since == nil {
		return &now
	}
	now.BytesIn -= since.BytesIn
	now.BytesOut -= since.BytesOut
	now.Refused -= since.Refused
	for operation, n := range since.Requests {
		now.Requests[operation] -= n
		if now.Requests[operation] == 0 {
			delete(now.Requests, operation)
		}
	}
	return &now
}

func openSource(ctx context.Context, w workload, d *dataset) (*store, error) {
	switch d.kind {
	case disk, slowDisk, none:
		return &store{Location: bare.Location{Dir: d.dir}, close: func() error { return nil }}, nil
	case minio, plainMinIO:
		return startMinIOSource(ctx, d)
	case web:
		return startWeb(ctx, w, d)
	}
	return serveSynthetic(w, 0), nil
}

// openDestination creates the destination of one run. It may store data in dir.
func openDestination(ctx context.Context, w workload, d *dataset, dir string) (*store, error) {
	switch {
	case w.operation == listing:
		return &store{close: func() error { return nil }}, nil
	case w.operation == comparing:
		return serveSynthetic(w, 0), nil
	case w.operation == finishing: // A copy is newer than its source.
		return serveSynthetic(w, time.Hour), nil
	case w.to == disk:
		s := &store{Location: bare.Location{Dir: dir}, check: func() error { return d.checkDir(dir) }}
		s.close = func() error { return w.discard(dir) }
		return s, os.Mkdir(dir, 0o755)
	case w.to.isMinIO():
		if w.from != minio { // Otherwise both servers use the source's certificate.
			if err := writeCertificate(certificatePath(d)); err != nil {
				return nil, err
			}
		}
		s, err := startMinIO(ctx, w.to, dir, d)
		if err != nil {
			return nil, err
		}
		stop := s.close
		s.close = func() error { return errors.Join(stop(), w.discard(dir)) }
		return s, nil
	}
	// The server responds to reads with the source's content, which checkParts shows to be equal to
	// the content that it discarded.
	s := serve(sink.Options{Latency: w.latency, MD5Only: w.to == md5Only, Content: d.write}, w.to, bucket)
	s.check = func() error { return d.checkParts(s.sink.Received(bucket)) }
	return s, nil
}

// discard deletes the data of a destination. Deleting many files can slow down the creation of files for
// minutes, so small files stay until the benchmark ends.
func (w workload) discard(dir string) error {
	if w.small() {
		return nil
	}
	return os.RemoveAll(dir)
}

// serveSynthetic starts a server with a read-only bucket of the workload's objects, whose times
// are later by the given duration.
func serveSynthetic(w workload, later time.Duration) *store {
	name := fmt.Sprintf("syn%d-%d", w.shape.count, w.shape.size)
	if w.shape.partSize > 0 {
		name += fmt.Sprintf("-%d", w.shape.partSize)
	}
	if w.shape.zipf {
		name = strings.Replace(name, "syn", "synzipf", 1)
	}
	s := serve(sink.Options{Latency: w.latency, MinIO: w.operation == finishing, SyntheticLater: later}, w.from, name)
	// The server computes the ETag on first use, which must not count toward any program's time.
	for i := 0; i == 0 || w.shape.zipf && i < w.shape.count; i++ {
		head := httptest.NewRequest(http.MethodHead, "/"+name+"/"+sink.SyntheticKey(int64(i))+"?X-Amz-Signature=none", nil)
		s.sink.ServeHTTP(httptest.NewRecorder(), head)
	}
	return s
}

// serve starts a synthetic server in this process.
func serve(opts sink.Options, kind storeKind, name string) *store {
	handler := sink.New(opts)
	server := httptest.NewUnstartedServer(handler)
	if kind == secure {
		server.Config.ErrorLog = log.New(io.Discard, "", 0) // a client may exit during a handshake
		server.StartTLS()
	} else {
		server.Start()
	}
	return &store{
		Location: bare.Location{Endpoint: server.URL, Bucket: name}, sink: handler, certificate: server.Certificate(),
		close: func() error {
			server.Close()
			return nil
		},
	}
}

package main

import (
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"time"

	"github.com/bucketbrigade/brigade/test/sink"
)

// s3Server is an in-process S3 server. It hashes uploads and lists them correctly, but does not
// verify signatures. A real server would take longer to build than the rest of the demo.
type s3Server struct {
	URL, Region, AccessKey, SecretKey string

	http *http.Server
}

// serveS3 starts a server that keeps up to keep bytes of content in memory, and discards the rest.
func serveS3(address string, keep int64) (*s3Server, error) {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return nil, fmt.Errorf("serve S3: %w", err)
	}
	s := &s3Server{
		URL: "http://" + listener.Addr().String(), Region: "us-east-1", AccessKey: "demo", SecretKey: rand.Text(),
		http: &http.Server{Handler: sink.New(sink.Options{Keep: keep}), ReadHeaderTimeout: time.Minute},
	}
	go func() {
		if err := s.http.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
			fmt.Fprintln(os.Stderr, "the S3 server failed:", err)
		}
	}()
	return s, nil
}

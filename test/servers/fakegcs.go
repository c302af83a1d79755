package servers

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/test/ports"
)

// GCSServer is a running fake-gcs-server. It keeps everything in memory and requires no
// credentials.
type GCSServer struct {
	URL     string // http://127.0.0.1:PORT
	process *process
}

// StartFakeGCS starts fake-gcs-server (github.com/fsouza/fake-gcs-server), which implements the
// Cloud Storage JSON API and the XML API's reads. The server stops when the test ends.
func StartFakeGCS(t testing.TB) *GCSServer {
	t.Helper()
	needs.IntegrationTag(t)
	s, err := startFakeGCS()
	if err != nil {
		t.Fatalf("start fake-gcs-server: %v", err)
	}
	t.Cleanup(func() {
		if err := s.process.stop(); err != nil {
			t.Errorf("stop fake-gcs-server: %v", err)
		}
	})
	return s
}

func startFakeGCS() (*GCSServer, error) {
	path, err := findTool("fake-gcs-server", "BRIGADE_FAKE_GCS_SERVER")
	if err != nil {
		return nil, err
	}
	var failures error
	for range startAttempts {
		s := &GCSServer{}
		err := s.start(path)
		if err == nil {
			return s, nil
		}
		failures = errors.Join(failures, err)
	}
	return nil, failures
}

func (s *GCSServer) start(path string) error {
	addr, err := ports.Address()
	if err != nil {
		return err
	}
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return err
	}
	// The server handles XML API paths only if -public-host is set.
	args := []string{
		"-scheme", "http", "-host", host, "-port", port, "-public-host", addr, "-external-url", "http://" + addr, "-backend", "memory",
		"-log-level", "error",
	}
	p, err := startProcess(path, args, nil)
	if err != nil {
		return err
	}
	if err := p.waitHealthy("http://" + addr + "/_internal/healthcheck"); err != nil {
		return errors.Join(err, p.stop())
	}
	s.URL, s.process = "http://"+addr, p
	return nil
}

// NewBucket creates a bucket with a random name and returns the name.
func (s *GCSServer) NewBucket(t testing.TB) string {
	t.Helper()
	name := "test-" + strings.ToLower(rand.Text()[:12])
	doc, err := json.Marshal(map[string]string{"name": name})
	if err != nil {
		t.Fatal(err)
	}
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, s.URL+"/storage/v1/b?project=test", bytes.NewReader(doc))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatalf("create bucket %s: %v", name, err)
	}
	defer resp.Body.Close()
	if answer, err := io.ReadAll(resp.Body); err != nil || resp.StatusCode != http.StatusOK {
		t.Fatalf("create bucket %s: %s %s, %v", name, resp.Status, answer, err)
	}
	return name
}

// SharedGCS is a server shared by all tests in a binary. It starts on first use, and TestMain must
// call Stop.
type SharedGCS struct {
	once   sync.Once
	server *GCSServer
	err    error
}

// FakeGCS returns the shared server, starting it if necessary.
func (s *SharedGCS) FakeGCS(t testing.TB) *GCSServer {
	t.Helper()
	needs.IntegrationTag(t)
	s.once.Do(func() { s.server, s.err = startFakeGCS() })
	if s.err != nil {
		t.Fatalf("start fake-gcs-server: %v", s.err)
	}
	return s.server
}

// Stop stops the server, if it was started.
func (s *SharedGCS) Stop() error {
	if s.server == nil {
		return nil
	}
	return s.server.process.stop()
}

package servers

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/test/ports"
)

// StartMinIO starts MinIO (github.com/minio/minio), which stops when the test ends. MinIO differs
// from other S3 servers in many ways: for example, it stores both "a" and "a/b" but lists only one
// of them.
func StartMinIO(t testing.TB) *S3Server {
	t.Helper()
	return startMinIOWith(t)
}

// StartMinIOWithSets is like StartMinIO, for a server with two erasure sets of two drives each.
func StartMinIOWithSets(t testing.TB) *S3Server {
	t.Helper()
	return startMinIOWith(t, twoSets, "MINIO_CI_CD=1") // The drives are on the root file system.
}

const twoSets = "MINIO_ERASURE_SET_DRIVE_COUNT=2"

// The programs of earlier MinIO releases. Only the nightly suite has MinIO2024.
const (
	MinIO2023 = "minio-2023" // 2023-08-23
	MinIO2024 = "minio-2024" // 2024-02-06
)

// StartOldMinIO is like StartMinIO, for the program of an earlier release.
func StartOldMinIO(t testing.TB, program string) *S3Server {
	t.Helper()
	return startMinIOProgram(t, program, "")
}

// MinIOKey is the name of the KMS key of a server from StartMinIOWithKMS.
const MinIOKey = "key1"

// MinIOTarget is the ARN of the notification target of a server from StartMinIOWithServices.
const MinIOTarget = "arn:minio:sqs::TEST:webhook"

// StartMinIOWithKMS is like StartMinIO, for a server that supports SSE-S3 and SSE-KMS.
func StartMinIOWithKMS(t testing.TB) *S3Server {
	t.Helper()
	return startMinIOWith(t, kmsVariable())
}

// StartMinIOWithServices is like StartMinIOWithKMS, for a server that also accepts notification rules.
// Their events are discarded.
func StartMinIOWithServices(t testing.TB) *S3Server {
	t.Helper()
	hook := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(hook.Close)
	return startMinIOWith(t, kmsVariable(), "MINIO_NOTIFY_WEBHOOK_ENABLE_TEST=on", "MINIO_NOTIFY_WEBHOOK_ENDPOINT_TEST="+hook.URL)
}

// StartMinIOWithTLS is like StartMinIO, for a server that uses TLS, as SSE-C requires. The methods that
// send requests do not work.
func StartMinIOWithTLS(t testing.TB, certFile, keyFile string) *S3Server {
	t.Helper()
	certs := t.TempDir()
	err := errors.Join(os.Symlink(certFile, filepath.Join(certs, "public.crt")), os.Symlink(keyFile, filepath.Join(certs, "private.key")))
	if err != nil {
		t.Fatal(err)
	}
	return startMinIOProgram(t, "minio", certs)
}

func kmsVariable() string {
	return "MINIO_KMS_SECRET_KEY=" + MinIOKey + ":" + base64.StdEncoding.EncodeToString(make([]byte, 32))
}

// startMinIOWith starts MinIO with additional environment variables.
func startMinIOWith(t testing.TB, env ...string) *S3Server {
	t.Helper()
	return startMinIOProgram(t, "minio", "", env...)
}

// startMinIOProgram is like startMinIOWith. certs is the directory of the certificate, or "" for HTTP.
func startMinIOProgram(t testing.TB, program, certs string, env ...string) *S3Server {
	t.Helper()
	needs.IntegrationTag(t)
	path, err := findTool(program, "BRIGADE_"+strings.ToUpper(strings.ReplaceAll(program, "-", "_")))
	if err != nil {
		needs.Lacks(t, "%s (make tools)", program)
	}
	s := &S3Server{AccessKey: "brigade" + rand.Text()[:8], SecretKey: rand.Text(), Region: "us-east-1", Dir: filepath.Join(dataDir(t), "data")}
	if err := os.MkdirAll(s.Dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := attempt(func() error { return s.startMinIO(path, certs, env...) }); err != nil {
		t.Fatalf("start minio: %v", err)
	}
	t.Cleanup(func() {
		if err := s.process.stop(); err != nil {
			t.Errorf("stop minio: %v", err)
		}
	})
	return s
}

func (s *S3Server) startMinIO(path, certs string, more ...string) error {
	addr, err := ports.Address()
	if err != nil {
		return err
	}
	// MinIO must not find any certificates in its home directory.
	home := filepath.Join(filepath.Dir(s.Dir), "home")
	url := "https://" + addr
	if certs == "" {
		url, certs = "http://"+addr, filepath.Join(home, "certs")
	}
	env := append(s.minioVariables(), "HOME="+home)
	drives := s.Dir
	if slices.Contains(more, twoSets) {
		drives = filepath.Join(s.Dir, "{1...4}")
	}
	p, err := startProcess(path, []string{"server", drives, "--address", addr, "--quiet", "--certs-dir", certs}, append(env, more...))
	if err != nil {
		return err
	}
	if err := p.waitHealthy(url + "/minio/health/cluster"); err != nil {
		return errors.Join(err, p.stop())
	}
	s.URL, s.process = url, p
	return nil
}

// minioVariables returns the environment that sets MinIO's root keys and keeps it off the internet.
func (s *S3Server) minioVariables() []string {
	return []string{
		"MINIO_ROOT_USER=" + s.AccessKey, "MINIO_ROOT_PASSWORD=" + s.SecretKey,
		"MINIO_BROWSER=off", "MINIO_UPDATE=off", "MINIO_CALLHOME_ENABLE=off",
	}
}

// RunMinIO starts MinIO with the given root keys, and with its data below dir. The caller must stop it.
func RunMinIO(dir, accessKey, secretKey string) (*S3Server, error) {
	path, err := findTool("minio", "BRIGADE_MINIO")
	if err != nil {
		return nil, err
	}
	s := &S3Server{AccessKey: accessKey, SecretKey: secretKey, Region: "us-east-1", Dir: filepath.Join(dir, "data")}
	if err := os.MkdirAll(s.Dir, 0o700); err != nil {
		return nil, fmt.Errorf("create directory: %w", err)
	}
	if err := attempt(func() error { return s.startMinIO(path, "") }); err != nil {
		return nil, err
	}
	return s, nil
}

// attempt calls start until it succeeds, at most startAttempts times.
func attempt(start func() error) error {
	var failures error
	for range startAttempts {
		err := start()
		if err == nil {
			return nil
		}
		failures = errors.Join(failures, err)
	}
	return fmt.Errorf("failed after %d attempts: %w", startAttempts, failures)
}

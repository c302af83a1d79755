package servers

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/test/ports"
)

// S3Server is a running S3 server with an account that has full access.
type S3Server struct {
	URL       string // http://127.0.0.1:PORT
	AccessKey string
	SecretKey string
	Region    string
	Dir       string // the server's data; versitygw and MinIO have one subdirectory per bucket
	Version   string // the server's version number; "" for versitygw and MinIO
	// StrayChunks is set if the server may send a last chunk after a response without a body, which
	// breaks the next request on that connection.
	StrayChunks bool
	// VersionsOmitFolders is set if the server leaves folder objects out of a listing of versions.
	VersionsOmitFolders bool
	// AdminEnv holds the environment variables that point the admin command of Ceph, Garage or
	// versitygw at this server. For SeaweedFS, MASTER_ADDRESS is the value of weed's flag -master.
	AdminEnv []string
	process  *process
}

// S3Options configures an S3 server. The zero value selects the defaults.
type S3Options struct {
	Dir      string // directory for the buckets; "" means a temporary one
	ReadOnly bool   // reject all writes
	Webhook  string // URL that receives the events of all buckets; "" means none
	// AccessKey and SecretKey are the keys of the root account; "" means random ones.
	AccessKey, SecretKey string
	// CertFile and KeyFile make the server use TLS. The methods that send requests then do not work.
	CertFile, KeyFile string
}

// StartVersityGW starts versitygw (github.com/versity/versitygw), an S3 server backed by a
// directory. The server stops when the test ends.
func StartVersityGW(t testing.TB) *S3Server {
	t.Helper()
	return StartVersityGWWith(t, S3Options{})
}

// StartVersityGWWith is like StartVersityGW but takes options.
func StartVersityGWWith(t testing.TB, opts S3Options) *S3Server {
	t.Helper()
	needs.IntegrationTag(t)
	s, err := RunVersityGW(dataDir(t), opts)
	if err != nil {
		t.Fatalf("start versitygw: %v", err)
	}
	t.Cleanup(func() {
		if err := s.process.stop(); err != nil {
			t.Errorf("stop versitygw: %v", err)
		}
	})
	return s
}

// FindVersityGW returns the path of the versitygw program, for tests that start it themselves.
func FindVersityGW(t testing.TB) string {
	t.Helper()
	needs.IntegrationTag(t)
	path, err := findTool("versitygw", "BRIGADE_VERSITYGW")
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// startAttempts is how often a server's start is attempted. Another process may take the chosen
// port before the server binds to it.
const startAttempts = 5

// RunVersityGW starts versitygw with all of its data below dir, which may be that of an earlier
// server. The caller must call Stop.
func RunVersityGW(dir string, opts S3Options) (*S3Server, error) {
	path, err := findTool("versitygw", "BRIGADE_VERSITYGW")
	if err != nil {
		return nil, err
	}
	if opts.Dir == "" {
		opts.Dir = filepath.Join(dir, "data")
	}
	iam, versions := filepath.Join(dir, "iam"), filepath.Join(dir, "versions")
	for _, d := range []string{opts.Dir, iam, versions} {
		if err := os.MkdirAll(d, 0o700); err != nil {
			return nil, fmt.Errorf("create directory: %w", err)
		}
	}
	s := &S3Server{
		AccessKey: cmp.Or(opts.AccessKey, "brigade"+rand.Text()[:8]), SecretKey: cmp.Or(opts.SecretKey, rand.Text()),
		Region: "us-east-1", Dir: opts.Dir,
	}
	if err := attempt(func() error { return s.start(path, iam, versions, opts) }); err != nil {
		return nil, err
	}
	return s, nil
}

func (s *S3Server) start(path, iam, versions string, opts S3Options) error {
	addr, err := ports.Address()
	if err != nil {
		return err
	}
	// Without an IAM directory, an unknown access key results in 404 instead of 403.
	args := []string{"--port", addr, "--region", s.Region, "--health", "/healthz", "--quiet", "--keep-alive", "--iam-dir", iam}
	if opts.ReadOnly {
		args = append(args, "--readonly")
	}
	if opts.Webhook != "" {
		args = append(args, "--event-webhook-url", opts.Webhook)
	}
	url := "http://" + addr
	if opts.CertFile != "" {
		url, args = "https://"+addr, append(args, "--cert", opts.CertFile, "--key", opts.KeyFile)
	}
	args = append(args, "posix", "--versioning-dir", versions, s.Dir)
	p, err := startProcess(path, args, []string{"ROOT_ACCESS_KEY=" + s.AccessKey, "ROOT_SECRET_KEY=" + s.SecretKey})
	if err != nil {
		return err
	}
	if err := p.waitHealthy(url + "/healthz"); err != nil {
		return errors.Join(err, p.stop())
	}
	s.URL, s.process = url, p
	s.AdminEnv = []string{"ADMIN_ENDPOINT_URL=" + url, "ADMIN_ACCESS_KEY=" + s.AccessKey, "ADMIN_SECRET_KEY=" + s.SecretKey}
	return nil
}

// Stop stops a server that RunVersityGW started.
func (s *S3Server) Stop() error { return s.process.stop() }

// PID returns the server's process ID, for tests that suspend or measure it.
func (s *S3Server) PID() int { return s.process.cmd.Process.Pid }

// NewBucket creates a bucket with a random name and returns the name.
func (s *S3Server) NewBucket(t testing.TB) string {
	t.Helper()
	name := "test-" + strings.ToLower(rand.Text()[:12])
	if _, err := s.client().CreateBucket(context.Background(), &s3.CreateBucketInput{Bucket: &name}); err != nil {
		t.Fatalf("create bucket %s: %v", name, err)
	}
	return name
}

func (s *S3Server) client() *s3.Client {
	return s3.New(s3.Options{
		BaseEndpoint: aws.String(s.URL), Region: s.Region, UsePathStyle: true,
		Credentials: credentials.NewStaticCredentialsProvider(s.AccessKey, s.SecretKey, ""),
	})
}

// Shared is an S3 server shared by all tests in a binary. It starts on first use, and TestMain must
// call Stop. Its buckets are stored in BRIGADE_SCRATCH if that is set, and in the temporary
// directory otherwise.
type Shared struct {
	once   sync.Once
	dir    string
	server *S3Server
	err    error
}

// VersityGW returns the shared server, starting it if necessary.
func (s *Shared) VersityGW(t testing.TB) *S3Server {
	t.Helper()
	needs.IntegrationTag(t)
	s.once.Do(func() {
		if s.dir, s.err = os.MkdirTemp(os.Getenv("BRIGADE_SCRATCH"), "brigade-versitygw-"); s.err == nil {
			s.server, s.err = RunVersityGW(s.dir, S3Options{})
		}
	})
	if s.err != nil {
		t.Fatalf("start versitygw: %v", s.err)
	}
	return s.server
}

// Stop stops the server, if it was started, and removes its directories.
func (s *Shared) Stop() error {
	var err error
	if s.server != nil {
		err = s.server.process.stop()
	}
	if s.dir != "" {
		err = errors.Join(err, os.RemoveAll(s.dir))
	}
	return err
}

// User is an additional account.
type User struct{ AccessKey, SecretKey string }

// NewUser creates an account with full access.
func (s *S3Server) NewUser(t testing.TB) User {
	t.Helper()
	u := User{"user" + rand.Text()[:8], rand.Text()}
	s.admin(t, "create-user", "--access", u.AccessKey, "--secret", u.SecretKey, "--role", "admin")
	return u
}

// NewRestrictedUser creates an account that has only the permissions that Allow gives it.
func (s *S3Server) NewRestrictedUser(t testing.TB) User {
	t.Helper()
	u := User{"user" + rand.Text()[:8], rand.Text()}
	s.admin(t, "create-user", "--access", u.AccessKey, "--secret", u.SecretKey, "--role", "user")
	return u
}

// Allow sets a bucket's policy to one that allows u the given actions, such as "s3:GetObject".
func (s *S3Server) Allow(t testing.TB, u User, bucket string, actions ...string) {
	t.Helper()
	policy := fmt.Sprintf(`{"Statement": [{"Effect": "Allow", "Principal": {"AWS": [%q]}, "Action": ["%s"],
		"Resource": ["arn:aws:s3:::%[3]s", "arn:aws:s3:::%[3]s/*"]}]}`, u.AccessKey, strings.Join(actions, `", "`), bucket)
	if _, err := s.client().PutBucketPolicy(t.Context(), &s3.PutBucketPolicyInput{Bucket: &bucket, Policy: &policy}); err != nil {
		t.Fatalf("set the policy of bucket %s: %v", bucket, err)
	}
}

// RemoveUser deletes an account, so that the server rejects its keys.
func (s *S3Server) RemoveUser(t testing.TB, u User) {
	t.Helper()
	s.admin(t, "delete-user", "--access", u.AccessKey)
}

// admin runs a versitygw admin command.
func (s *S3Server) admin(t testing.TB, args ...string) {
	t.Helper()
	path, err := findTool("versitygw", "BRIGADE_VERSITYGW")
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), path, append([]string{"admin", "--endpoint-url", s.URL, "--region", s.Region}, args...)...)
	cmd.Env = append(os.Environ(), "ADMIN_ACCESS_KEY="+s.AccessKey, "ADMIN_SECRET_KEY="+s.SecretKey)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("versitygw admin %s: %v: %s", args[0], err, out)
	}
}

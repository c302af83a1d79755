// Package treetest runs `brigade` commands inside a test's process, with temporary directories and,
// optionally, a node.
package treetest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/cmd/internal/tree"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/file"
)

// Bench simulates a user's machine, with a home directory, a source, a destination and a command
// environment.
type Bench struct {
	T        *testing.T
	Dir      string
	Src, Dst string
	App      *cli.Env
	Env      map[string]string
	Signals  chan os.Signal
	Stdout   bytes.Buffer
	Stderr   output.Buffer
	// Put, if not nil, is called before each write to the destination. An error fails the write.
	Put func(ctx context.Context, key string) error
}

// NewBench returns a Bench whose source contains ten objects.
func NewBench(t *testing.T) *Bench {
	t.Helper()
	b := &Bench{T: t, Dir: t.TempDir(), Env: map[string]string{}, Signals: make(chan os.Signal, 2)}
	b.Src, b.Dst = filepath.Join(b.Dir, "src"), filepath.Join(b.Dir, "dst")
	b.Env["XDG_STATE_HOME"] = filepath.Join(b.Dir, "state")
	b.Env["XDG_CONFIG_HOME"] = filepath.Join(b.Dir, "config")
	for i := range 10 {
		b.Write(fmt.Sprintf("d/%d", i), fmt.Sprintf("content %d", i))
	}
	b.App = &cli.Env{
		App: &term.App{
			In: strings.NewReader(""), Out: &b.Stdout, Err: &b.Stderr, Signals: b.Signals,
			Getenv: func(name string) string { return b.Env[name] },
			Environ: func() (all []string) {
				for name, value := range b.Env {
					all = append(all, name+"="+value)
				}
				return all
			},
		},
		Stores: store.Registry{"file": {Validate: file.Validate, Open: b.Open}, "s3": job.Providers()["s3"]},
	}
	return b
}

// SameApp returns a copy of the environment, which another command can modify independently.
func (b *Bench) SameApp() *cli.Env { return b.App.With(func(*term.App) {}) }

// Write creates a file in the source directory.
func (b *Bench) Write(name, content string) {
	b.T.Helper()
	path := filepath.Join(b.Src, name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(content), 0o600)); err != nil {
		b.T.Fatal(err)
	}
}

// Open opens a directory as a store. If it is the destination, b.Put is called before each write.
func (b *Bench) Open(ctx context.Context, cfg store.Config) (store.Destination, error) {
	d, err := file.Open(ctx, cfg)
	if err != nil {
		return nil, err
	}
	if cfg.Role == store.RoleSource {
		return d, nil
	}
	return hookedStore{d, b}, nil
}

// hookedStore is a destination that calls Bench.Put before each write. It hides the store's
// optional interfaces, so that all writes go through Put.
type hookedStore struct {
	store.Destination
	b *Bench
}

// Put implements store.Destination.
func (m hookedStore) Put(ctx context.Context, key string, body store.Body, opts store.PutOptions) (store.Object, error) {
	if m.b.Put != nil {
		if err := m.b.Put(ctx, key); err != nil {
			return store.Object{}, err
		}
	}
	return m.Destination.Put(ctx, key, body, opts)
}

// Run runs one command line and checks its exit code.
func (b *Bench) Run(code int, args ...string) (stdout, stderr string) {
	b.T.Helper()
	b.Stdout.Reset()
	b.Stderr.Reset()
	got := tree.Run(b.T.Context(), b.App, args)
	stdout, stderr = b.Stdout.String(), b.Stderr.String()
	if got != code {
		b.T.Fatalf("brigade %q: exit %d, want %d\nstdout:\n%s\nstderr:\n%s", args, got, code, stdout, stderr)
	}
	return stdout, stderr
}

// Document runs a command with --json and returns the job status that it prints.
func (b *Bench) Document(code int, args ...string) client.Job {
	b.T.Helper()
	out, errs := b.Run(code, append(args, "--json")...)
	if code == exitcode.OK && errs != "" {
		b.T.Errorf("stderr is not empty: %s", errs)
	}
	return b.Decode(out)
}

// CheckReason checks that the reason for a job's state has a code.
func (b *Bench) CheckReason(j client.Job, code reasoncode.Code) {
	b.T.Helper()
	if !reasoncode.Split(j.ReasonCodes).Has(code) {
		b.T.Errorf("the reason %q has the codes %q, want %s", j.Reason, j.ReasonCodes, code)
	}
}

// CheckProven checks that a job has succeeded in the given pass, and has proven its result.
func (b *Bench) CheckProven(j client.Job, pass uint64) {
	b.T.Helper()
	if j.Pass != pass || j.Verdict == nil || !j.Verdict.Proven {
		b.T.Errorf("the job is %s in pass %d with the verdict %+v, want it proven in pass %d", j.State, j.Pass, j.Verdict, pass)
	}
}

// Decode returns the job status that a command with --json has printed.
func (b *Bench) Decode(stdout string) client.Job {
	b.T.Helper()
	var j client.Job
	if err := json.Unmarshal([]byte(stdout), &j); err != nil {
		b.T.Fatalf("stdout is not a single JSON document: %v\n%s", err, stdout)
	}
	return j
}

// CheckCopied checks that the first ten objects are at the destination.
func (b *Bench) CheckCopied() {
	b.T.Helper()
	for i := range 10 {
		got, err := os.ReadFile(filepath.Join(b.Dst, "d", fmt.Sprint(i)))
		if want := fmt.Sprintf("content %d", i); err != nil || string(got) != want {
			b.T.Errorf("d/%d: got %q, %v, want %q", i, got, err, want)
		}
	}
}

// SilentNode starts a listener that lets clients connect but never responds. It returns the
// listener's address and the path of a token file.
func SilentNode(t *testing.T, b *Bench) (address, token string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l.Addr().String(), b.TokenFile()
}

// TokenFile writes a token that no node accepts, and returns the file's path.
func (b *Bench) TokenFile() string {
	b.T.Helper()
	file := filepath.Join(b.Dir, "some.token")
	if err := os.WriteFile(file, []byte("0123456789abcdef0123456789abcdef\n"), 0o600); err != nil {
		b.T.Fatal(err)
	}
	return file
}

// List writes a key list that contains key, and returns its path.
func (n *Node) List(key string) string {
	n.T.Helper()
	path := filepath.Join(n.T.TempDir(), "keys.txt")
	if err := os.WriteFile(path, []byte(key+"\n"), 0o600); err != nil {
		n.T.Fatal(err)
	}
	return path
}

// Rewrite replaces the contents of a key list. keys has one key per line.
func Rewrite(t *testing.T, list, keys string) {
	t.Helper()
	if err := os.WriteFile(list, []byte(keys), 0o600); err != nil {
		t.Fatal(err)
	}
}

// asBrigade is the environment variable that makes the test binary run as brigade, for tests that
// need a separate process.
const asBrigade = "BRIGADE_TEST_RUN_MAIN"

// Main is the TestMain of packages whose tests start the test binary as brigade.
func Main(m *testing.M) {
	RunAsBrigade()
	os.Exit(m.Run())
}

// RunAsBrigade runs the command line and exits if a test started this binary as brigade. Otherwise
// it returns. A TestMain that does not call Main must call it first.
func RunAsBrigade() {
	if os.Getenv(asBrigade) != "" {
		tree.Main("")
	}
}

// Patience is the timeout for every wait in these tests.
const Patience = 5 * time.Minute

// As returns a Bench for a subtest. It shares b's directories but has separate output buffers.
func (b *Bench) As(t *testing.T) *Bench {
	c := &Bench{T: t, Dir: b.Dir, Src: b.Src, Dst: b.Dst, Env: b.Env, Signals: b.Signals}
	a := b.SameApp()
	a.Out, a.Err = &c.Stdout, &c.Stderr
	c.App = a
	return c
}

// ClosedPort returns an address that nothing listens on. It keeps a connection on that port open
// until the test ends, so that the system does not assign the port to another test. The caller can
// still listen on the address explicitly.
func ClosedPort(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	client, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	server, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close() })
	return l.Addr().String()
}

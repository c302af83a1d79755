//go:build integration

// Package requested_test gives copies headers, tags, locks and customer keys, with the real binary and
// real servers. An independent client checks the results.
package requested_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/servers"
)

var (
	program string
	buckets atomic.Int64
)

func TestMain(m *testing.M) {
	binary.Main(func(path, _ string) (int, error) {
		program = path
		return m.Run(), nil
	})
}

// world is one server, and a user with a state directory.
type world struct {
	*testing.T
	*account.Client
	server  *servers.S3Server
	program driver.Program
	printed strings.Builder // the output of all commands
}

func newWorld(t *testing.T, server *servers.S3Server) *world {
	dir := t.TempDir()
	env := slices.Concat(driver.Credentials(server.AccessKey, server.SecretKey, "SRC"),
		driver.Credentials(server.AccessKey, server.SecretKey, "DST"))
	env = append(env, "XDG_STATE_HOME="+dir, "XDG_CONFIG_HOME="+dir)
	return &world{T: t, Client: account.New(server), server: server, program: driver.Program{Path: program, Dir: dir, Env: env}}
}

func (w *world) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

func (w *world) bucket(kind account.Kind) string {
	w.Helper()
	name := fmt.Sprint("bucket-", buckets.Add(1))
	w.must(w.CreateBucket(w.Context(), name, kind))
	return name
}

func (w *world) url(bucket string) string {
	return fmt.Sprintf("s3://%s/?endpoint=%s&region=%s", bucket, w.server.URL, w.server.Region)
}

func (w *world) put(bucket, key string, o account.Object) {
	w.Helper()
	_, err := w.Put(w.Context(), bucket, key, o)
	w.must(err)
}

func (w *world) histories(bucket string) map[string][]account.Version {
	w.Helper()
	content, err := w.ReadBucket(w.Context(), bucket)
	w.must(err)
	return content.Keys
}

// file writes a file in a new directory, and returns its path.
func (w *world) file(name string, data []byte) string {
	w.Helper()
	path := filepath.Join(w.TempDir(), name)
	w.must(os.WriteFile(path, data, 0o600))
	return path
}

// run runs the program, and requires the given exit code and text in its output.
func (w *world) run(code int, text string, args ...string) {
	w.Helper()
	res, err := w.program.Run(w.Context(), args...)
	w.must(err)
	output := res.Stdout + res.Stderr
	w.printed.WriteString(output)
	if res.Code != code || !strings.Contains(output, text) {
		w.Fatalf("brigade %s exited with %d, want %d and the text %q:\n%s", strings.Join(args, " "), res.Code, code, text, output)
	}
}

// copies runs a successful job, and requires that it copies the given number of objects.
func (w *world) copies(n int, args ...string) {
	w.Helper()
	res, err := w.program.Run(w.Context(), append(args, "--json")...)
	w.must(err)
	var doc struct{ Objects struct{ Copied int } }
	if err := json.Unmarshal([]byte(res.Stdout), &doc); err != nil || res.Code != 0 || doc.Objects.Copied != n {
		w.Fatalf("brigade %s exited with %d and copied %d objects, want 0 and %d:\n%s%s",
			strings.Join(args, " "), res.Code, doc.Objects.Copied, n, res.Stdout, res.Stderr)
	}
}

func with(args []string, more ...string) []string { return slices.Concat(args, more) }

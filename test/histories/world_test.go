//go:build integration

// Package histories_test copies and compares version histories with the real binary and real
// servers. An independent client checks the results.
package histories_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/faults"
	"github.com/bucketbrigade/brigade/test/oracle/migration"
	"github.com/bucketbrigade/brigade/test/servers"
)

var (
	program string
	worlds  atomic.Int64
)

func TestMain(m *testing.M) {
	busy.RaiseParallel()
	binary.Main(func(path, _ string) (int, error) {
		program = path
		return m.Run(), nil
	})
}

// bucket is a bucket that a test reads and writes directly.
type bucket struct {
	*account.Client
	t      *testing.T
	server *servers.S3Server
	name   string
}

// world is a source bucket and a destination bucket, which the program reaches through a proxy.
type world struct {
	*testing.T
	src, dst bucket
	proxy    *faults.Proxy
	program  driver.Program
	keepsIDs bool // the destination keeps the source's version IDs and times
}

func newWorld(t *testing.T, src, dst *servers.S3Server) *world {
	n, dir := worlds.Add(1), t.TempDir()
	env := credentials(src, dst)
	return &world{
		T:       t,
		src:     bucket{account.New(src), t, src, fmt.Sprint("source-", n)},
		dst:     bucket{account.New(dst), t, dst, fmt.Sprint("destination-", n)},
		proxy:   faults.Start(t, faults.Target{URL: dst.URL, Region: dst.Region, AccessKey: dst.AccessKey, SecretKey: dst.SecretKey}),
		program: driver.Program{Path: program, Dir: dir, Env: append(env, "XDG_STATE_HOME="+dir, "XDG_CONFIG_HOME="+dir)},
	}
}

func credentials(src, dst *servers.S3Server) []string {
	return slices.Concat(driver.Credentials(src.AccessKey, src.SecretKey, "SRC"), driver.Credentials(dst.AccessKey, dst.SecretKey, "DST"))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (w *world) create(src, dst account.Kind) {
	w.Helper()
	must(w.T, w.src.CreateBucket(w.Context(), w.src.name, src))
	must(w.T, w.dst.CreateBucket(w.Context(), w.dst.name, dst))
}

// write adds one entry for each character of entries: a delete marker for "-", and otherwise a
// version with that character as its content.
func (b bucket) write(key, entries string) {
	b.t.Helper()
	for _, c := range []byte(entries) {
		if c == '-' {
			must(b.t, b.Delete(b.t.Context(), b.name, key, ""))
		} else {
			b.put(key, account.Object{Data: []byte{c}, ContentType: "text/plain"})
		}
	}
}

func (b bucket) put(key string, o account.Object) (id string) {
	b.t.Helper()
	id, err := b.Put(b.t.Context(), b.name, key, o)
	must(b.t, err)
	return id
}

func (b bucket) read() *account.Bucket {
	b.t.Helper()
	content, err := b.ReadBucket(b.t.Context(), b.name)
	must(b.t, err)
	return content
}

// remove permanently deletes the entry of key with the given index, where 0 is the oldest.
func (b bucket) remove(key string, index int) {
	b.t.Helper()
	must(b.t, b.Delete(b.t.Context(), b.name, key, b.read().Keys[key][index].ID))
}

func (b bucket) url(endpoint string) string {
	return fmt.Sprintf("s3://%s/?endpoint=%s&region=%s", b.name, endpoint, b.server.Region)
}

func (w *world) args(command string, flags ...string) []string {
	return append([]string{command, w.src.url(w.src.server.URL), w.dst.url(w.proxy.URL), "--versions", "all"}, flags...)
}

// run runs a job between the buckets, requires the given exit code, and returns the output.
func (w *world) run(code int, command string, flags ...string) string {
	w.Helper()
	return w.exec(code, w.args(command, flags...)...)
}

func (w *world) exec(code int, args ...string) string {
	w.Helper()
	res, err := w.program.Run(w.Context(), args...)
	must(w.T, err)
	if res.Code != code {
		w.Fatalf("brigade %s exited with %d, want %d:\n%s%s", strings.Join(args, " "), res.Code, code, res.Stdout, res.Stderr)
	}
	return res.Stdout + res.Stderr
}

func (w *world) wantText(output, want string) {
	w.Helper()
	if !strings.Contains(output, want) {
		w.Errorf("the output lacks %q:\n%s", want, output)
	}
}

func (w *world) wantEqual() {
	w.Helper()
	differences := account.DiffBucket(w.src.name, w.src.read(), w.dst.read(), account.Options{IDs: w.keepsIDs, Locks: true})
	if len(differences) > 0 {
		w.Fatalf("the buckets have %s", account.Summary(differences))
	}
}

// runReadOnly is like run, and requires that the job sends no write to the destination.
func (w *world) runReadOnly(code int, command string, flags ...string) string {
	w.Helper()
	before := w.proxy.Writes()
	output := w.run(code, command, flags...)
	if n := w.proxy.Writes() - before; n > 0 {
		w.Errorf("brigade %s %v sent %d writes, want 0:\n%s", command, flags, n, output)
	}
	return output
}

// report writes and verifies the signed report of the latest job, and returns its path.
func (w *world) report() string {
	w.Helper()
	path := filepath.Join(w.TempDir(), "report.jsonl")
	w.exec(0, "ctl", "report", "@last", "--output", path)
	w.exec(0, "verify-report", path)
	return path
}

// wantStates checks the states that the latest job's report gives to the entries of key.
func (w *world) wantStates(key, want string) {
	w.Helper()
	report, err := migration.ReadReport(w.report(), w.src.name)
	must(w.T, err)
	var states []string
	for _, e := range report.Bucket(w.src.name).Keys[key].Entries {
		states = append(states, e.State)
	}
	if got := strings.Join(states, " "); got != want {
		w.Errorf("the report's entries for %q are %q, want %q", key, got, want)
	}
}

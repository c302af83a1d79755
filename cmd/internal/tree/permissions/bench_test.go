//go:build integration

// Package permissions_test runs commands with the policies from the manual, against a server that
// enforces them.
package permissions_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/faults"
	"github.com/bucketbrigade/brigade/test/s3op"
	"github.com/bucketbrigade/brigade/test/servers"
)

var shared servers.Shared

func TestMain(m *testing.M) {
	treetest.RunAsBrigade()
	code := m.Run()
	if err := shared.Stop(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

// section identifies the part of the manual whose first JSON block is a policy.
type section struct{ page, heading string }

var (
	fullSource      = section{"stores/s3.md", "Source policy"}
	fullDestination = section{"stores/s3.md", "Destination policy"}
	listAndWrite    = section{"guides/remotes.md", "Destination: list and write"}
	writeOnly       = section{"guides/remotes.md", "Destination: write only"}
	readOnly        = section{"guides/remotes.md", "Source: read only"}
)

// block returns the section's first code block in the given language.
func (s section) block(t *testing.T, language string) string {
	t.Helper()
	page, err := os.ReadFile(filepath.Join("../../../../docs", s.page))
	if err != nil {
		t.Fatal(err)
	}
	_, text, _ := strings.Cut(string(page), "# "+s.heading+"\n")
	_, text, _ = strings.Cut(text, "```"+language+"\n")
	text, _, found := strings.Cut(text, "```")
	if !found {
		t.Fatalf("%s has no %s block under %q", s.page, language, s.heading)
	}
	return text
}

// bench is a machine whose user has a policy on the prefix p/ of one bucket, and reaches it through
// a proxy.
type bench struct {
	*treetest.Bench
	server *servers.S3Server
	proxy  *faults.Proxy
	user   servers.User
	bucket string
}

func newBench(t *testing.T, policy section) *bench {
	t.Helper()
	return restrict(t, treetest.NewBench(t), policy)
}

func restrict(t *testing.T, on *treetest.Bench, policy section) *bench {
	t.Helper()
	s := shared.VersityGW(t)
	b := &bench{Bench: on, server: s, user: s.NewRestrictedUser(t), bucket: s.NewBucket(t)}
	b.proxy = faults.Start(t, faults.Target{URL: s.URL, Region: s.Region, AccessKey: s.AccessKey, SecretKey: s.SecretKey})
	s.Attach(t, b.user, b.bucket, b.fill(policy.block(t, "json")))
	b.actAs(b.user)
	return b
}

// fill replaces the manual's placeholders.
func (b *bench) fill(text string) string {
	return strings.NewReplacer("SOURCE-BUCKET", b.bucket, "DESTINATION-BUCKET", b.bucket, "PREFIX", "p").Replace(text)
}

func (b *bench) actAs(u servers.User) {
	for _, prefix := range []string{"BRIGADE_SRC_", "BRIGADE_DST_"} {
		b.Env[prefix+"ACCESS_KEY"], b.Env[prefix+"SECRET_KEY"] = u.AccessKey, u.SecretKey
	}
}

func (b *bench) options() string { return "?region=" + b.server.Region + "&endpoint=" + b.proxy.URL }

func (b *bench) url(path string) string { return "s3://" + b.bucket + "/" + path + b.options() }

// upload copies the source directory to the prefix with full permissions.
func (b *bench) upload() {
	b.T.Helper()
	b.actAs(servers.User{AccessKey: b.server.AccessKey, SecretKey: b.server.SecretKey})
	b.Run(exitcode.OK, "copy", b.Src, b.url("p/"))
	b.actAs(b.user)
}

// stored returns the directory in which the server keeps the objects under the prefix.
func (b *bench) stored() string { return filepath.Join(b.server.Dir, b.bucket, "p") }

// addLarge adds a file that is uploaded in two parts, if the job has the flags in inParts.
func (b *bench) addLarge(fill string) { b.Write("large", strings.Repeat(fill, 6<<20)) }

var inParts = []string{"--set", "multipart.threshold=5MiB", "--set", "multipart.part_size=5MiB"}

// eachFile calls visit with the relative name of each source file.
func (b *bench) eachFile(visit func(name string) error) {
	b.T.Helper()
	err := fs.WalkDir(os.DirFS(b.Src), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		return visit(name)
	})
	if err != nil {
		b.T.Fatal(err)
	}
}

// checkSame checks that dir has the content of every source file.
func (b *bench) checkSame(dir string) {
	b.T.Helper()
	b.eachFile(func(name string) error {
		want, err := os.ReadFile(filepath.Join(b.Src, name))
		if got, readErr := os.ReadFile(filepath.Join(dir, name)); !bytes.Equal(got, want) {
			b.T.Errorf("%s in %s differs from the source (error: %v)", name, dir, readErr)
		}
		return err
	})
}

// shiftUploads makes the server list every object as uploaded at the given offset from now.
func (b *bench) shiftUploads(by time.Duration) {
	b.T.Helper()
	b.eachFile(func(name string) error {
		return os.Chtimes(filepath.Join(b.stored(), name), time.Time{}, time.Now().Add(by))
	})
}

// killDuring runs a command in its own process, and kills it once it has sent a request of kind op.
func (b *bench) killDuring(op s3op.Operation, args ...string) {
	b.T.Helper()
	self, err := os.Executable()
	if err != nil {
		b.T.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(b.T.Context(), treetest.Patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, self, args...)
	cmd.Env = []string{"BRIGADE_TEST_RUN_MAIN=1", "HOME=" + b.Dir}
	for name, value := range b.Env {
		cmd.Env = append(cmd.Env, name+"="+value)
	}
	if err := cmd.Start(); err != nil {
		b.T.Fatal(err)
	}
	if err := errors.Join(b.proxy.Wait(ctx, op, 1), cmd.Process.Kill(), treetest.IgnoreExit(cmd.Wait())); err != nil {
		b.T.Fatalf("kill brigade %q during %v: %v", args, op, err)
	}
}

func deny(ops ...s3op.Operation) faults.Rule {
	return faults.Rule{Ops: ops, Fault: faults.Fault{Status: http.StatusForbidden, Code: "AccessDenied"}}
}

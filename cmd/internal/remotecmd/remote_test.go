//go:build integration

package remotecmd_test

import (
	"context"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/remote"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/test/servers"
)

const fixtures = "../../../internal/remote/foreign/testdata/"

// machine is a user's machine with an S3 server and a bucket.
type machine struct {
	*treetest.Bench
	server *servers.S3Server
	bucket string
}

func newMachine(t *testing.T) *machine {
	t.Helper()
	m := &machine{Bench: treetest.NewBench(t), server: servers.StartVersityGW(t)}
	m.bucket = m.server.NewBucket(t)
	return m
}

// pipe runs a command line with text as its standard input.
func pipe(b *treetest.Bench, text string, code int, args ...string) (stdout, stderr string) {
	b.T.Helper()
	b.App.In = strings.NewReader(text)
	return b.Run(code, args...)
}

// add adds a remote for the server, with the server's own account.
func (m *machine) add(name string) {
	m.T.Helper()
	pipe(m.Bench, m.server.SecretKey+"\n", exitcode.OK,
		"remote", "add", name, "--endpoint", m.server.URL, "--access-key", m.server.AccessKey, "--secret-key", "-")
}

// wantObject fails the test unless the server has the key.
func (m *machine) wantObject(key string) {
	m.T.Helper()
	if _, err := os.Stat(filepath.Join(m.server.Dir, m.bucket, key)); err != nil {
		m.T.Errorf("the server lacks %s: %v", key, err)
	}
}

func writeFile(t *testing.T, path, text string) string {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestRemoteIsALocationInEveryCommand(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.add("s3")
	at := "s3:" + m.bucket + "/a%20b?c/"
	m.Run(exitcode.OK, "plan", m.Src, at)
	m.Run(exitcode.OK, "copy", m.Src, at, "--dry-run")
	m.Run(exitcode.OK, "copy", m.Src, at, "--id", "up")
	m.wantObject("a%20b?c/d/9")
	m.Run(exitcode.OK, "check", m.Src, at)
	for _, args := range [][]string{{"ls", at}, {"import", "--type", "list", at}} {
		out, _ := m.Run(exitcode.OK, args...)
		output.Contains(t, args[0], out, "d/9")
	}
	out, _ := m.Run(exitcode.OK, "ls", "s3:")
	output.Contains(t, "buckets", out, m.bucket)

	report := filepath.Join(m.Dir, "report.jsonl")
	m.Run(exitcode.OK, "ctl", "report", "up", "-o", report)
	m.Run(exitcode.OK, "verify-report", report, "--against", at)

	writeFile(t, filepath.Join(m.server.Dir, m.bucket, "keys.txt"), "d/3\n")
	m.Run(exitcode.OK, "import", at, m.Dst, "--set", "filter.keys_from=s3:"+m.bucket+"/keys.txt")
	if copied, _ := filepath.Glob(filepath.Join(m.Dst, "d", "*")); len(copied) != 1 {
		t.Errorf("the job with a list in the remote copied %v, want only d/3", copied)
	}
	m.Run(exitcode.OK, "import", writeFile(t, filepath.Join(m.Dir, "job.yaml"), fmt.Sprintf("source: {url: %q}\ndestination: {url: %q}\n", at, m.Dst)))
	m.CheckCopied()

	if err := os.Remove(filepath.Join(m.Src, "d", "9")); err != nil {
		t.Fatal(err)
	}
	// A pass never deletes an object that was just written. The server's times are in whole seconds.
	servers.AwaitAge(t, m.server.URL+"/"+m.bucket, 2*time.Second)
	m.Run(exitcode.OK, "sync", m.Src, at, "--yes", "--trash", ".trash/", "--set", "delete.max_share=100%")
	if out, _ := m.Run(exitcode.OK, "ls", at+"d/"); strings.Contains(out, "9") {
		t.Errorf("after sync, the remote still has d/9:\n%s", out)
	}
}

func TestMistakesWithRemotesAreRejected(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	for _, name := range []string{"nas", "twin"} {
		pipe(b, "id\nSECRET\n", exitcode.OK, "remote", "add", name, "--endpoint", "http://127.0.0.1:1", "--access-key", "-", "--secret-key", "-")
	}
	keys := writeFile(t, filepath.Join(b.Dir, "job.yaml"), "source: {url: 'nas:bucket/', access_key: a, secret_key: SECRET}\ndestination: {url: "+b.Dst+"}\n")
	for _, test := range []struct{ line, want string }{
		{"import nas:bucket/a/ twin:bucket/a/b/", "is inside the source"},
		{"import nas:bucket/ s3://bucket/?endpoint=http://localhost:1", "the same location"},
		{"import SRC nas:bucket/?endpoint=http://127.0.0.1:2", "cannot have options"},
		{"import SRC nas:127.0.0.1#/a", "invalid bucket name"},
		{"import SRC nas:", "the bucket is missing"},
		{"import SRC nas:bucket/*", "wildcards are not supported"},
		{"import SRC nass:bucket/", "did you mean nas?"},
		{"import nas:bucket/ SRC --set filter.keys_from=twin:bucket/keys", "only if the source is in the same remote"},
		{"import " + keys, "cannot be used with remote nas"},
		{"remote add new --access-key id --secret-key SECRET", "other users can see"},
		{"remote add new --proxy http://me:SECRET@proxy", "other users can see"},
		{"remote add new --access-key id", "the secret key is missing"},
		{"remote add new --access-key id --secret-key -", "one line for each"},
		{"remote add new --option pathstyle=true", `did you mean "path_style"`},
		{"remote edit nas", "nothing to change"},
		{"remote edit nas --unset regoin", "no setting or option"},
		{"remote edit nas --endpoint http://127.0.0.1:2", "--keep-credentials"},
		{"remote import nas", "exactly one of"},
		{"remote import --rclone " + fixtures + "rclone.conf", "the file has: ali, aws"},
		{"remote import --rclone " + fixtures + "rclone.conf r2 secret", "nothing was imported"},
	} {
		_, errs := b.Run(exitcode.Usage, strings.Fields(strings.ReplaceAll(test.line, "SRC", b.Src))...)
		if !strings.Contains(errs, test.want) || strings.Contains(errs, "SECRET") {
			t.Errorf("brigade %s printed %q, want %q and no secret", test.line, errs, test.want)
		}
	}
	for _, line := range []string{"remote add nas", "remote import --rclone " + fixtures + "rclone.conf r2 nas"} {
		_, errs := b.Run(exitcode.Fatal, strings.Fields(line)...)
		output.Contains(t, line, errs, "nas already exists", "--replace")
	}
	out, _ := b.Run(exitcode.OK, "__complete", "remote", "rm", "")
	if want := "nas\ntwin\n:"; !strings.HasPrefix(out, want) {
		t.Errorf("the completions are %q, want the prefix %q", out, want)
	}
	out, _ = b.Run(exitcode.OK, "__complete", "copy", b.Src, "tw")
	output.Contains(t, "completions", out, "twin:\n")
}

func TestLocalPathsWithAColonKeepTheirMeaning(t *testing.T) {
	b := treetest.NewBench(t)
	t.Chdir(b.Dir)
	b.Run(exitcode.OK, "remote", "add", "backup", "--endpoint", "http://127.0.0.1:1")
	for path, warning := range map[string]string{
		"./backup:old": "", "run-12:30": "", "bakup:2024-photos": "did you mean backup?", "旧的:photos": "no remote is named 旧的",
	} {
		_, errs := b.Run(exitcode.OK, "import", b.Src, path)
		b.Dst = path
		b.CheckCopied()
		if strings.Contains(errs, "warning") != (warning != "") || !strings.Contains(errs, warning) {
			t.Errorf("import to %s printed %q, want the warning %q", path, errs, warning)
		}
	}
}

func TestResumedJobUsesTheCurrentCredentials(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	old := m.server.NewUser(t)
	pipe(m.Bench, old.SecretKey, exitcode.OK, "remote", "add", "nas", "--endpoint", m.server.URL, "--access-key", old.AccessKey, "--secret-key", "-")
	at := "nas:" + m.bucket
	m.Run(exitcode.OK, "import", m.Src, at)
	var writes atomic.Int32
	m.Put = func(ctx context.Context, _ string) error {
		switch writes.Add(1) {
		case 1:
			m.Signals <- os.Interrupt
		case 10: // the pass must not end before the signal is handled
			<-ctx.Done()
			return context.Cause(ctx)
		}
		return nil
	}
	m.Run(exitcode.Interrupted, "import", at, m.Dst, "--id", "down", "--concurrency", "1")
	m.Put = nil

	m.server.RemoveUser(t, old)
	pipe(m.Bench, m.server.SecretKey, exitcode.OK, "remote", "edit", "nas", "--access-key", m.server.AccessKey, "--secret-key", "-")
	m.Env["BRIGADE_SRC_ACCESS_KEY"], m.Env["BRIGADE_SRC_SECRET_KEY"] = old.AccessKey, old.SecretKey
	out, errs := m.Run(exitcode.OK, "import", at, m.Dst, "--id", "down")
	output.Contains(t, "output", out+errs, "resuming pass 1", "BRIGADE_SRC_ACCESS_KEY is ignored")
	m.CheckCopied()

	stored := regexp.MustCompile(`"sealed"|` + old.SecretKey + "|" + m.server.SecretKey)
	err := filepath.WalkDir(m.Dir, func(path string, _ fs.DirEntry, err error) error {
		if data, _ := os.ReadFile(path); stored.Match(data) {
			t.Errorf("%s contains credentials, want none", path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}

	m.Run(exitcode.OK, "remote", "edit", "nas", "--endpoint", "http://127.0.0.1:1", "--keep-credentials")
	_, errs = m.Run(exitcode.Usage, "import", at, m.Dst, "--id", "down")
	output.Contains(t, "stderr", errs, "different configuration", "source was s3://")
}

// front starts a server that passes requests on to the S3 server, unless handle returns true.
func (m *machine) front(handle func(http.ResponseWriter, *http.Request) bool) (endpoint string) {
	m.T.Helper()
	target, err := url.Parse(m.server.URL)
	if err != nil {
		m.T.Fatal(err)
	}
	proxy := httputil.NewSingleHostReverseProxy(target)
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !handle(w, r) {
			proxy.ServeHTTP(w, r)
		}
	}))
	m.T.Cleanup(front.Close)
	return front.URL
}

func TestEachPassUsesTheCurrentCredentials(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	var signer atomic.Value
	endpoint := m.front(func(_ http.ResponseWriter, r *http.Request) bool {
		signer.Store(r.Header.Get("Authorization"))
		return false
	})
	pipe(m.Bench, m.server.SecretKey, exitcode.OK, "remote", "add", "nas", "--endpoint", endpoint, "--access-key", m.server.AccessKey, "--secret-key", "-")
	m.Run(exitcode.OK, "import", m.Src, "nas:"+m.bucket)
	next := m.server.NewUser(t)
	rotate := sync.OnceValue(func() error {
		return m.App.Remotes().Edit(t.Context(), "nas", func(def *remote.Definition) error {
			def.AccessKey, def.SecretKey = remote.Secret(next.AccessKey), remote.Secret(next.SecretKey)
			return nil
		})
	})
	m.Put = func(context.Context, string) error { return rotate() }
	m.Run(exitcode.OK, "import", "nas:"+m.bucket, m.Dst, "--settle")
	output.Contains(t, "the last Authorization header", fmt.Sprint(signer.Load()), "Credential="+next.AccessKey)
	m.CheckCopied()
}

func TestListOnAnotherServerGetsNoCredentialsOfTheRemote(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "machine")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "machine-secret")
	m := newMachine(t)
	m.add("nas")
	var signer atomic.Value
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		signer.Store(r.Header.Get("Authorization"))
		w.WriteHeader(http.StatusForbidden)
	}))
	defer other.Close()
	m.Run(exitcode.Fatal, "import", "nas:"+m.bucket, m.Dst, "--set", "filter.keys_from=s3://lists/keys?endpoint="+other.URL)
	output.Contains(t, "the list's Authorization header", fmt.Sprint(signer.Load()), "Credential=machine/")
}

func TestJobsCannotTouchTheRemotes(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	pipe(b, "SECRET", exitcode.OK, "remote", "add", "nas", "--access-key", "id", "--secret-key", "-")
	config := b.Env["XDG_CONFIG_HOME"]
	writeFile(t, filepath.Join(config, "brigade", "notes"), "notes")
	b.Run(exitcode.OK, "import", config, b.Dst)
	if copied, _ := filepath.Glob(filepath.Join(b.Dst, "brigade", "*")); len(copied) != 1 {
		t.Errorf("the job copied %v, want only the notes", copied)
	}
	b.Write("brigade/remotes.json", "{}")
	b.Write("brigade/remotes.json.key", "key")
	b.Run(exitcode.Failed, "import", b.Src, config, "--retries", "0")
	if def, err := b.App.Remotes().Lookup("nas"); err != nil || def == nil || def.SecretKey != "SECRET" {
		t.Errorf("Lookup() after the job = %v, %v; want the remote", def, err)
	}
}

// TestRemoteAssumesItsRole puts a token service in front of versitygw, which has none.
func TestRemoteAssumesItsRole(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	endpoint := m.front(func(w http.ResponseWriter, r *http.Request) bool {
		switch {
		case r.URL.Path != "/":
			return false
		case r.FormValue("ExternalId") != "partner" || r.FormValue("RoleArn") != "arn:role" || !strings.Contains(r.Header.Get("Authorization"), "=base/"):
			w.WriteHeader(http.StatusForbidden)
			fmt.Fprint(w, "<ErrorResponse><Error><Code>AccessDenied</Code><Message>not trusted</Message></Error></ErrorResponse>")
		default:
			fmt.Fprintf(w, "<AssumeRoleResponse><AssumeRoleResult><Credentials><AccessKeyId>%s</AccessKeyId><SecretAccessKey>%s</SecretAccessKey>"+
				"<SessionToken></SessionToken><Expiration>2999-01-01T00:00:00Z</Expiration></Credentials></AssumeRoleResult></AssumeRoleResponse>",
				m.server.AccessKey, m.server.SecretKey)
		}
		return true
	})
	pipe(m.Bench, "base-secret\r\nstranger\r\n", exitcode.OK, "remote", "add", "nas", "--endpoint", endpoint,
		"--access-key", "base", "--secret-key", "-", "--role-arn", "arn:role", "--role-external-id", "-")
	_, errs := m.Run(exitcode.Fatal, "import", m.Src, "nas:"+m.bucket)
	output.Contains(t, "stderr", errs, "not trusted")
	m.Run(exitcode.OK, "remote", "edit", "nas", "--role-external-id", "file:"+writeFile(t, filepath.Join(m.Dir, "id"), "partner\n"))
	m.Run(exitcode.OK, "import", m.Src, "nas:"+m.bucket)
	m.wantObject("d/0")
}

func TestShowAndListHideSecrets(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	if out, _ := b.Run(exitcode.OK, "remote", "list", "--json"); out != `{"remotes":[]}`+"\n" {
		t.Errorf("remote list --json = %q, want an empty list", out)
	}
	text, err := os.ReadFile(fixtures + "rclone.conf")
	if err != nil {
		t.Fatal(err)
	}
	pipe(b, string(text), exitcode.OK, "remote", "import", "--rclone", "-", "my ceph=ceph")
	for _, line := range []string{"list", "list --json", "show ceph:", "show ceph --json", "edit ceph --region here --json"} {
		out, _ := b.Run(exitcode.OK, strings.Fields("remote "+line)...)
		if !strings.Contains(out, "ceph.example.com") || strings.Contains(out, "SECRET") || strings.Contains(out, "AKIA") {
			t.Errorf("remote %s printed %q, want the endpoint and no secret", line, out)
		}
	}
	b.Run(exitcode.OK, "remote", "edit", "ceph", "--access-key", "env:ID", "--secret-key", "env:KEY", "--unset", "proxy")
	out, _ := b.Run(exitcode.OK, "remote", "show", "ceph")
	if !strings.Contains(out, "env:KEY") || strings.Contains(out, "session-token") || strings.Contains(out, "proxy") {
		t.Errorf("remote show printed %q, want the new key, and neither the old token nor the proxy", out)
	}
}

func TestNewPathThatLooksLikeARemote(t *testing.T) {
	b := treetest.NewBench(t)
	t.Chdir(b.Dir)
	b.Run(exitcode.OK, "remote", "add", "r1", "--endpoint", "http://127.0.0.1:1")
	for path, why := range map[string]string{
		"my ceph:bk1/x/":   `a remote cannot be named "my ceph"`,
		"r2,key=TOKEN:bk1": "connection strings",
		"存储:bk1":           "no remote is named 存储",
		"r1：bk1":           "full-width",
		"r1：照片":            "full-width",
	} {
		for _, args := range [][]string{{"copy", b.Src}, {"sync", b.Src}, {"check", b.Src}, {"ls"}, {"size"}} {
			_, errs := b.Run(exitcode.Usage, append(args, path)...)
			output.Contains(t, args[0], errs, why, "write ./")
			if strings.Contains(errs, "TOKEN") || strings.Contains(errs, "./r2,") {
				t.Errorf("%s printed %q, want no value from the connection string and no shortened path", args[0], errs)
			}
		}
		if strings.Contains(path, "TOKEN") {
			b.Run(exitcode.Usage, "import", b.Src, path)
			continue
		}
		_, errs := b.Run(exitcode.OK, "import", b.Src, path, "--quiet")
		output.Contains(t, "import --quiet", errs, "warning: destination.url: ", why)
		b.Run(exitcode.OK, "ls", path) // The path exists now.
	}
	for _, path := range []string{"./other:bk1", "2026-01-02T03:04:05+08:00", "Part 1: notes", "项目：照片", "new/a:b", "file://" + b.Dir + "/c:d"} {
		if _, errs := b.Run(exitcode.OK, "copy", b.Src, path, "--dry-run"); strings.Contains(errs, "looks like a remote") {
			t.Errorf("copy to %s printed %q, want no warning", path, errs)
		}
	}
}

func TestShowPrintsAFingerprintAsErrorsDo(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.Run(exitcode.OK, "remote", "add", "nas", "--endpoint", "https://127.0.0.1:1", "--fingerprint", "sha256 Fingerprint="+strings.Repeat("AB:", 31)+"AB")
	out, _ := b.Run(exitcode.OK, "remote", "show", "nas")
	output.Contains(t, "remote show", out, " sha256:"+strings.Repeat("ab", 32)+"\n")
}

//go:build integration

package remotecmd_test

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/remote/probe"
	"github.com/bucketbrigade/brigade/test/fakes/fakehttp"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/test/tlstest"
)

// TestPinningWithTheSuggestedFingerprint follows the advice that a user gets for a self-signed
// certificate without alternative names, and then copies through a proxy.
func TestPinningWithTheSuggestedFingerprint(t *testing.T) {
	t.Parallel()
	certFile, keyFile := tlstest.SelfSigned(t, tlstest.WithoutNames).Files(t)
	server := servers.StartVersityGWWith(t, servers.S3Options{CertFile: certFile, KeyFile: keyFile})
	if err := os.Mkdir(filepath.Join(server.Dir, "archive"), 0o700); err != nil {
		t.Fatal(err)
	}
	proxy := tlstest.StartProxy(t, "socks5", nil)
	b := treetest.NewBench(t)
	inFile := func(secret string) string {
		name := filepath.Join(t.TempDir(), "secret")
		if err := os.WriteFile(name, []byte(secret), 0o600); err != nil {
			t.Fatal(err)
		}
		return "file:" + name
	}
	b.Run(exitcode.OK, "remote", "add", "nas", "--endpoint", server.URL, "--access-key", server.AccessKey,
		"--secret-key", inFile(server.SecretKey), "--proxy", inFile(proxy.URL))

	advice := regexp.MustCompile(`no subject alternative names.* --fingerprint (sha256:[0-9a-f]{64})`)
	if _, stderr := b.Run(exitcode.Fatal, "copy", b.Src, "nas:archive/"); !advice.MatchString(stderr) {
		t.Errorf("copy printed %q, want the fingerprint to pin", stderr)
	}
	stdout, _ := b.Run(exitcode.Fatal, "remote", "test", "nas")
	found := advice.FindStringSubmatch(stdout)
	if found == nil {
		t.Fatalf("remote test printed %q, want the fingerprint to pin", stdout)
	}
	b.Run(exitcode.OK, "remote", "edit", "nas", "--fingerprint", found[1], "--keep-credentials")

	stdout, stderr := b.Run(exitcode.OK, "remote", "test", "nas:archive/photos/", "--write", "--json", "--dump", "headers")
	var result probe.Result
	if err := json.Unmarshal([]byte(stdout), &result); err != nil || !result.OK || result.Check(probe.Delete).Status != probe.Passed {
		t.Errorf("remote test --write --json printed %s (%v), want a passed delete check", stdout, err)
	}
	for _, secret := range []string{server.SecretKey, tlstest.ProxyPassword} {
		if strings.Contains(stdout+stderr, secret) {
			t.Errorf("remote test printed the secret %q:\n%s%s", secret, stdout, stderr)
		}
	}
	before := proxy.Requests()
	b.Run(exitcode.OK, "copy", b.Src, "nas:archive/")
	if proxy.Requests() == before {
		t.Error("copy did not use the remote's proxy")
	}
	if stdout, _ := b.Run(exitcode.OK, "ls", "nas:"); !strings.Contains(stdout, "archive") {
		t.Errorf("ls nas: printed %q, want the bucket", stdout)
	}
}

func TestRemoteTestRejectsBadArguments(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.Run(exitcode.OK, "remote", "add", "nas", "--endpoint", "http://"+treetest.ClosedPort(t), "--option", "anonymous=true")
	b.Run(exitcode.Fatal, "remote", "test", "nsa")
	b.Run(exitcode.Usage, "remote", "test", "nas", "--write")
	b.Run(exitcode.Usage, "remote", "test", "nas", "--timeout", "0s")
	b.Run(exitcode.Usage, "remote", "test", "nas://bucket")
}

func TestRemoteTestExitsWith130WhenInterrupted(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	interrupt := sync.OnceFunc(func() { b.Signals <- os.Interrupt })
	endpoint := fakehttp.Start(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		interrupt()
		<-r.Context().Done()
	}))
	pipe(b, "secret", exitcode.OK, "remote", "add", "nas", "--endpoint", endpoint, "--access-key", "id", "--secret-key", "-")
	b.Run(exitcode.Interrupted, "remote", "test", "nas:bucket/", "--timeout", "1h")
}

func TestRemoteWithoutABucketIsShownWithoutOne(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	endpoint := fakehttp.Start(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }))
	pipe(b, "secret", exitcode.OK, "remote", "add", "nas", "--endpoint", endpoint, "--access-key", "id", "--secret-key", "-")
	for _, line := range []string{"remote test nas:", "ls nas:"} {
		out, errs := b.Run(exitcode.Fatal, strings.Fields(line)...)
		output.Contains(t, line, out+errs, "s3:// at "+endpoint)
	}
}

func TestRemoteInVariablesCanBeTested(t *testing.T) {
	t.Parallel()
	server, b := servers.StartVersityGW(t), treetest.NewBench(t)
	for key, value := range map[string]string{
		"TYPE": "s3", "ENDPOINT": server.URL, "ACCESS_KEY_ID": server.AccessKey, "SECRET_ACCESS_KEY": server.SecretKey,
	} {
		b.Env["RCLONE_CONFIG_NAS_"+key] = value
	}
	b.Run(exitcode.OK, "remote", "test", "nas")
}

//go:build integration

package tree_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/fakes/fakehttp"
	"github.com/bucketbrigade/brigade/test/fakes/oss"
)

// TestTokenOutageAtTheStart checks that a copy waits for a token service that is failing before the
// first pass or a later one, but not for a service that refuses.
func TestTokenOutageAtTheStart(t *testing.T) {
	b := treetest.NewBench(t)
	b.App.Stores["oss"] = job.Providers()["oss"]
	server, account, url := oss.Start(t)
	server.NewBucket("bucket")
	server.SetKeys("key", account.SecretKey, "token")
	var status, failures atomic.Int64
	service := fakehttp.Start(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if failures.Add(-1) >= 0 {
			w.WriteHeader(int(status.Load()))
			return
		}
		fmt.Fprintf(w, `{"AccessKeyId":"key","AccessKeySecret":%q,"SecurityToken":"token"}`, account.SecretKey)
	}))
	t.Setenv("HOME", t.TempDir())
	t.Setenv("ALIBABA_CLOUD_ECS_METADATA_DISABLED", "true")
	t.Setenv("ALIBABA_CLOUD_CREDENTIALS_URI", service)
	file := filepath.Join(b.Dir, "job.yaml")
	text := fmt.Sprintf("source: {url: %q}\ndestination: {url: %q}\n", b.Src+"/", "oss://bucket/?region=cn-hangzhou&endpoint="+url)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	args := []string{"import", "--yes", file}
	fails := func(code int64, patience, want string) {
		t.Helper()
		status.Store(code)
		failures.Store(1 << 30)
		if _, stderr := b.Run(exitcode.Fatal, append(args, "--patience", patience)...); !strings.Contains(stderr, want) {
			t.Errorf("with status %d, stderr = %q, want it to contain %q", code, stderr, want)
		}
	}
	fails(http.StatusForbidden, "1h", "403")
	fails(http.StatusServiceUnavailable, "1ms", "exceeds --patience")
	failures.Store(1<<30 - failures.Load() + 1) // outlasts the first attempt to open the job
	if got := b.Document(exitcode.OK, args...).Objects; got.Found != 10 || got.Failed != 0 {
		t.Errorf("objects = %+v, want 10 found and none failed", got)
	}
	fails(http.StatusServiceUnavailable, "1ms", "exceeds --patience")
}

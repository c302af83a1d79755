package tree_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/fakes/oss"
)

// TestSessionInAFileExpires checks that a copy follows a token file that a job file or a remote
// refers to, and explains its wait if the file is not renewed.
func TestSessionInAFileExpires(t *testing.T) {
	for _, name := range []string{"job file", "remote", "not renewed"} {
		t.Run(name, func(t *testing.T) {
			b := treetest.NewBench(t)
			b.App.Stores["oss"] = job.Providers()["oss"]
			server, account, url := oss.Start(t)
			server.NewBucket("bucket")
			write := func(name, text string) string {
				path := filepath.Join(b.Dir, name)
				if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
					t.Error(err)
				}
				return path
			}
			save := func(session string) (key, token string) {
				return "file:" + write("key", session+"-key"), "file:" + write("token", session+"-token")
			}
			key, token := save("first")
			secret := "file:" + write("secret", account.SecretKey)
			server.SetKeys("first-key", account.SecretKey, "first-token")
			expire := sync.OnceFunc(func() {
				if name != "not renewed" {
					save("second")
				}
				server.SetKeys("second-key", account.SecretKey, "second-token")
			})
			server.OnRequest(func(_ http.ResponseWriter, r *http.Request) bool {
				if r.Method == http.MethodPut {
					expire()
				}
				return false
			})
			args := []string{"import", "--yes", write("job.yaml", fmt.Sprintf(
				"source: {url: %q}\ndestination: {url: %q, access_key: %q, secret_key: %q, session_token: %q}\n",
				b.Src+"/", "oss://bucket/?region=cn-hangzhou&endpoint="+url, key, secret, token))}
			switch name {
			case "remote":
				b.Run(exitcode.OK, "remote", "add", "cloud", "--provider", "oss", "--endpoint", url, "--region", "cn-hangzhou",
					"--access-key", key, "--secret-key", secret, "--session-token", token)
				args = []string{"copy", b.Src + "/", "cloud:bucket/"}
			case "not renewed":
				const want = "cannot renew credentials: the session has expired"
				if _, stderr := b.Run(exitcode.Fatal, append(args, "--patience", "1s")...); !strings.Contains(stderr, want) {
					t.Errorf("stderr = %q, want it to contain %q", stderr, want)
				}
				save("second")
			}
			if got := b.Document(exitcode.OK, args...).Objects; got.Found != 10 || got.Failed != 0 {
				t.Errorf("objects = %+v, want 10 found and none failed", got)
			}
		})
	}
}

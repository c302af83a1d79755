//go:build integration

package localcmd_test

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/silence"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/test/servers"
)

func useStoreKeys(b *treetest.Bench, access, secret string) {
	for _, prefix := range []string{"BRIGADE_SRC_", "BRIGADE_DST_"} {
		b.Env[prefix+"ACCESS_KEY"], b.Env[prefix+"SECRET_KEY"] = access, secret
	}
}

func TestNothingFound(t *testing.T) {
	t.Parallel()
	var shared servers.Shared
	t.Cleanup(func() { shared.Stop() })
	gw, n := shared.VersityGW(t), treetest.StartNode(t)
	b, bucket := n.Bench, gw.NewBucket(t)
	useStoreKeys(b, gw.AccessKey, gw.SecretKey)
	at := func(path string) string {
		return "s3://" + bucket + path + "?region=" + gw.Region + "&endpoint=" + gw.URL
	}
	b.Run(exitcode.OK, "rcat", at("/dumps/monday.sql"))
	for _, c := range []struct {
		line, path string
		code       int
		suggestion string
	}{
		{"copy", "/dumps/mondey.sql", exitcode.OK, "/dumps/monday.sql"},
		{"copy -n", "/dupms/monday.sql", exitcode.OK, "/dumps/"},
		{"copyto", "/dumps/Monday.sql", exitcode.Fatal, "/dumps/monday.sql"},
		{"cat", "/dumps/mondey.sql", exitcode.Fatal, "/dumps/monday.sql"},
		{"ls", "/dump/", exitcode.OK, "/dumps/"},
		{"copy", "/inbox/", exitcode.OK, ""},
		{"copy -q --error-on-no-transfer", "/dump/", exitcode.NoTransfer, ""},
		{"copy --error-on-no-transfer", "/dumps/", exitcode.OK, ""},
		{"copy --error-on-no-transfer", "/dumps/", exitcode.NoTransfer, ""},
		{"copy --error-on-no-transfer -n", "/dumps/", exitcode.NoTransfer, ""},
		{"copy --error-on-no-transfer --watch", "/dumps/", exitcode.Usage, ""},
	} {
		args := append(strings.Fields(c.line), at(c.path))
		if strings.HasPrefix(c.line, "copy") {
			args = append(args, b.Dst)
		}
		_, stderr := b.Run(c.code, args...)
		_, rest, _ := strings.Cut(stderr, `did you mean "`+bucket)
		if got, _, _ := strings.Cut(rest, `"`); got != c.suggestion {
			t.Errorf("%s %s printed %q, want the suggestion %q", c.line, c.path, stderr, c.suggestion)
		}
	}

	b.App.Terminals = term.Terminals{In: true, Out: true, Err: true}
	add := func(code int, path, answer string) string {
		b.App.In = strings.NewReader(answer)
		_, stderr := b.Run(code, "ctl", "add", at(path), filepath.Join(b.Dir, "added"))
		return stderr
	}
	output.Contains(t, "stderr", add(exitcode.Fatal, "-typo/", "n\n"), "does not exist", "was not submitted")
	b.App.Terminals.Out = false // Redirecting the output changes no decision.
	add(exitcode.Fatal, "-typo/", "n\n")
	add(exitcode.OK, "-typo/", "y\n")
	add(exitcode.OK, "/inbox/", "n\n")
}

func TestNothingHeard(t *testing.T) {
	t.Parallel()
	for _, line := range []string{"ls", "ls -lq", "ctl status"} {
		t.Run(line, func(t *testing.T) {
			t.Parallel()
			b, args, want := treetest.NewBench(t), strings.Fields(line), line != "ls -lq"
			useStoreKeys(b, "access", "secret")
			deadline := time.Now().Add(silence.Threshold + time.Second)
			if want {
				deadline = deadline.Add(time.Minute)
			}
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				for time.Now().Before(deadline) && !strings.Contains(b.Stderr.String(), "waiting for") {
					time.Sleep(50 * time.Millisecond)
				}
				w.WriteHeader(http.StatusForbidden)
			}))
			defer server.Close()
			if args[0] == "ctl" {
				args = append(args, "--addr", server.URL, "--token-file", b.TokenFile())
			} else {
				args = append(args, "s3://bucket/?region=r&endpoint="+server.URL)
			}
			_, stderr := b.Run(exitcode.Fatal, args...)
			if strings.Contains(stderr, "waiting for "+server.Listener.Addr().String()) != want {
				t.Errorf("stderr = %q, want a notice: %t", stderr, want)
			}
		})
	}
}

func TestNothingBehindALink(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.App.Stores = job.Providers() // The bench's file system has no option for links.
	if err := os.Symlink("gone", filepath.Join(b.Src, "latest")); err != nil {
		t.Fatal(err)
	}
	for flag, want := range map[string]bool{"--yes": true, "--dry-run": true, "--quiet": false} {
		if _, stderr := b.Run(exitcode.OK, "copy", "--copy-links", b.Src, b.Dst, flag); strings.Contains(stderr, `"latest"`) != want {
			t.Errorf("copy %s printed %q, want the link's name: %t", flag, stderr, want)
		}
	}
}

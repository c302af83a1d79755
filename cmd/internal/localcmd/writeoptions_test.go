//go:build integration

package localcmd_test

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	fake "github.com/bucketbrigade/brigade/test/fakes/s3"
	"github.com/bucketbrigade/brigade/test/servers"
)

// policyBench has a real S3 server behind a proxy that plays the part of a bucket policy: it denies
// new objects that lack the ACL bucket-owner-full-control.
type policyBench struct {
	*treetest.Bench
	server           *servers.S3Server
	bucket, endpoint string
	denyCopies       atomic.Bool
	copies           atomic.Int64 // the number of requests for server-side copies
}

// newPolicyBench returns a bench whose source directory includes an object that needs two parts.
func newPolicyBench(t *testing.T) *policyBench {
	t.Helper()
	server := servers.StartVersityGW(t)
	b := &policyBench{Bench: treetest.NewBench(t), server: server, bucket: server.NewBucket(t)}
	target, err := url.Parse(server.URL)
	if err != nil {
		t.Fatal(err)
	}
	proxy := httputil.NewSingleHostReverseProxy(target)
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		query, isCopy := r.URL.Query(), r.Header.Get("X-Amz-Copy-Source") != ""
		creates := r.Method == http.MethodPut && !query.Has("uploadId") || r.Method == http.MethodPost && query.Has("uploads")
		if isCopy {
			b.copies.Add(1)
		}
		if isCopy && b.denyCopies.Load() || creates && r.Header.Get("X-Amz-Acl") != "bucket-owner-full-control" {
			http.Error(w, "<Error><Code>AccessDenied</Code><Message>Access Denied</Message></Error>", http.StatusForbidden)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(front.Close)
	b.endpoint = front.URL
	for _, side := range []string{"SRC", "DST"} {
		b.Env["BRIGADE_"+side+"_ACCESS_KEY"], b.Env["BRIGADE_"+side+"_SECRET_KEY"] = server.AccessKey, server.SecretKey
	}
	b.Write("large", strings.Repeat("x", 6<<20))
	return b
}

func (b *policyBench) at(prefix string) string {
	return "s3://" + b.bucket + "/" + prefix + "?region=us-east-1&acl=bucket-owner-full-control&endpoint=" + b.endpoint
}

// importInParts runs an import that uses multipart uploads from 5 MiB, and returns its output.
func importInParts(b *treetest.Bench, args ...string) string {
	b.T.Helper()
	stdout, stderr := b.Run(exitcode.OK, append([]string{"import", "--yes", "--set=multipart.threshold=5MiB", "--set=multipart.part_size=5MiB"}, args...)...)
	return stdout + stderr
}

func TestCopiesUnderARestrictivePolicy(t *testing.T) {
	t.Parallel()
	b := newPolicyBench(t)
	importInParts(b.Bench, b.Src, b.at("from/"))
	b.server.Tag(t, b.bucket, "from/d/1", "team", "a")
	for _, c := range []struct {
		prefix, serverSide string
		denied, tried      bool
	}{
		{"allowed/", "true", false, true}, {"denied/", "true", true, true}, {"off/", "false", false, false},
	} {
		b.denyCopies.Store(c.denied)
		b.copies.Store(0)
		set := "--set=server_side_copy=" + c.serverSide
		out := importInParts(b.Bench, b.at("from/"), b.at(c.prefix), set)
		streamed := c.denied || !c.tried // Only a server-side copy keeps tags that the job does not ask for.
		if lost := strings.Contains(out, "1 object was copied with some metadata not preserved"); lost != streamed {
			t.Errorf("%s: reported lost tags = %v, want %v; output:\n%s", c.prefix, lost, streamed, out)
		}
		b.Run(exitcode.OK, "check", b.Src, b.at(c.prefix))

		// This pass backs up d/0 and moves the large object to the trash.
		other := t.TempDir()
		if err := os.CopyFS(other, os.DirFS(b.Src)); err != nil {
			t.Fatal(err)
		}
		if err := os.Remove(filepath.Join(other, "large")); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(other, "d", "0"), []byte("changed"), 0o600); err != nil {
			t.Fatal(err)
		}
		importInParts(b.Bench, other, b.at(c.prefix), set, "--set=delete.mode=apply", "--set=delete.max_share=100%", "--backup-dir=.old")
		if tried := b.copies.Load() > 0; tried != c.tried {
			t.Errorf("%s: tried server-side copies = %v, want %v", c.prefix, tried, c.tried)
		}
	}
}

func TestKMSObjectsAreVerifiedAndNotCopiedAgain(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.Write("large", strings.Repeat("x", 6<<20))
	server, endpoint := fake.Start(t, fake.Habits{Encrypted: true})
	var writes atomic.Int64
	server.OnRequest(func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Header.Get("X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id") == "alias/archive" {
			writes.Add(1)
		}
		return false
	})
	b.Env["BRIGADE_DST_ACCESS_KEY"], b.Env["BRIGADE_DST_SECRET_KEY"] = "access", "secret"
	dst := "s3://bucket/?region=us-east-1&sse_kms_key_id=alias/archive&endpoint=" + endpoint
	for pass := range 2 {
		importInParts(b, b.Src, dst)
		if got := writes.Load(); got != 11 {
			t.Errorf("after pass %d, %d objects were written with the key, want 11", pass+1, got)
		}
	}
	b.Run(exitcode.OK, "check", b.Src, dst)
}

//go:build integration

package localcmd_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/test/servers"
)

// B2 rejects x-amz-tagging with InvalidArgument (https://github.com/Intrinsec/s3proxy/issues/34). That it
// treats PutObjectTagging alike is our guess.
func TestDestinationRejectsTags(t *testing.T) {
	t.Parallel()
	const versions = 8
	src, dst := servers.StartMinIO(t), servers.StartMinIO(t)
	target, err := url.Parse(dst.URL)
	mustSucceed(t, err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	var rejected atomic.Int32
	var accepts atomic.Bool
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if accepts.Load() || r.Header.Get("X-Amz-Tagging") == "" && (r.Method != http.MethodPut || !r.URL.Query().Has("tagging")) {
			proxy.ServeHTTP(w, r)
			return
		}
		rejected.Add(1)
		w.WriteHeader(http.StatusBadRequest)
		fmt.Fprint(w, "<Error><Code>InvalidArgument</Code><Message>Unsupported header 'x-amz-tagging'</Message></Error>")
	}))
	t.Cleanup(front.Close)
	old, fresh, ctx := account.New(src), account.New(dst), t.Context()
	for bucket, kind := range map[string]account.Kind{"plain": account.Unversioned, "history": account.Enabled, "move": account.Unversioned} {
		b := moveBench(t)
		from, to := serverPair(b, src, dst, bucket)
		to = strings.Replace(to, dst.URL, front.URL, 1)
		mustSucceed(t, old.CreateBucket(ctx, bucket, kind))
		mustSucceed(t, fresh.CreateBucket(ctx, bucket, account.Enabled))
		for i := range versions {
			_, err := old.Put(ctx, bucket, "k", account.Object{Data: fmt.Append(nil, i), Tags: map[string]string{"team": "web"}})
			mustSucceed(t, err)
		}
		rejected.Store(0)
		again := 0
		if bucket == "move" {
			again = 1 // The second move tries to complete the copy.
			for range 2 {
				b.Run(exitcode.Failed, "move", from, to, atOnce, "--yes", "--set=preserve.tags=true", "--set=unsupported=skip")
			}
		} else {
			out, log := b.Run(exitcode.OK, "migrate", from, to, "--yes")
			if n := rejected.Load(); n >= versions || strings.Contains(out+log, "remove it there") {
				t.Errorf("%s: migrate had %d rejections and printed:\n%s\nwant fewer than %d, and no advice to remove versioning", bucket, n, out+log, versions)
			}
			output.Contains(t, "the list", out+log, "tags of")
			out, log = b.Run(exitcode.OK, "migrate", from, to, "--final", "--yes", "-o", filepath.Join(b.Dir, "report.html"))
			output.Contains(t, "the final list", out+log, "tags of")
		}
		want, err := old.List(ctx, bucket)
		mustSucceed(t, err)
		if got, err := fresh.List(ctx, bucket); err != nil || len(want["k"]) == 0 || len(got["k"]) != len(want["k"])+again {
			t.Errorf("%s: the destination has %v (%v) and the source %v, want the same versions on both sides", bucket, got, err, want)
		}
	}

	for bucket, kind := range map[string]account.Kind{"public": account.Unversioned, "public-history": account.Enabled} {
		b := moveBench(t)
		from, to := serverPair(b, src, dst, bucket)
		to = strings.Replace(to, dst.URL, front.URL, 1)
		mustSucceed(t, old.CreateBucket(ctx, bucket, kind))
		reads := `"Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::` + bucket + `/*"`
		policy := `{"Version":"2012-10-17","Statement":[{"Effect":"Allow",` + reads + `},{"Effect":"Deny",` + reads +
			`,"Condition":{"StringEquals":{"s3:ExistingObjectTag/private":"yes"}}}]}`
		_, err := old.S3.PutBucketPolicy(ctx, &s3.PutBucketPolicyInput{Bucket: &bucket, Policy: &policy})
		mustSucceed(t, err)
		put := func(key string) {
			_, err := old.Put(ctx, bucket, key, account.Object{Data: []byte("x"), Tags: map[string]string{"private": "yes"}})
			mustSucceed(t, err)
		}
		put("a")
		_, log := b.Run(exitcode.OK, "migrate", from, to, "--yes", "-q")
		output.Contains(t, "the warnings", log, "did not store some objects' tags")
		for _, want := range []bool{false, true} {
			accepts.Store(want)
			args := []string{"migrate", from, to, "--final", "--yes", "-o", filepath.Join(t.TempDir(), "report.html")}
			if want {
				args = append(args, "--release") // The first cutover protects the copies' tags.
			}
			out, log := b.Run(exitcode.OK, args...)
			if _, err := fresh.S3.GetBucketPolicy(ctx, &s3.GetBucketPolicyInput{Bucket: &bucket}); (err == nil) != want {
				t.Fatalf("%s: GetBucketPolicy() = %v, want a policy = %v:\n%s", bucket, err, want, out+log)
			}
		}

		// The installed policy would publish a copy without its tags.
		accepts.Store(false)
		put("b")
		out, log := b.Run(exitcode.Failed, "migrate", from, to, "--yes")
		output.Contains(t, "the failure", out+log, "bucket policy depends on tags")
		if got, err := fresh.List(ctx, bucket); err != nil || len(got) != 1 {
			t.Errorf("%s: the destination has %v (%v), want only the first object", bucket, got, err)
		}
	}
}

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
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// A proxy hides that the destination is MinIO. Dropping the conditions imitates Garage 2.2, which accepts
// them and overwrites the object. Status 501 is what package fakes/s3 documents for NoConditions.
func TestMigrateListsIgnoredConditions(t *testing.T) {
	t.Parallel()
	src, dst := servers.StartMinIO(t), servers.StartMinIO(t)
	old, fresh := account.New(src), account.New(dst)
	target, err := url.Parse(dst.URL)
	mustSucceed(t, err)
	const create, replace, unchecked = "(If-None-Match): not supported", "(If-Match): not supported", "conditional creation (If-None-Match)"
	both := []string{"If-None-Match", "If-Match"}
	for bucket, c := range map[string]struct {
		kind            account.Kind
		drops           []string
		rejects, locked bool
		deniesDeletion  bool
		want            []string
		writes          int32
	}{
		"enforced":    {writes: 3},
		"ignored":     {drops: both, want: []string{create, replace, "Delta Lake"}, writes: 3},
		"half":        {drops: both[1:], want: []string{replace}, writes: 3},
		"rejected":    {rejects: true, want: []string{create, replace}, writes: 3},
		"versioned":   {kind: account.Enabled, drops: both, want: []string{create, replace}, writes: 3},
		"locked":      {locked: true, drops: both, want: []string{unchecked}},
		"undeletable": {deniesDeletion: true, drops: both, want: []string{unchecked}},
		"unremovable": {kind: account.Enabled, deniesDeletion: true, drops: both, want: []string{unchecked}},
	} {
		t.Run(bucket, func(t *testing.T) {
			ctx := t.Context()
			var writes atomic.Int32
			proxy := httputil.NewSingleHostReverseProxy(target)
			proxy.ModifyResponse = func(r *http.Response) error {
				r.Header.Set("Server", "other")
				r.Header.Del("X-Amz-Request-Id")
				return nil
			}
			front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				isProbe := store.IsTemporary(r.URL.Path) && !r.URL.Query().Has("tagging")
				if isProbe && r.Method == http.MethodPut {
					writes.Add(1)
				}
				conditional := r.Header.Get(both[0])+r.Header.Get(both[1]) != ""
				switch {
				case c.deniesDeletion && r.Method == http.MethodDelete:
					w.WriteHeader(http.StatusForbidden)
					fmt.Fprint(w, "<Error><Code>AccessDenied</Code></Error>")
					return
				case c.rejects && conditional && r.Method == http.MethodPut:
					w.WriteHeader(http.StatusNotImplemented)
					fmt.Fprint(w, "<Error><Code>NotImplemented</Code></Error>")
					return
				}
				for _, name := range c.drops {
					if isProbe && r.Header.Get(name) != "" {
						overwrite(w, r, fresh, bucket)
						return
					}
				}
				proxy.ServeHTTP(w, r)
			}))
			t.Cleanup(front.Close)
			b := moveBench(t)
			from, to := serverPair(b, src, dst, bucket)
			to = strings.Replace(to, dst.URL, front.URL, 1)
			mustSucceed(t, old.CreateBucket(ctx, bucket, c.kind))
			if c.locked {
				createLockingBucket(t, fresh, bucket)
			}
			b.Run(exitcode.OK, "migrate", from, to, "--dry-run")
			if n := writes.Load(); n > 0 {
				t.Errorf("a dry run wrote %d test objects, want none", n)
			}
			var first int32
			for i, more := range [][]string{nil, nil, {"--final", "-o", filepath.Join(b.Dir, "report.html")}} {
				out, log := b.Run(exitcode.OK, append([]string{"migrate", from, to, "--yes"}, more...)...)
				for _, text := range c.want {
					if !strings.Contains(out+log, text) {
						t.Errorf("run %d does not print %q:\n%s", i, text, log+out)
					}
				}
				if got, want := strings.Count(out+log, "Match): not supported") > 0, c.writes > 0 && c.want != nil; got != want {
					t.Errorf("run %d lists a missing condition = %t, want %t:\n%s", i, got, want, log+out)
				}
				if i == 0 {
					first = writes.Load()
				}
			}
			if n := writes.Load(); n != first || n > c.writes {
				t.Errorf("the first run sent %d test writes and all runs %d, want at most %d, all in the first", first, n, c.writes)
			}
			if left, err := fresh.List(ctx, bucket); err != nil || len(left) > 0 {
				t.Errorf("the destination has %v (%v), want no version and no marker", left, err)
			}
		})
	}
}

// overwrite performs the write r without its condition, which is signed and so cannot just be removed.
func overwrite(w http.ResponseWriter, r *http.Request, to *account.Client, bucket string) {
	key := strings.TrimPrefix(r.URL.Path, "/"+bucket+"/")
	if _, err := to.Put(r.Context(), bucket, key, account.Object{Data: []byte("x")}); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
	}
}

// createLockingBucket creates a bucket with a default retention.
func createLockingBucket(t *testing.T, c *account.Client, bucket string) {
	t.Helper()
	_, err := c.S3.CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: &bucket, ObjectLockEnabledForBucket: new(true)})
	mustSucceed(t, err)
	retention := &types.DefaultRetention{Mode: types.ObjectLockRetentionModeCompliance, Days: new(int32(1))}
	_, err = c.S3.PutObjectLockConfiguration(t.Context(), &s3.PutObjectLockConfigurationInput{
		Bucket: &bucket,
		ObjectLockConfiguration: &types.ObjectLockConfiguration{
			ObjectLockEnabled: types.ObjectLockEnabledEnabled, Rule: &types.ObjectLockRule{DefaultRetention: retention},
		},
	})
	mustSucceed(t, err)
}

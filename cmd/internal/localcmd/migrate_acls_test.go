package localcmd_test

import (
	"crypto/md5"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/fakes/memory"
	fakeoss "github.com/bucketbrigade/brigade/test/fakes/oss"
)

func TestPublicObjectsAreListedAndPreservedLater(t *testing.T) {
	for _, c := range []struct{ command, versioning string }{{"migrate", ""}, {"migrate", "Enabled"}, {"copy", ""}} {
		t.Run(c.command+c.versioning, func(t *testing.T) {
			t.Chdir(t.TempDir()) // migrate writes its report there.
			b := treetest.NewBench(t)
			b.App.Stores = job.Providers()
			var requests atomic.Int32 // for the ACLs of objects
			start := func(side string) (*memory.Bucket, string) {
				s := fakeoss.New(fakeoss.Options{AccessKey: "key", SecretKey: "secret"})
				front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					if r.URL.Query().Has("acl") && strings.Contains(r.URL.Path, ".") {
						requests.Add(1)
					}
					s.ServeHTTP(w, r)
				}))
				t.Cleanup(front.Close)
				b.Env["BRIGADE_"+side+"_ACCESS_KEY"], b.Env["BRIGADE_"+side+"_SECRET_KEY"] = "key", "secret"
				bucket := s.NewBucket("bucket")
				if c.versioning != "" {
					bucket.SetVersioning(c.versioning)
				}
				return bucket, "oss://bucket/?region=cn-hangzhou&endpoint=" + url.QueryEscape(front.URL)
			}
			source, from := start("SRC")
			copies, to := start("DST")
			acls := map[string]string{"img/logo.png": "public-read", "docs/a.txt": "", "docs/secret.txt": "private"}
			for key, acl := range acls {
				o := &memory.Object{
					Key: key, Data: []byte(key), ETag: fmt.Sprintf("%X", md5.Sum([]byte(key))), Header: http.Header{},
					Type: "Normal", Class: "Standard", ACL: acl, Modified: time.Now().Add(-time.Hour),
				}
				if err := source.Put(o, nil); err != nil {
					t.Fatal(err)
				}
			}
			run := func(listed, asks bool, more ...string) {
				t.Helper()
				requests.Store(0)
				out, log := b.Run(exitcode.OK, append([]string{c.command, from, to, "--yes"}, more...)...)
				if got := strings.Contains(out+log, "1 of 3 sampled, such as img/logo.png"); got != listed {
					t.Errorf("with %q, the public object is listed = %t, want %t:\n%s", more, got, listed, log+out)
				}
				if n := requests.Load(); (n > 0) != asks {
					t.Errorf("with %q, the run sent %d requests for ACLs, want some = %t", more, n, asks)
				}
			}
			migrates := c.command == "migrate"
			run(migrates, migrates)
			run(migrates, false)
			before := *copies.Get("img/logo.png")
			run(false, true, "--set=preserve.acl=true")
			for key, want := range acls {
				if got := copies.Get(key).ACL; got != want {
					t.Errorf("the copy of %s has the ACL %q, want %q", key, got, want)
				}
			}
			if now := copies.Get("img/logo.png"); now.Version != before.Version || !now.Modified.Equal(before.Modified) {
				t.Error("the object was copied again, want its ACL changed in place")
			}
			run(false, false, "--set=preserve.acl=true")
		})
	}
}

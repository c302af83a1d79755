//go:build integration

package e2e_test

import (
	"crypto/md5"
	"encoding/hex"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/qiniu/go-sdk/v7/auth"
	"github.com/qiniu/go-sdk/v7/storage"

	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/driver"
	fake "github.com/bucketbrigade/brigade/test/fakes/kodo"
)

// kodoBucket is a bucket on a server that verifies signatures, as the binary and the vendor's own client see it.
type kodoBucket struct {
	server      *fake.Server
	account     fake.Options
	name        string
	url, domain string
}

func newKodoBucket(t *testing.T) *kodoBucket {
	t.Helper()
	b := &kodoBucket{name: "brigade-test"}
	b.server, b.account, b.url = fake.Start(t)
	b.server.NewBucket(b.name)
	b.domain = b.server.StartDomain(t, b.name)
	return b
}

// location is the bucket's URL for the binary, with options on top.
func (b *kodoBucket) location(prefix string, options ...string) string {
	q := append([]string{"endpoint=" + url.QueryEscape(b.url), "domain=" + url.QueryEscape(b.domain)}, options...)
	return "kodo://" + b.name + "/" + prefix + "?" + strings.Join(q, "&")
}

// env holds the account for sides "SRC" and "DST".
func (b *kodoBucket) env(sides ...string) []string {
	return driver.Credentials(b.account.AccessKey, b.account.SecretKey, sides...)
}

// onRequest has a function see the requests first.
func (b *kodoBucket) onRequest(hook func(w http.ResponseWriter, r *http.Request) bool) {
	b.server.OnRequest(hook)
}

// client is the vendor's own.
func (b *kodoBucket) client() (*storage.BucketManager, *auth.Credentials) {
	mac := auth.New(b.account.AccessKey, b.account.SecretKey)
	return storage.NewBucketManager(mac, &storage.Config{RsHost: b.url, RsfHost: b.url}), mac
}

// holdings reads all objects under a prefix by the vendor's client.
func (b *kodoBucket) holdings(t *testing.T, prefix string) map[string]object {
	t.Helper()
	c, mac := b.client()
	all := map[string]object{}
	marker := ""
	for {
		items, _, next, more, err := c.ListFiles(b.name, prefix, "", marker, 1000)
		if err != nil {
			t.Fatalf("list objects: %v", err)
		}
		for _, o := range items {
			resp, err := http.Get(storage.MakePrivateURLv2(mac, b.domain, o.Key, time.Now().Add(time.Hour).Unix()))
			if err != nil {
				t.Fatalf("get %q: %v", o.Key, err)
			}
			h := md5.New()
			n, err := io.Copy(h, resp.Body)
			_ = resp.Body.Close()
			if err != nil || resp.StatusCode != http.StatusOK {
				t.Fatalf("GET %q = %s, %v; want 200", o.Key, resp.Status, err)
			}
			all[strings.TrimPrefix(o.Key, prefix)] = object{n, hex.EncodeToString(h.Sum(nil))}
		}
		if marker = next; !more {
			return all
		}
	}
}

// isKodoUpload tells requests that carry content: forms, and parts of uploads.
func isKodoUpload(r *http.Request) bool {
	return r.Method == http.MethodPut || r.Method == http.MethodPost && r.URL.Path == "/"
}

func (b *kodoBucket) handler() http.Handler { return b.server }

func (b *kodoBucket) checkLargeObject(t *testing.T, key string) {
	held := b.server.NewBucket(b.name)
	wantUploads(t, held)
	if o := held.Get(key); o == nil || o.Header.Get("X-Qn-Meta-Mtime") == "" || o.ETag[0] != 'l' {
		t.Errorf("the large file has hash %s, which is not that of its content, and metadata %v", o.ETag, o.Header)
	}
}

func (b *kodoBucket) seed(t *testing.T) {
	source := filepath.Join(t.TempDir(), "source")
	writeFile(t, filepath.Join(source, "a b+"), 1000, 1)
	writeFile(t, filepath.Join(source, "big"), bigFile, 3)
	up := command{env: b.env("DST")}
	up.run(t, "import", source, b.location("from/"), "--yes").want(t, 0)
}

func (b *kodoBucket) classify(r *http.Request) requestKind {
	switch {
	case strings.HasPrefix(r.URL.Path, "/copy/"):
		return serverCopy
	case isKodoUpload(r), "http://"+r.Host == b.domain && r.Method == http.MethodGet:
		return contentTransfer
	}
	return otherRequest
}

// checkCopy checks that another run finds the copies equal. The caller counts its requests.
func (b *kodoBucket) checkCopy(t *testing.T, _ string) {
	again := command{env: b.env("SRC", "DST")}
	again.run(t, "import", b.location("from/"), b.location("to/"), "--yes").want(t, 0)
}

func (b *kodoBucket) watchUpload(t *testing.T, key string) (parts func() int, check func()) {
	held := b.server.NewBucket(b.name)
	return func() int { return partsOf(held, key) }, func() { wantUploads(t, held) }
}

// What was uploaded in parts of 4 MiB, as the vendor's tools do it, has the hash of its content: damage is found on reading, in
// whatever parts that is done.
func TestKodoDamageIsFoundOnReading(t *testing.T) {
	busy.Parallel(t)
	b, dir := newKodoBucket(t), filepath.Join(t.TempDir(), "source")
	writeFile(t, filepath.Join(dir, "big"), bigFile, 3)
	_, mac := b.client()
	policy := storage.PutPolicy{Scope: b.name + ":in/big"}
	err := storage.NewResumeUploaderV2(&storage.Config{UpHost: b.url}).PutFile(t.Context(), nil, policy.UploadToken(mac), "in/big",
		filepath.Join(dir, "big"), &storage.RputV2Extra{UpHost: b.url})
	if err != nil {
		t.Fatal(err)
	}
	to := newKodoBucket(t)
	for name, where := range map[string]string{"a folder": filepath.Join(t.TempDir(), "back"), "a bucket": to.location("")} {
		var damaged atomic.Int64
		b.server.OnRequest(func(w http.ResponseWriter, r *http.Request) bool {
			if "http://"+r.Host != b.domain || !strings.HasPrefix(r.Header.Get("Range"), "bytes=33554432-") || damaged.Load() > 0 {
				return false
			}
			damaged.Add(1)
			rec := httptest.NewRecorder()
			b.server.ServeHTTP(rec, r)
			for field, v := range rec.Header() {
				w.Header()[field] = v
			}
			w.WriteHeader(rec.Code)
			data := rec.Body.Bytes()
			data[1000] ^= 1
			_, _ = w.Write(data)
			return true
		})
		c := command{env: append(b.env("SRC"), to.env("DST")...)}
		c.run(t, "import", b.location("in/"), where, "--yes").want(t, 0)
		if damaged.Load() != 1 {
			t.Errorf("to %s: %d answers were damaged", name, damaged.Load())
		}
		b.server.OnRequest(nil)
		if name == "a folder" {
			diff(t, dir, where)
		} else {
			same(t, to.holdings(t, ""), holdings(t, dir))
		}
	}
}

// Every refusal is one line that says which side, what the vendor's code and request ID are, and what to do.
func TestBadInputOfKodo(t *testing.T) {
	busy.Parallel(t)
	to := func(change func(*kodoBucket), options ...string) func(*testing.T, *command) []string {
		return importTo(newKodoBucket, change, options...)
	}
	none := func(*kodoBucket) {}
	for _, b := range []bad{
		{"wrong secret key", to(func(b *kodoBucket) { b.account.SecretKey = "wrong" }), 1, `destination kodo://.*bad token \(401\).*request reqid.*secret key`},
		{"wrong access key", to(func(b *kodoBucket) { b.account.AccessKey = "wrong" }), 1, `destination.*401.*request.*access key`},
		{"missing bucket", to(func(b *kodoBucket) { b.name = "no-such-bucket" }), 1, `destination.*631.*check the bucket name`},
		{"bucket elsewhere", to(func(b *kodoBucket) { b.name = "far-away"; b.server.NewBucketIn("far-away", "z2") }), 1, `destination.*up-z2.qiniup.com.*set region=`},
		{"no domain", func(t *testing.T, c *command) []string {
			b := newKodoBucket(t)
			b.server.NewBucket("lonely")
			c.env = b.env("SRC")
			return []string{"import", "kodo://lonely/?endpoint=" + url.QueryEscape(b.url), filepath.Join(t.TempDir(), "to")}
		}, 1, `source.*no download domain.*domain=`},
		{"no credentials", withEnv(to(none), true, "QINIU_ACCESS_KEY=", "QINIU_SECRET_KEY="), 1, `destination.*credentials`},
		{"session token", withEnv(to(none), false, "BRIGADE_DST_SESSION_TOKEN=x"), 1, `destination.*session tokens are not supported`},
		{"unknown option", to(none, "regoin=x"), 2, `did you mean "region"`},
		{"endpoint of S3", importAt("kodo://photos/?endpoint=s3-cn-east-1.qiniucs.com"), 2, `use it with s3://photos/`},
	} {
		t.Run(b.name, b.refuse)
	}
}

//go:build integration

package e2e_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"cloud.google.com/go/storage"
	"github.com/google/go-cmp/cmp"
	"google.golang.org/api/iterator"
	"google.golang.org/api/option"

	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/fakes/gcs"
	"github.com/bucketbrigade/brigade/test/servers"
)

// gsBucket is a bucket of Cloud Storage, as the binary and the vendor's own client see it.
type gsBucket struct {
	front  *gcs.Server // checks tokens and takes parts; fake-gcs-server is behind it
	behind *servers.GCSServer
	name   string
	email  string
	key    string
	client *storage.BucketHandle
}

func newGSBucket(t *testing.T) *gsBucket {
	t.Helper()
	b := &gsBucket{behind: servers.StartFakeGCS(t)}
	b.front, b.name = gcs.Start(t, b.behind), b.behind.NewBucket(t)
	b.email, b.key = b.front.Email(), b.front.Key(t)
	client, err := storage.NewClient(t.Context(), option.WithEndpoint(b.behind.URL+"/storage/v1/"), option.WithoutAuthentication())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = client.Close() })
	b.client = client.Bucket(b.name)
	return b
}

// location is the bucket's URL for the binary, with options on top.
func (b *gsBucket) location(prefix string, options ...string) string {
	q := append([]string{"endpoint=" + url.QueryEscape(b.front.URL), "multipart=true"}, options...)
	return "gs://" + b.name + "/" + prefix + "?" + strings.Join(q, "&")
}

// env holds the account for sides "SRC" and "DST".
func (b *gsBucket) env(sides ...string) []string { return driver.Credentials(b.email, b.key, sides...) }

// onRequest has a function see the requests first.
func (b *gsBucket) onRequest(hook func(w http.ResponseWriter, r *http.Request) bool) {
	b.front.OnRequest(hook)
}

// holdings reads all objects under a prefix by the vendor's client, which checks their CRC32C.
func (b *gsBucket) holdings(t *testing.T, prefix string) map[string]object {
	t.Helper()
	all := map[string]object{}
	for it := b.client.Objects(context.Background(), &storage.Query{Prefix: prefix}); ; {
		o, err := it.Next()
		if errors.Is(err, iterator.Done) {
			return all
		}
		if err != nil {
			t.Fatalf("list objects: %v", err)
		}
		r, err := b.client.Object(o.Name).NewReader(context.Background())
		if err != nil {
			t.Fatalf("get %q: %v", o.Name, err)
		}
		all[strings.TrimPrefix(o.Name, prefix)] = objectOf(t, o.Name, r)
	}
}

func (b *gsBucket) handler() http.Handler { return b.front }

func isGSUpload(r *http.Request) bool { return isPut(r) || strings.HasPrefix(r.URL.Path, "/upload/") }

func (b *gsBucket) attrs(t *testing.T, key string) *storage.ObjectAttrs {
	t.Helper()
	a, err := b.client.Object(key).Attrs(t.Context())
	if err != nil {
		t.Fatalf("attributes of %q: %v", key, err)
	}
	return a
}

func (b *gsBucket) wantNoUploads(t *testing.T) {
	t.Helper()
	if open := b.front.Uploads(b.name); len(open) != 0 {
		t.Errorf("uploads left open: %q", open)
	}
}

func (b *gsBucket) checkLargeObject(t *testing.T, key string) {
	if a := b.attrs(t, key); a.Metadata["mtime"] == "" {
		t.Errorf("the large file: %+v", a)
	}
	b.wantNoUploads(t)
}

func (b *gsBucket) checkPage(t *testing.T, key string) {
	a, want := b.attrs(t, key), pageHeaders()
	want.Expires = "" // Cloud Storage has no such field.
	got := headers{a.ContentType, a.CacheControl, a.ContentDisposition, a.ContentEncoding, a.ContentLanguage, "", a.Metadata}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("metadata at Cloud Storage:\n%s", diff)
	}
}

func (b *gsBucket) seed(t *testing.T) {
	w := b.client.Object("from/a b+").NewWriter(t.Context())
	w.Metadata = map[string]string{"k": "v"}
	if _, err := io.WriteString(w, "content"); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
}

func (b *gsBucket) classify(r *http.Request) requestKind {
	isRead := r.Method == http.MethodGet && strings.HasPrefix(r.URL.Path, "/"+b.name+"/") && !r.URL.Query().Has("uploads")
	switch {
	case strings.Contains(r.URL.Path, "/rewriteTo/"):
		return serverCopy
	case isRead, isGSUpload(r):
		return contentTransfer
	}
	return otherRequest
}

func (b *gsBucket) checkCopy(t *testing.T, key string) {
	if a := b.attrs(t, key); a.Metadata["k"] != "v" {
		t.Errorf("metadata of the copy: %+v", a)
	}
}

func (b *gsBucket) watchUpload(t *testing.T, _ string) (parts func() int, check func()) {
	return func() int { return b.front.Parts(b.name) }, func() { b.wantNoUploads(t) }
}

// gsEmulator reaches the bucket without the front, so it has no multipart uploads and needs no credentials.
type gsEmulator struct{ *gsBucket }

func newGSEmulator(t *testing.T) gsEmulator { return gsEmulator{newGSBucket(t)} }

func (b gsEmulator) location(prefix string, _ ...string) string {
	return "gs://" + b.name + "/" + prefix
}

func (b gsEmulator) env(...string) []string {
	return []string{"STORAGE_EMULATOR_HOST=" + strings.TrimPrefix(b.behind.URL, "http://")}
}

// Every refusal is one line that says which side, what is wrong, and what to do; none shows a secret.
func TestBadInputOfGS(t *testing.T) {
	busy.Parallel(t)
	to := func(change func(*gsBucket), options ...string) func(*testing.T, *command) []string {
		return importTo(newGSBucket, change, options...)
	}
	for _, b := range []bad{
		{"deleted key", to(func(b *gsBucket) { b.front.DeleteKey() }), 1, `destination gs://.*Invalid JWT Signature.*create a new one`},
		{"no JSON", to(func(b *gsBucket) { b.key = "{" }), 1, `secret_key is not a valid JSON key`},
		{"HMAC keys", to(func(b *gsBucket) { b.email, b.key = "GOOG1EXAMPLE", "x" }), 1, `s3://BUCKET\?endpoint=https://storage.googleapis.com`},
		{"expired token", to(func(b *gsBucket) { b.email, b.key = "token", b.front.NewToken(-time.Minute) }), 1, `destination.*Invalid Credentials.*access token`},
		{"missing bucket", to(func(b *gsBucket) { b.name = "no-such-bucket" }), 1, `destination.*(404|Not Found).*check the bucket name`},
		{"clock 20 minutes off", to(func(b *gsBucket) { b.front.Now = func() time.Time { return time.Now().Add(-20 * time.Minute) } }), 1, `destination.*clock`},
		{"unknown option", to(func(*gsBucket) {}, "endpiont=x"), 2, `did you mean "endpoint"`},
		{"bucket inside the endpoint", importAt("gs://photos/?endpoint=photos.storage.googleapis.com"), 2, `remove the endpoint option`},
		{"bucket with a slash in front", importAt("gs:///photos"), 2, `bucket name is missing`},
	} {
		t.Run(b.name, b.refuse)
	}
}

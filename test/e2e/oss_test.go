//go:build integration

package e2e_test

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aliyun/aliyun-oss-go-sdk/oss"

	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/driver"
	fake "github.com/bucketbrigade/brigade/test/fakes/oss"
)

// ossBucket is a bucket on a server that verifies signatures, as the binary and the vendor's own client see it.
type ossBucket struct {
	server  *fake.Server
	account fake.Options
	name    string
	url     string
	client  *oss.Bucket
}

func newOSSBucket(t *testing.T) *ossBucket {
	t.Helper()
	b := &ossBucket{name: "brigade-test"}
	b.server, b.account, b.url = fake.Start(t)
	b.server.NewBucket(b.name)
	client, err := oss.New(b.url, b.account.AccessKey, b.account.SecretKey, oss.AuthVersion(oss.AuthV4), oss.Region(b.account.Region))
	if err != nil {
		t.Fatal(err)
	}
	if b.client, err = client.Bucket(b.name); err != nil {
		t.Fatal(err)
	}
	return b
}

// location is the bucket's URL for the binary, with options on top.
func (b *ossBucket) location(prefix string, options ...string) string {
	q := append([]string{"endpoint=" + url.QueryEscape(b.url), "region=" + b.account.Region}, options...)
	return "oss://" + b.name + "/" + prefix + "?" + strings.Join(q, "&")
}

// env holds the account for sides "SRC" and "DST".
func (b *ossBucket) env(sides ...string) []string {
	return driver.Credentials(b.account.AccessKey, b.account.SecretKey, sides...)
}

// onRequest has a function see the requests first.
func (b *ossBucket) onRequest(hook func(w http.ResponseWriter, r *http.Request) bool) {
	b.server.OnRequest(hook)
}

// holdings reads all objects under a prefix by the vendor's client, which checks their CRC64.
func (b *ossBucket) holdings(t *testing.T, prefix string) map[string]object {
	t.Helper()
	all := map[string]object{}
	token := ""
	for {
		page, err := b.client.ListObjectsV2(oss.Prefix(prefix), oss.MaxKeys(1000), oss.ContinuationToken(token))
		if err != nil {
			t.Fatalf("list objects: %v", err)
		}
		for _, o := range page.Objects {
			r, err := b.client.GetObject(o.Key)
			if err != nil {
				t.Fatalf("get %q: %v", o.Key, err)
			}
			all[strings.TrimPrefix(o.Key, prefix)] = objectOf(t, o.Key, r)
		}
		if token = page.NextContinuationToken; !page.IsTruncated {
			return all
		}
	}
}

func (b *ossBucket) handler() http.Handler { return b.server }

func (b *ossBucket) checkLargeObject(t *testing.T, key string) {
	h, err := b.client.GetObjectDetailedMeta(key)
	if err != nil || h.Get("X-Oss-Object-Type") != "Multipart" || h.Get("X-Oss-Meta-Mtime") == "" {
		t.Errorf("the large file: %v, %v", h, err)
	}
	wantUploads(t, b.server.NewBucket(b.name))
}

func (b *ossBucket) checkPage(t *testing.T, key string) {
	h, err := b.client.GetObjectDetailedMeta(key)
	if err != nil {
		t.Fatal(err)
	}
	wantPageHeaders(t, h, "X-Oss-Meta-")
}

func (b *ossBucket) seed(t *testing.T) {
	if err := b.client.PutObject("from/a b+", strings.NewReader("content"), oss.Meta("k", "v")); err != nil {
		t.Fatal(err)
	}
}

func (b *ossBucket) classify(r *http.Request) requestKind {
	switch {
	case r.Header.Get("X-Oss-Copy-Source") != "":
		return serverCopy
	case isPut(r), r.Method == http.MethodGet && strings.Count(r.URL.Path, "/") > 2:
		return contentTransfer
	}
	return otherRequest
}

func (b *ossBucket) checkCopy(t *testing.T, key string) {
	if h, err := b.client.GetObjectDetailedMeta(key); err != nil || h.Get("X-Oss-Meta-K") != "v" {
		t.Errorf("metadata of the copy: %v, %v", h, err)
	}
}

func (b *ossBucket) watchUpload(t *testing.T, key string) (parts func() int, check func()) {
	foreign, err := b.client.InitiateMultipartUpload(key)
	if err != nil {
		t.Fatal(err)
	}
	held := b.server.NewBucket(b.name)
	return func() int { return partsOf(held, key) }, func() { wantUploads(t, held, foreign.UploadID) }
}

// An appendable object is copied like any other, a link is left out or followed, an archived object is a failure that
// says so.
func TestOSSOtherKinds(t *testing.T) {
	busy.Parallel(t)
	b := newOSSBucket(t)
	_, err := b.client.AppendObject("in/log", strings.NewReader("appended"), 0)
	if err == nil {
		err = b.client.PutSymlink("in/link", "in/log")
	}
	if err == nil {
		err = b.client.PutObject("in/cold", strings.NewReader("x"), oss.ObjectStorageClass(oss.StorageArchive))
	}
	if err != nil {
		t.Fatal(err)
	}
	for links, want := range map[string][]string{"skip": {"log"}, "follow": {"log", "link"}} {
		dir := filepath.Join(t.TempDir(), links)
		c := command{env: b.env("SRC")}
		doc := c.run(t, "import", b.location("in/", "links="+links), dir, "--json", "--yes").want(t, 3).document(t)
		if doc.Objects["failed"] != 1 || len(doc.Errors) != 1 || doc.Errors[0].Key != "cold" || !strings.Contains(doc.Errors[0].Reason, "archived") {
			t.Errorf("links=%s: failures %+v", links, doc.Errors)
		}
		got := holdings(t, dir)
		if len(got) != len(want) || doc.Objects["filtered"] != int64(2-len(want)) {
			t.Errorf("links=%s: destination = %v, object counts = %v; want %d files and %d filtered",
				links, got, doc.Objects, len(want), 2-len(want))
		}
		for _, key := range want {
			if data, err := os.ReadFile(filepath.Join(dir, key)); err != nil || string(data) != "appended" {
				t.Errorf("links=%s: %s holds %q, %v", links, key, data, err)
			}
		}
	}
}

// Real names: the default endpoint, over TLS, the bucket as a sub-domain, through a proxy that leads all of it here.
func TestOSSByItsName(t *testing.T) {
	busy.Parallel(t)
	const domain = "oss-cn-hangzhou.aliyuncs.com"
	b := &ossBucket{name: "brigade-test", account: fake.Options{AccessKey: "LTAItest", SecretKey: "secret-of-the-test", Token: "token", Domain: domain}}
	b.server = fake.New(b.account)
	b.server.NewBucket(b.name)
	web := httptest.NewUnstartedServer(b.server)
	cert, pemFile := certificateOf(t, b.name+"."+domain)
	web.TLS = &tls.Config{Certificates: []tls.Certificate{cert}}
	web.StartTLS()
	t.Cleanup(web.Close)
	proxy, asked := tunnelTo(t, web.Listener.Addr().String())

	source := file(t)
	c := command{env: append(b.env("DST"), "BRIGADE_DST_SESSION_TOKEN=token", "SSL_CERT_FILE="+pemFile, "HTTPS_PROXY="+proxy, "AWS_CA_BUNDLE=")}
	c.run(t, "import", source, "oss://"+b.name+"/x/?region=cn-hangzhou", "--yes").want(t, 0)
	if o := b.server.NewBucket(b.name).Get("x/f"); o == nil || len(o.Data) != 10 {
		t.Errorf("destination object x/f = %+v, want 10 bytes", o)
	}
	if host := b.name + "." + domain + ":443"; asked.Load() == nil || *asked.Load() != host {
		t.Errorf("the proxy was asked for %v, want %s", asked.Load(), host)
	}
}

// A job without credentials is done with the keys that a program of the machine's owner prints.
func TestCredentialProgramOfOSS(t *testing.T) {
	busy.Parallel(t)
	b := newOSSBucket(t)
	keys := fmt.Sprintf(`echo '{"AccessKeyId":%q,"AccessKeySecret":%q}'`, b.account.AccessKey, b.account.SecretKey)
	c := command{env: []string{"OSS_ACCESS_KEY_ID=", "ALIBABA_CLOUD_ACCESS_KEY_ID=", "OSS_CREDENTIAL_PROCESS=" + keys}}
	c.run(t, "import", file(t), b.location("x/"), "--yes").want(t, 0)
	if o := b.server.NewBucket(b.name).Get("x/f"); o == nil {
		t.Error("nothing arrived")
	}
}

// A machine whose clock is wrong goes by the server's.
func TestWrongClockAtOSS(t *testing.T) {
	busy.Parallel(t)
	b := newOSSBucket(t)
	account := b.account
	account.Now = func() time.Time { return time.Now().Add(20 * time.Minute) }
	server := fake.New(account)
	server.NewBucket(b.name)
	b.server.OnRequest(func(w http.ResponseWriter, r *http.Request) bool { server.ServeHTTP(w, r); return true })
	c := command{env: b.env("DST")}
	c.run(t, "import", file(t), b.location("x/"), "--yes").want(t, 0)
	if o := server.NewBucket(b.name).Get("x/f"); o == nil {
		t.Error("nothing arrived")
	}
}

// Every refusal is one line that says which side, what the vendor's code and request ID are, and what to do.
func TestBadInputOfOSS(t *testing.T) {
	busy.Parallel(t)
	to := func(change func(*ossBucket), options ...string) func(*testing.T, *command) []string {
		return importTo(newOSSBucket, change, options...)
	}
	none := func(*ossBucket) {}
	for _, b := range []bad{
		{"wrong secret key", to(func(b *ossBucket) { b.account.SecretKey = "wrong" }), 1, `destination oss://.*SignatureDoesNotMatch.*request 6720.*secret key`},
		{"wrong access key", to(func(b *ossBucket) { b.account.AccessKey = "LTAIwrong" }), 1, `destination.*InvalidAccessKeyId.*request.*access key`},
		{"wrong region", to(func(b *ossBucket) { b.account.Region = "cn-beijing" }), 1, `destination.*signing region.*set endpoint=`},
		{"missing bucket", to(func(b *ossBucket) { b.name = "no-such-bucket" }), 1, `destination.*NoSuchBucket.*check the bucket name`},
		{"bucket elsewhere", to(func(b *ossBucket) { b.name = "far-away"; b.server.NewBucketIn("far-away", "cn-shanghai") }),
			1, `destination.*set endpoint=oss-cn-shanghai.aliyuncs.com`},
		{"expired session token", withEnv(to(none), false, "BRIGADE_DST_SESSION_TOKEN="+fake.ExpiredToken), 1, `destination.*SecurityTokenExpired.*session token`},
		{"no credentials", withEnv(to(none), true, "OSS_ACCESS_KEY_ID=", "ALIBABA_CLOUD_ACCESS_KEY_ID="), 1, `destination.*credentials`},
		{"unknown option", to(none, "regoin=x"), 2, `did you mean "region"`},
		{"bucket inside the endpoint", importAt("oss://photos/?endpoint=photos.oss-cn-hangzhou.aliyuncs.com"), 2, `endpoint=oss-cn-hangzhou.aliyuncs.com`},
		{"no endpoint", importAt("oss://photos/"), 2, `region or endpoint is required`},
	} {
		t.Run(b.name, b.refuse)
	}
}

package httpdump

import (
	"bytes"
	"errors"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/seeds"
	"github.com/bucketbrigade/brigade/transfer/store"
)

const secret = "hunter2"

type respond func(*http.Request) (*http.Response, error)

func (f respond) RoundTrip(req *http.Request) (*http.Response, error) { return f(req) }

// dump traces one request, whose response has the given headers, and returns the log.
func dump(t *testing.T, at store.Location, target string, sent, received http.Header, failure error) string {
	t.Helper()
	req, err := http.NewRequest(http.MethodGet, target, nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header = sent
	var log bytes.Buffer
	quiet := slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelError})
	want := &http.Response{StatusCode: http.StatusFound, Header: received}
	got, err := New(quiet).Tracer(at, slog.String("job", "j")).Trace(respond(func(*http.Request) (*http.Response, error) { return want, failure }), req)
	if got != want || !errors.Is(err, failure) {
		t.Errorf("Trace returned %v, %v; want the transport's %v, %v", got, err, want, failure)
	}
	return log.String()
}

func TestHeadersAreRedacted(t *testing.T) {
	for _, c := range []struct{ name, value, want string }{
		{"Authorization", "AWS4-HMAC-SHA256 Credential=" + secret + "/x, Signature=" + secret, `"AWS4-HMAC-SHA256 ***"`},
		{"Authorization", secret + " " + secret, "***"},
		{"Proxy-Authorization", "Basic " + secret, "***"},
		{"Cookie", "a=" + secret, "***"},
		{"Set-Cookie", "a=" + secret, "***"},
		{"X-Amz-Security-Token", secret, "***"},
		{"X-Aws-Ec2-Metadata-Token", secret, "***"},
		{"X-Identity-Header", secret, "***"},
		{"X-Amz-Server-Side-Encryption-Customer-Key", secret, "***"},
		{"X-Amz-Copy-Source-Server-Side-Encryption-Customer-Key-Md5", secret, "***"},
		{"X-Goog-Encryption-Key", secret, "***"},
		{"X-Ms-Copy-Source-Authorization", "Bearer " + secret, "***"},
		{"X-Ms-Copy-Source", "https://a.example/c/k?sv=1&sig=" + secret, "https://a.example/c/k?***"},
		{"X-Amz-Copy-Source", "bucket/key?versionId=" + secret, "bucket/key?***"},
		{"Location", "https://me:" + secret + "@a.example/f?x=" + secret, "https://***@a.example/f?***"},
		{"Location", "//me:" + secret + "@a.example/f#" + secret, "//***@a.example/f?***"},
		{"Location", "/token=" + secret + "/f.txt", "/***/f.txt"},
		{"Content-Location", "f?x=" + secret, "f?***"},
		{"Refresh", "0; url=/f?x=" + secret, "***"},
		{"X-Amz-Request-Id", "4442587FB7D0A2F9", "4442587FB7D0A2F9"},
		{"Range", "bytes=0-9", `"bytes=0-9"`},
	} {
		h := http.Header{c.name: {c.value}}
		log := dump(t, store.Location{Scheme: "s3"}, "http://store.example/", h, h, nil)
		if want := "header." + c.name + "=" + c.want + "\n"; strings.Count(log, want) != 2 || strings.Contains(log, secret) {
			t.Errorf("%s: %s is logged as\n%swant %q in the request and the response", c.name, c.value, log, want)
		}
		if h.Get(c.name) != c.value {
			t.Errorf("Trace changed %s to %q", c.name, h.Get(c.name))
		}
	}
}

func TestURLsAreRedacted(t *testing.T) {
	for _, c := range []struct{ scheme, url, want string }{
		{"s3", "http://h/b/k?partNumber=2&uploadId=" + secret, "http://h/b/k?partNumber=2&uploadId=***"},
		{"s3", "http://me:" + secret + "@h/b?uploads&prefix=a", "http://h/b?uploads&prefix=a"},
		{"azblob", "http://h/c?comp=list&sig=" + secret, "http://h/c?comp=list&sig=***"},
		{"oss", "http://h/?Action=Assume&OIDCToken=" + secret, "http://h/?Action=Assume&OIDCToken=***"},
		{store.ListScheme, "http://me:" + secret + "@h/f.txt?" + secret + "&prefix=" + secret, "http://***@h/f.txt?***"},
	} {
		log := dump(t, store.Location{Scheme: c.scheme}, c.url, nil, nil, nil)
		if !strings.Contains(log, c.want) || strings.Contains(log, secret) {
			t.Errorf("%s is logged as\n%swant %s", c.url, log, c.want)
		}
	}
}

func TestHeaderOptionsEchoesAndErrorsAreRedacted(t *testing.T) {
	at := store.Location{Scheme: store.ListScheme, Options: url.Values{"header.user-agent": {secret}}}
	const token = "a-long-session-token"
	sent := http.Header{"User-Agent": {secret}, "X-Amz-Security-Token": {token}}
	log := dump(t, at, "http://h/f", sent, http.Header{"X-Amz-Error-Message": {"bad " + token}}, nil) +
		dump(t, at, "http://h/f", sent, nil, errors.New("proxy http://me:"+secret+"@proxy:3128 refused"))
	if strings.Contains(log, secret) || strings.Contains(log, token) {
		t.Errorf("the log contains a secret:\n%s", log)
	}
	for _, want := range []string{`msg="http request" job=j id=1 method=GET`, `msg="http response" job=j id=1 status=302`, `msg="http error" job=j id=1`} {
		if !strings.Contains(log, want) {
			t.Errorf("the log lacks %q:\n%s", want, log)
		}
	}
}

func TestQueryOfAnyLocationIsHidden(t *testing.T) {
	seed := seeds.For(t)
	random := rand.New(rand.NewPCG(seed, 0))
	pieces := []string{"http:", "https://", "/", "//", "@", ":", "%", "%41", " ", "a", "..", "=", "&", "#", "?", "\"", "[", "\xff"}
	for range 2000 {
		raw := ""
		for range random.IntN(8) {
			raw += pieces[random.IntN(len(pieces))]
		}
		if got := redactURL(raw + "?" + secret); strings.Contains(got, secret) {
			t.Fatalf("seed %d: redactURL(%q) = %q, which shows the query", seed, raw+"?"+secret, got)
		}
	}
}

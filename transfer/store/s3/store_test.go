package s3

import (
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestValidate(t *testing.T) {
	for raw, want := range map[string]string{
		"s3://bucket":                                             "",
		"s3://bucket/prefix?region=eu-west-1":                     "",
		"s3://bucket?endpoint=http://127.0.0.1:9000":              "",
		"s3://bucket?endpoint=minio.example:9000&path_style=true": "",
		"s3://bucket?profile=archive":                             "",
		"s3:///prefix":                                            "bucket",
		"s3://bucket?endpont=x":                                   `"endpoint"`,
		"s3://bucket?PATHSTYLE=true":                              `"path_style"`,
		"s3://bucket?zzzzzzzzzzzz=1": "supported options: acl, anonymous, endpoint, list_order, max_parts, part_size, path_style, profile, region, " +
			"requester_pays, sse, sse_kms_key_id",
		"s3://bucket?path_style=maybe":          "true or false",
		"s3://bucket?list_order=none":           "",
		"s3://bucket?list_order=utf8":           "bytes or none",
		"s3://bucket?endpoint=ftp://x":          "https://",
		"s3://bucket?endpoint=http://x/path":    "without a path",
		"s3://bucket?endpoint=http://user:pw@x": "credentials",
		"s3://bucket?region=http://x":           "region",
		"s3://bucket--use1-az4--x-s3":           "directory buckets",
	} {
		l, err := store.Parse(raw)
		if err != nil {
			t.Fatalf("Parse(%q) error = %v, want nil", raw, err)
		}
		err = Validate(l)
		if want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: %v, want %q", raw, err, want)
		}
		if err != nil && strings.Contains(err.Error(), "pw") {
			t.Errorf("%s: the error shows the password", raw)
		}
	}
}

func TestAddressing(t *testing.T) {
	for _, c := range []struct{ options, want string }{
		{"", "https://bucket.s3.us-east-1.amazonaws.com/p/a%20b%2B"},
		{"region=cn-north-1", "https://bucket.s3.cn-north-1.amazonaws.com.cn/p/a%20b%2B"},
		{"path_style=true", "https://s3.us-east-1.amazonaws.com/bucket/p/a%20b%2B"},
		{"endpoint=http://127.0.0.1:9000", "http://127.0.0.1:9000/bucket/p/a%20b%2B"},
		{"endpoint=https://storage.example&path_style=false", "https://bucket.storage.example/p/a%20b%2B"},
	} {
		values, err := url.ParseQuery(c.options)
		if err != nil {
			t.Fatal(err)
		}
		cfg := fakeConfig("", "p")
		cfg.Location.Options = values
		if values.Get("region") == "" {
			values.Set("region", "us-east-1")
		}
		s, err := open(t.Context(), cfg)
		if err != nil {
			t.Fatalf("%s: open() error = %v, want nil", c.options, err)
		}
		req, err := s.newRequest(t.Context(), request{method: http.MethodGet, key: "a b+"}, s.route.Load())
		if err != nil || req.URL.String() != c.want {
			t.Errorf("%s: %v, %v; want %s", c.options, req.URL, err, c.want)
		}
	}
}

func TestKeysThatReachSomethingElseAreRefused(t *testing.T) {
	s := openFake(t, "", func(w http.ResponseWriter, r *http.Request) { t.Errorf("%s %s was sent", r.Method, r.URL) })
	for _, key := range []string{"", "..", "a/../b", "./a", "a/.", strings.Repeat("k", 1025)} {
		_, err := s.Put(t.Context(), key, store.Body{}, store.PutOptions{})
		_, created := s.CreateUpload(t.Context(), key, store.PutOptions{})
		for op, err := range map[string]error{"put": err, "delete": s.Delete(t.Context(), key), "create": created} {
			if store.ClassOf(err) != store.Permanent {
				t.Errorf("%s of %.20q: error = %v, want class permanent", op, key, err)
			}
		}
	}
}

func TestMetadataThatCannotTravel(t *testing.T) {
	s := openFake(t, "", func(w http.ResponseWriter, r *http.Request) { t.Errorf("%s %s was sent", r.Method, r.URL) })
	for name, m := range map[string]store.Metadata{
		"too large":      {User: map[string]string{"a": strings.Repeat("x", 2048)}},
		"too many":       {User: map[string]string{"a": strings.Repeat("x", 1000), "b": strings.Repeat("x", 1100)}},
		"name":           {User: map[string]string{"a b": "x"}},
		"no name":        {User: map[string]string{"": "x"}},
		"line end":       {ContentType: "text/plain\r\nX-Evil: 1"},
		"line end below": {CacheControl: "a\nb"},
	} {
		if _, err := s.Put(t.Context(), "k", store.Body{}, store.PutOptions{Meta: m}); store.ClassOf(err) != store.Permanent {
			t.Errorf("%s: Put() error = %v, want class permanent", name, err)
		}
	}
}

func TestNoContentTypeIsInvented(t *testing.T) {
	s := openFake(t, "", func(w http.ResponseWriter, r *http.Request) {
		if got, sent := r.Header["Content-Type"]; sent {
			t.Errorf("%s %s: Content-Type %q", r.Method, r.URL, got)
		}
		_, _ = io.WriteString(w, "<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>")
	})
	for _, body := range []store.Body{{}, {Bytes: []byte("<html>"), Size: 6}, {Reader: strings.NewReader("<html>"), Size: 6}} {
		if _, err := s.Put(t.Context(), "k.html", body, store.PutOptions{}); err != nil {
			t.Error(err)
		}
	}
	if _, err := s.CreateUpload(t.Context(), "k.html", store.PutOptions{}); err != nil {
		t.Error(err)
	}
}

func TestCompleteThatFailsBehindA200(t *testing.T) {
	s := openFake(t, "", func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, "<?xml version=\"1.0\"?>\n<Error><Code>InternalError</Code><Message>We encountered an internal error</Message></Error>")
	})
	_, err := s.CompleteUpload(t.Context(), "k", "id", []store.Part{{Number: 1, Size: 1, ETag: "x"}}, store.PutOptions{})
	if store.ClassOf(err) != store.Transient || err == nil {
		t.Errorf("CompleteUpload() error = %v, want class transient", err)
	}
	_, err = s.Copy(t.Context(), s, store.Object{Key: "a", Size: 1, ETag: "x"}, "b", store.PutOptions{})
	if store.ClassOf(err) != store.Transient || err == nil {
		t.Errorf("Copy() error = %v, want class transient", err)
	}
}

func TestCanCopyFrom(t *testing.T) {
	base := openURL(t, "http://127.0.0.1:1", "a/")
	for name, c := range map[string]struct {
		change func(*store.Config)
		want   bool
	}{
		"same":               {func(*store.Config) {}, true},
		"another bucket":     {func(c *store.Config) { c.Location.Bucket = "other" }, true},
		"another endpoint":   {func(c *store.Config) { c.Location.Options.Set("endpoint", "http://127.0.0.1:2") }, false},
		"another region":     {func(c *store.Config) { c.Location.Options.Set("region", "eu-west-1") }, false},
		"other credentials":  {func(c *store.Config) { c.Credentials.AccessKey = "x" }, false},
		"endpoint as a host": {func(c *store.Config) { c.Location.Options.Set("endpoint", "http://127.0.0.1:1/") }, true},
	} {
		cfg := fakeConfig("http://127.0.0.1:1", "b/")
		c.change(&cfg)
		other, err := open(t.Context(), cfg)
		if err != nil {
			t.Fatal(err)
		}
		if got := base.CanCopyFrom(other); got != c.want {
			t.Errorf("%s: CanCopyFrom() = %v, want %v", name, got, c.want)
		}
	}
	if base.CanCopyFrom(nil) {
		t.Error("copies from nothing")
	}
}

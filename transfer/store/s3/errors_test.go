package s3

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/ports"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

func TestRefusalsAreClassified(t *testing.T) {
	for _, c := range []struct {
		status int
		code   string
		want   store.Class
		hint   string
	}{
		{403, "AccessDenied", store.Auth, "permission"},
		{403, "InvalidAccessKeyId", store.Auth, "access key"},
		{403, "SignatureDoesNotMatch", store.Auth, "secret key"},
		{400, "ExpiredToken", store.Auth, "expired"},
		{403, "RequestTimeTooSkewed", store.Misconfigured, "clock"},
		{404, "NoSuchBucket", store.Misconfigured, "bucket"},
		{404, "NoSuchKey", store.NotFound, ""},
		{404, "NoSuchUpload", store.NotFound, ""},
		{301, "PermanentRedirect", store.Misconfigured, "region"},
		{307, "TemporaryRedirect", store.Misconfigured, "region"},
		{503, "SlowDown", store.Throttled, ""},
		{503, "ServiceUnavailable", store.Throttled, ""},
		{429, "TooManyRequests", store.Throttled, ""},
		{400, "KeyTooLongError", store.Permanent, ""},
		{400, "KeyTooLong", store.Permanent, ""},
		{400, "InvalidArgument", store.Permanent, ""},
		{400, "EntityTooLarge", store.Permanent, ""},
		{409, "ObjectParentIsFile", store.Permanent, ""},
		{400, "DirectoryObjectContainsData", store.Permanent, ""},
		{400, "InvalidStorageClass", store.Permanent, ""},
		{403, "InvalidObjectState", store.Archived, "restore"},
		{403, "QuotaExceeded", store.Full, ""},
		{507, "InsufficientCapacity", store.Full, ""},
		{507, "XMinioStorageFull", store.Full, ""},
		{400, "PublicEndpointForbidden", store.Misconfigured, "-internal"}, // of Aliyun's S3 endpoint, as the next ones
		{403, "InDebt", store.Auth, "overdue payments"},
		{403, "PathStyleDomainForbidden", store.Misconfigured, "path_style=false"},
		{403, "SecondLevelDomainForbidden", store.Misconfigured, "path_style=false"},
		{403, "VirtualHostDomainRequired", store.Misconfigured, "path_style=false"}, // https://github.com/elastic/beats/pull/52072
		{400, "ApkDownloadForbidden", store.Permanent, "oss://"},
		{403, "DownloadForbidden", store.Permanent, "cos://"}, // of Tencent's
		{412, "PreconditionFailed", store.Precondition, ""},
		{409, "ConditionalRequestConflict", store.Transient, ""},
		{400, "BadDigest", store.Mismatch, ""},
		{400, "XAmzContentChecksumMismatch", store.Mismatch, ""},
		{400, "IncompleteBody", store.Transient, ""},
		{400, "RequestTimeout", store.Transient, ""},
		{500, "InternalError", store.Transient, ""},
		{501, "NotImplemented", store.Permanent, ""},
		// Codes nobody has heard of, and none at all: the status decides.
		{403, "SomethingNew", store.Auth, ""},
		{404, "SomethingNew", store.NotFound, ""},
		{400, "SomethingNew", store.Permanent, ""},
		{500, "SomethingNew", store.Transient, ""},
		{502, "", store.Transient, ""},
		{503, "", store.Throttled, ""},
		{504, "", store.Transient, ""},
		{507, "", store.Full, ""},
		{412, "", store.Precondition, ""},
		{407, "", store.Misconfigured, "proxy"},
	} {
		t.Run(fmt.Sprintf("%d %s", c.status, c.code), func(t *testing.T) {
			s := openFake(t, "", func(w http.ResponseWriter, r *http.Request) { refuse(w, c.status, c.code, "the message") })
			_, _, opened := s.Open(t.Context(), "k", store.OpenOptions{Length: -1})
			_, listed := s.ListParts(t.Context(), "k", "id")
			for way, err := range map[string]error{"signed here": opened, "by the SDK": listed} {
				var e *store.Error
				if !errors.As(err, &e) {
					t.Fatalf("%s: %v is no store.Error", way, err)
				}
				if e.Class != c.want {
					t.Errorf("%s: class %q, want %q (%v)", way, e.Class, c.want, err)
				}
				if !strings.Contains(e.Hint, c.hint) {
					t.Errorf("%s: hint %q, want %q in it", way, e.Hint, c.hint)
				}
				if c.code != "" && (e.Code != c.code || e.RequestID != "REQ-1") {
					t.Errorf("%s: code %q, request %q", way, e.Code, e.RequestID)
				}
				if strings.Contains(err.Error(), fakeSecret) {
					t.Errorf("%s: the error shows the secret", way)
				}
			}
		})
	}
}

func TestWrongRegionIsNamed(t *testing.T) {
	for name, h := range map[string]http.HandlerFunc{
		"header": func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("X-Amz-Bucket-Region", "eu-west-3")
			refuse(w, 301, "PermanentRedirect", "elsewhere")
		},
		"message": func(w http.ResponseWriter, r *http.Request) {
			refuse(w, 400, "AuthorizationHeaderMalformed", "the region 'us-east-1' is wrong; expecting 'eu-west-3'")
		},
		"body": func(w http.ResponseWriter, r *http.Request) {
			w.WriteHeader(400)
			_, _ = io.WriteString(w, "<Error><Code>AuthorizationHeaderMalformed</Code><Region>eu-west-3</Region></Error>")
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := openFake(t, "", h)
			_, err := s.Check(t.Context())
			var e *store.Error
			if !errors.As(err, &e) || e.Class != store.Misconfigured || !strings.Contains(e.Hint, "region=eu-west-3") {
				t.Errorf("error %v, want the right region", err)
			}
		})
	}
}

func TestRetryAfterIsPassedOn(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for text, want := range map[string]time.Duration{
		"": 0, "7": 7 * time.Second, "-1": 0, "nonsense": 0, "99999999": wire.MaxRetryAfter,
		now.Add(30 * time.Second).Format(http.TimeFormat): 30 * time.Second, now.Add(-time.Hour).Format(http.TimeFormat): 0,
	} {
		s := openFake(t, "", func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Retry-After", text)
			refuse(w, 503, "SlowDown", "slowly")
		})
		s.now = func() time.Time { return now }
		_, err := s.Stat(t.Context(), "k")
		var e *store.Error
		if !errors.As(err, &e) || e.RetryAfter != want {
			t.Errorf("Retry-After %q: %v, want %v", text, e.RetryAfter, want)
		}
	}
}

func TestHTMLAnswerIsNoListing(t *testing.T) {
	s := openFake(t, "", func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, "<html>welcome</html>") })
	_, err := s.Check(t.Context())
	if store.ClassOf(err) != store.Misconfigured {
		t.Errorf("check of a web server: %v", err)
	}
}

func TestNobodyListens(t *testing.T) {
	addr, err := ports.Address()
	if err != nil {
		t.Fatal(err)
	}
	s := openURL(t, "http://"+addr, "")
	if _, err := s.Check(t.Context()); store.ClassOf(err) != store.Misconfigured {
		t.Errorf("Check() error = %v, want Misconfigured", err)
	}
	if _, err := s.Stat(t.Context(), "k"); store.ClassOf(err) != store.Transient {
		t.Errorf("Stat() error = %v, want class transient", err)
	}
	if _, err := s.List(store.ListOptions{}).Next(t.Context()); store.ClassOf(err) != store.Transient {
		t.Errorf("Next() error = %v, want class transient", err)
	}
}

func TestUntrustedCertificate(t *testing.T) {
	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	server.Config.ErrorLog = nil
	server.StartTLS()
	defer server.Close()
	s := openURL(t, server.URL, "")
	_, checked := s.Check(t.Context())
	_, listed := s.ListParts(t.Context(), "k", "id")
	for way, err := range map[string]error{"signed here": checked, "by the SDK": listed} {
		var e *store.Error
		if !errors.As(err, &e) || e.Class != store.Misconfigured || !strings.Contains(e.Hint, "SSL_CERT_FILE") {
			t.Errorf("%s: %v, want the hint at SSL_CERT_FILE", way, err)
		}
	}
}

func TestPlainServerSpokenToInTLS(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	s := openURL(t, strings.Replace(server.URL, "http://", "https://", 1), "")
	_, err := s.Check(t.Context())
	var e *store.Error
	if !errors.As(err, &e) || e.Class != store.Misconfigured || !strings.Contains(e.Hint, "http://") {
		t.Errorf("error %v, want the hint at http://", err)
	}
}

func TestFailuresWithoutAnswer(t *testing.T) {
	for _, c := range []struct {
		err  error
		want store.Class
	}{
		{&net.DNSError{Err: "no such host", Name: "x", IsNotFound: true}, store.Misconfigured},
		{&net.DNSError{Err: "server misbehaving", Name: "x", IsTemporary: true}, store.Transient},
		{x509.HostnameError{Host: "x", Certificate: &x509.Certificate{}}, store.Misconfigured},
		{&net.OpError{Op: "read", Err: errors.New("connection reset by peer")}, store.Transient},
		{io.ErrUnexpectedEOF, store.Transient},
		{wire.Stalled{After: time.Second}, store.Transient},
		{fmt.Errorf("%w: no provider", wire.ErrCredentials), store.Auth},
	} {
		s := &Store{now: time.Now}
		if got := store.ClassOf(s.wrap(context.Background(), "op", "", fmt.Errorf("around: %w", c.err))); got != c.want {
			t.Errorf("%v: class %q, want %q", c.err, got, c.want)
		}
	}
}

func TestErrorsAreOneBoundedLine(t *testing.T) {
	s := openFake(t, "", func(w http.ResponseWriter, r *http.Request) {
		refuse(w, 400, strings.Repeat("C", 5000), strings.Repeat("long\nmessage ", 5000))
	})
	_, _, err := s.Open(t.Context(), "k", store.OpenOptions{Length: -1})
	if text := err.Error(); len(text) > 1000 || strings.Contains(text, "\n") {
		t.Errorf("error text has %d bytes (%.100q), want one line of at most 1000", len(text), text)
	}
}

// TestFirstRefusalIsExplained: a path without a slash at its end is first asked for by HEAD, whose answer has no words.
func TestFirstRefusalIsExplained(t *testing.T) {
	const amazons = "The request signature we calculated does not match the signature you provided. Check your key and signing method."
	for _, c := range []struct {
		bucket              string
		status              int
		code, message, want string
	}{
		{"bucket", 403, "SignatureDoesNotMatch", amazons, "check: wrong signature (SignatureDoesNotMatch) [request REQ-1]; check the secret key"},
		{"bucket", 403, "AccessDenied", "Access Denied", `stat "photos": HTTP 403 Forbidden [request REQ-1]; the credentials do not have permission for this operation`},
		{"BUCKET", 400, "InvalidBucketName", "Not valid.", "check: Not valid (InvalidBucketName) [request REQ-1]; check the bucket name: most stores allow only lowercase"},
		{"bucket", 400, "InvalidBucketName", "Not valid.", "check: Not valid (InvalidBucketName) [request REQ-1]; check the bucket name and the endpoint"},
	} {
		s := openFake(t, "photos", func(w http.ResponseWriter, _ *http.Request) { refuse(w, c.status, c.code, c.message) })
		s.bucket = c.bucket
		if _, _, err := s.Single(t.Context()); err == nil || !strings.HasPrefix(err.Error(), c.want) {
			t.Errorf("got  %v\nwant %s", err, c.want)
		}
	}
}

// TestLocationsAreRepeatedAsTyped: a refusal shows no escapes and no scheme that nobody wrote.
func TestLocationsAreRepeatedAsTyped(t *testing.T) {
	for raw, want := range map[string]string{
		"s3:///b?endpoint=http://h:1":       "s3:///b at http://h:1: the bucket name is missing; it must directly follow the two slashes, as in s3://BUCKET/PREFIX/",
		"s3://b--x-s3/?endpoint=http://h:1": "s3://b--x-s3/ at http://h:1: directory buckets",
		"s3://b/?endpoint=http:/h:1":        `invalid endpoint "http:/h:1": expected`,
		"s3://b /":                          `invalid bucket name in "s3://b /": it contains a space`,
	} {
		l, err := store.Parse(raw)
		if err == nil {
			err = Validate(l)
		}
		if err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("got  %v\nwant %s", err, want)
		}
	}
}

func TestUnknownCodeIsNotBlamedOnPermissions(t *testing.T) {
	s := openFake(t, "", func(w http.ResponseWriter, _ *http.Request) { refuse(w, http.StatusForbidden, "SomethingNew", "No.") })
	_, err := s.Check(t.Context())
	if !store.IsDenied(err) || !store.IsUnexplained(err) {
		t.Fatalf("Check() error = %v, want an unexplained denial", err)
	}
	if text := err.Error(); strings.Contains(text, "permission") || strings.Contains(text, "needs") {
		t.Errorf("Check() error = %v, want it to name no permission", err)
	}
}

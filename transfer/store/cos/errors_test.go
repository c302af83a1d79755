package cos

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/providertest"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/storetest"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// answering opens a store whose every request is answered by h.
func answering(t *testing.T, h http.HandlerFunc) *Store {
	t.Helper()
	server, at := newPlace(t)
	storetest.Answers(server.OnRequest, h)
	return openWith(t, at.config("", store.RoleDestination))
}

func document(code, message string) string {
	return fmt.Sprintf("<?xml version='1.0' encoding='utf-8' ?>\n"+
		"<Error><Code>%s</Code><Message>%s</Message><Resource>/k</Resource><RequestId>R</RequestId><TraceId>T</TraceId></Error>", code, message)
}

func TestErrorsAreClassified(t *testing.T) {
	for _, c := range []providertest.ErrorCase{
		{Status: 403, Code: "AccessDenied", Message: "Access Denied.", Class: store.Auth, Hint: "permission"},
		{Status: 403, Code: "AccessDenied", Message: "Request has expired", Class: store.Misconfigured, Hint: "clock"},
		{Status: 403, Code: "RequestTimeTooSkewed", Class: store.Misconfigured, Hint: "clock"},
		{Status: 403, Code: "DownloadForbidden", Class: store.Permanent, Hint: "bound_domain=true"},
		{Status: 403, Code: "PathStyleDomainForbidden", Class: store.Misconfigured, Hint: "region="},
		{Status: 403, Code: "InvalidAccessKeyId", Class: store.Auth, Hint: "access key"},
		{Status: 403, Code: "SignatureDoesNotMatch", Class: store.Auth, Hint: "secret key"},
		{Status: 400, Code: "ExpiredToken", Class: store.Auth, Hint: "expired"},
		{Status: 402, Code: "PaymentRequired", Class: store.Auth, Hint: "overdue payments"},
		{Status: 402, Code: "", Class: store.Auth, Hint: "overdue payments"},
		{Status: 451, Code: "UnavailableForLegalReasons", Class: store.Auth, Hint: "blocked"},
		{Status: 403, Code: "InvalidObjectState", Class: store.Archived, Hint: "restore"},
		{Status: 404, Code: "NoSuchKey", Class: store.NotFound},
		{Status: 404, Code: "NoSuchUpload", Class: store.NotFound},
		{Status: 404, Code: "NoSuchBucket", Class: store.Misconfigured, Hint: "APPID"},
		{Status: 400, Code: "BucketAccelerateNotEnabled", Class: store.Misconfigured, Hint: "acceleration"},
		{Status: 409, Code: "FileAlreadyExists", Class: store.Precondition},
		{Status: 412, Code: "PreconditionFailed", Class: store.Precondition},
		{Status: 409, Code: "ObjectLocked", Class: store.Permanent, Hint: "lock"},
		{Status: 409, Code: "PathConflict", Class: store.Permanent, Hint: "directory"},
		{Status: 400, Code: "OAZOperationNotSupportOnMAZBucket", Class: store.Permanent, Hint: "multi_az=true"},
		{Status: 400, Code: "KmsKeyDisabled", Class: store.Permanent, Hint: "KMS configuration"},
		{Status: 400, Code: "SSEContentNotSupported", Class: store.Permanent, Hint: "SSE-C"},
		{Status: 400, Code: "BadDigest", Class: store.Mismatch},
		{Status: 400, Code: "InvalidArgument", Class: store.Permanent},
		{Status: 409, Code: "UploadConflict", Class: store.Transient, Wait: providertest.RetryAfter},
		{Status: 400, Code: "UserNetworkTooSlow", Class: store.Transient, Wait: providertest.RetryAfter},
		{Status: 503, Code: "SlowDown", Class: store.Throttled, Wait: providertest.RetryAfter},
		{Status: 503, Code: "KmsFreqControl", Class: store.Throttled, Wait: providertest.RetryAfter},
		{Status: 429, Code: "", Class: store.Throttled, Wait: providertest.RetryAfter},
		{Status: 503, Code: "", Class: store.Throttled, Wait: providertest.RetryAfter},
		{Status: 500, Code: "InternalError", Class: store.Transient, Wait: providertest.RetryAfter},
		{Status: 502, Code: "", Class: store.Transient, Wait: providertest.RetryAfter},
		{Status: 301, Code: "PermanentRedirect", Class: store.Misconfigured, Hint: "region"},
		{Status: 302, Code: "", Class: store.Misconfigured, Hint: "responded with a redirect"},
		{Status: 403, Code: "SomethingNew", Class: store.Auth, Hint: "look up this error code"},
		{Status: 418, Code: "SomethingNew", Class: store.Permanent},
	} {
		t.Run(c.Name(), func(t *testing.T) {
			s := answering(t, c.Handler(document(c.Code, c.Message)))
			_, _, err := s.Open(t.Context(), "k", store.OpenOptions{Length: -1})
			c.Check(t, err)
		})
	}
}

// TestAnswersToHeadHaveNoBody: the status is all, but for refusals that a read of one byte tells the reason of.
func TestAnswersToHeadHaveNoBody(t *testing.T) {
	for _, c := range []struct {
		status int
		code   string // of the read
		class  store.Class
		reads  int
	}{
		{status: 404, code: "NoSuchKey", class: store.NotFound}, {status: 412, class: store.Precondition}, {status: 503, class: store.Throttled},
		{status: 500, class: store.Transient}, {status: 403, code: "SignatureDoesNotMatch", class: store.Auth, reads: 1},
		{status: 403, code: "RequestTimeTooSkewed", class: store.Misconfigured, reads: 1}, {status: 400, code: "ExpiredToken", class: store.Auth, reads: 1},
		{status: 400, class: store.Permanent, reads: 1},
	} {
		reads := 0
		s := answering(t, func(w http.ResponseWriter, r *http.Request) {
			w.WriteHeader(c.status)
			if r.Method == http.MethodGet {
				reads++
				if c.code != "" {
					_, _ = w.Write([]byte(document(c.code, "")))
				}
			}
		})
		_, err := s.Stat(t.Context(), "k")
		var e *store.Error
		if !errors.As(err, &e) || e.Class != c.class || e.Op != "stat" || reads != c.reads || c.reads > 0 && e.Code != c.code {
			t.Errorf("%d %s: %#v after %d reads, want class %q", c.status, c.code, err, reads, c.class)
		}
	}
}

// TestLookedAtButNotRead: an object that may be read though not looked at stays a refusal, whatever the read would give.
func TestLookedAtButNotRead(t *testing.T) {
	s := answering(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodHead {
			w.WriteHeader(http.StatusForbidden)
		}
	})
	if _, err := s.Stat(t.Context(), "k"); store.ClassOf(err) != store.Auth {
		t.Errorf("Stat() error = %v, want class auth", err)
	}
}

// TestErrorsAfterStatus200: COS may begin to answer before the work is done, and keeps the line busy with spaces.
func TestErrorsAfterStatus200(t *testing.T) {
	one := []store.Part{{Number: 1, ETag: "x"}}
	for name, c := range map[string]struct {
		body, want string
		class      store.Class
	}{
		"an error":             {strings.Repeat(" \n", 100) + document("InternalError", "Please try again."), "InternalError", store.Transient},
		"one that is no luck":  {document("AccessDenied", "Access Denied."), "AccessDenied", store.Auth},
		"another document":     {"<ListBucketResult/>", "", store.Transient},
		"a page of HTML":       {"<html><p>hello</html>", "", store.Transient},
		"nothing":              {"", "", store.Transient},
		"a result with no tag": {"<CompleteMultipartUploadResult></CompleteMultipartUploadResult>", "", store.Transient},
	} {
		s := answering(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(c.body)) })
		for what, try := range map[string]func() error{
			"complete": func() error {
				_, err := s.CompleteUpload(t.Context(), "k", "id", one, store.PutOptions{})
				return err
			},
			"copy": func() error {
				_, err := s.Copy(t.Context(), s, store.Object{Key: "a"}, "k", store.PutOptions{})
				return err
			},
			"copy part": func() error {
				_, err := s.CopyPart(t.Context(), store.PartCopy{Source: s, From: store.Object{Key: "a"}, Offset: 0, Length: 1, Key: "k", Upload: "id", Number: 1})
				return err
			},
		} {
			if err := try(); store.ClassOf(err) != c.class || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s answered with %s: %v, want class %q", what, name, err, c.class)
			}
		}
	}
	spaces := answering(t, func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write([]byte("  \n <?xml version='1.0' encoding='utf-8' ?><CompleteMultipartUploadResult><ETag>\"e-1\"</ETag><CRC64>5</CRC64></CompleteMultipartUploadResult>"))
	})
	if o, err := spaces.CompleteUpload(t.Context(), "k", "id", one, store.PutOptions{}); err != nil || o.ETag != "e-1" || o.Sums != wire.ParseCRC64("5") {
		t.Errorf("CompleteUpload() = %+v, %v, want ETag e-1 and CRC64 5", o, err)
	}
	if _, err := spaces.Check(t.Context()); store.ClassOf(err) != store.Misconfigured {
		t.Errorf("check of a web server: %v", err)
	}
}

// TestRefusedAccounts tries requests that the server refuses for who sends them, or when.
func TestRefusedAccounts(t *testing.T) {
	server, at := newPlace(t)
	for name, c := range map[string]struct {
		change func(cfg *store.Config)
		clock  time.Duration
		class  store.Class
		code   string
		hint   string
	}{
		"wrong key":         {change: func(c *store.Config) { c.Credentials.AccessKey = "AKIDother" }, class: store.Auth, code: "InvalidAccessKeyId", hint: "access key"},
		"wrong secret":      {change: func(c *store.Config) { c.Credentials.SecretKey = "other" }, class: store.Auth, code: "SignatureDoesNotMatch", hint: "secret key"},
		"expired token":     {change: func(c *store.Config) { c.Credentials.SessionToken = "expired-token" }, class: store.Auth, code: "ExpiredToken", hint: "token"},
		"clock behind":      {clock: -20 * time.Minute, class: store.Transient, code: "AccessDenied", hint: "clock"},
		"clock ahead":       {clock: 20 * time.Minute, class: store.Transient, code: "RequestTimeTooSkewed", hint: "clock"},
		"clock a bit off":   {clock: 4 * time.Minute},
		"clock a bit late":  {clock: -14 * time.Minute},
		"no such bucket":    {change: func(c *store.Config) { c.Location.Bucket = "missing-1250000000" }, class: store.Misconfigured, code: "NoSuchBucket", hint: "APPID"},
		"another's bucket":  {change: func(c *store.Config) { c.Location.Bucket = "foreign-1250000000" }, class: store.Auth, code: "AccessDenied", hint: "permission"},
		"nothing is wrong":  {},
		"nobody is at home": {change: func(c *store.Config) { c.Location.Options.Set("endpoint", "http://127.0.0.1:1") }, class: store.Misconfigured, hint: "endpoint"},
	} {
		t.Run(name, func(t *testing.T) {
			server.NewBucketOf("foreign-1250000000", foreign)
			cfg := at.config("", store.RoleDestination)
			if c.change != nil {
				c.change(&cfg)
			}
			s := openWith(t, cfg)
			s.Clock.Machine = func() time.Time { return time.Now().Add(c.clock) }
			clock, err := s.Check(t.Context())
			if c.class == "" {
				if err != nil || clock.IsZero() {
					t.Errorf("Check() = %v, %v, want the server's time and no error", clock, err)
				}
				return
			}
			var e *store.Error
			if !errors.As(err, &e) || e.Class != c.class || e.Code != c.code || !strings.Contains(e.Hint, c.hint) {
				t.Errorf("%#v, want class %q, code %s, hint %q", err, c.class, c.code, c.hint)
			}
			if err != nil && strings.Contains(err.Error(), cfg.Credentials.SecretKey) {
				t.Errorf("shows the secret: %v", err)
			}
			if c.clock != 0 {
				if _, err := s.Check(t.Context()); err != nil {
					t.Errorf("by the server's time: %v", err)
				}
			}
		})
	}
}

// TestWrongRegion: the hosts of another region know nothing of the bucket.
func TestWrongRegion(t *testing.T) {
	_, at := newPlace(t)
	for region, want := range map[string]store.Class{"ap-guangzhou": "", "ap-beijing": store.Misconfigured} {
		s := openVirtual(t, at, region)
		_, err := s.Check(t.Context())
		if store.ClassOf(err) != want || err != nil && !strings.Contains(err.Error(), "the bucket is in ap-guangzhou; set region=ap-guangzhou") {
			t.Errorf("%s: %v, want class %q", region, err, want)
		}
	}
}

// FuzzErrorAnswers: no answer makes the reader of errors fail, and no text of a server is shown at length.
func FuzzErrorAnswers(f *testing.F) {
	f.Add(403, []byte(document("AccessDenied", "Request has expired")), "")
	f.Add(404, []byte{}, "id")
	s := &Store{}
	f.Fuzz(func(t *testing.T, status int, body []byte, id string) {
		h := http.Header{}
		h.Set("X-Cos-Request-Id", id)
		providertest.CheckBounded(t, s.classify("op", "key", &wire.ResponseError{Status: status, Header: h, Body: body}))
	})
}

package bos

import (
	"encoding/json"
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
	text, err := json.Marshal(map[string]string{"code": code, "message": message, "requestId": "of the document"})
	if err != nil {
		panic(err) // strings always can be written
	}
	return string(text)
}

func TestErrorsAreClassified(t *testing.T) {
	for _, c := range []providertest.ErrorCase{
		{Status: 403, Code: "AccessDenied", Class: store.Auth, Hint: "permission"},
		{Status: 403, Code: "AccessDenied", Message: "Your request rate is too high.", Class: store.Throttled, Wait: providertest.RetryAfter},
		{Status: 403, Code: "AccountOverdue", Class: store.Auth, Hint: "overdue payments"},
		{Status: 403, Code: "InvalidAccessKeyId", Class: store.Auth, Hint: "access key"},
		{Status: 403, Code: "SignatureDoesNotMatch", Class: store.Auth, Hint: "secret key"},
		{Status: 400, Code: "InvalidHTTPAuthHeader", Class: store.Auth},
		{Status: 403, Code: "InvalidSessionToken", Class: store.Auth, Hint: "expired"},
		{Status: 400, Code: "RequestExpired", Class: store.Misconfigured, Hint: "clock"},
		{Status: 404, Code: "NoSuchKey", Class: store.NotFound},
		{Status: 404, Code: "NoSuchBucket", Class: store.Misconfigured, Hint: "region"},
		{Status: 404, Code: "SymlinkTargetNotExist", Class: store.NotFound, Hint: "link"},
		{Status: 412, Code: "PreconditionFailed", Class: store.Precondition},
		{Status: 400, Code: "BadDigest", Class: store.Mismatch},
		{Status: 403, Code: "QuotaExceeded", Class: store.Full},
		{Status: 403, Code: "InvalidObjectState", Class: store.Archived, Hint: "restore"},
		{Status: 400, Code: "InvalidStorageClass", Class: store.Permanent, Hint: "multi_az"},
		{Status: 400, Code: "InvalidEncryptionKmsMkid", Class: store.Permanent, Hint: "key"},
		{Status: 400, Code: "InvalidArgument", Class: store.Permanent},
		{Status: 503, Code: "SlowDown", Class: store.Throttled, Wait: providertest.RetryAfter},
		{Status: 503, Code: "ServiceUnavailable", Class: store.Throttled, Wait: providertest.RetryAfter},
		{Status: 429, Code: "", Class: store.Throttled, Wait: providertest.RetryAfter},
		{Status: 503, Code: "", Class: store.Throttled, Wait: providertest.RetryAfter},
		{Status: 500, Code: "InternalError", Class: store.Transient, Wait: providertest.RetryAfter},
		{Status: 502, Code: "", Class: store.Transient, Wait: providertest.RetryAfter},
		{Status: 403, Code: "SomethingNew", Class: store.Auth, Hint: "look up this error code"},
		{Status: 418, Code: "SomethingNew", Class: store.Permanent},
	} {
		t.Run(c.Name(), func(t *testing.T) {
			s := answering(t, c.Handler(document(c.Code, c.Message)))
			_, err := s.Put(t.Context(), "k", store.Body{Bytes: []byte("x"), Size: 1}, store.PutOptions{})
			c.Check(t, err)
		})
	}
}

// TestErrorsOfHead: they have no document, so the status alone says what they mean.
func TestErrorsOfHead(t *testing.T) {
	for status, want := range map[int]store.Class{
		403: store.Auth, 404: store.NotFound, 412: store.Precondition, 400: store.Permanent, 429: store.Throttled, 500: store.Transient, 503: store.Throttled,
	} {
		s := answering(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) })
		_, err := s.Stat(t.Context(), "k")
		if store.ClassOf(err) != want || !strings.Contains(err.Error(), fmt.Sprint(status)) {
			t.Errorf("%d: %v, want class %s", status, err, want)
		}
	}
}

// TestErrorsAfterStatus200: BOS may begin to answer before the work is done.
func TestErrorsAfterStatus200(t *testing.T) {
	for name, text := range map[string]string{
		"an error": document("InternalError", "We encountered an internal error. Please try again."), "nothing": "{}", "a page": "<html/>", "half": `{"eTag":"x`,
	} {
		s := answering(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(text)) })
		_, completed := s.CompleteUpload(t.Context(), "k", "id", []store.Part{{Number: 1, ETag: "x"}}, store.PutOptions{})
		_, copied := s.Copy(t.Context(), s, store.Object{Key: "a"}, "k", store.PutOptions{})
		_, part := s.CopyPart(t.Context(), store.PartCopy{Source: s, From: store.Object{Key: "a"}, Offset: 0, Length: 1, Key: "k", Upload: "id", Number: 1})
		for what, err := range map[string]error{"complete": completed, "copy": copied, "copy part": part} {
			if store.ClassOf(err) != store.Transient || name == "an error" && !strings.Contains(err.Error(), "InternalError") {
				t.Errorf("%s: %s error = %v, want a transient error that includes the server's code, if any", name, what, err)
			}
		}
		if _, err := s.CreateUpload(t.Context(), "k", store.PutOptions{}); err == nil {
			t.Errorf("%s: an upload was created", name)
		}
		if _, err := s.Check(t.Context()); store.ClassOf(err) != store.Misconfigured {
			t.Errorf("%s: Check() error = %v, want Misconfigured", name, err)
		}
		l := s.List(store.ListOptions{})
		if objects, err := l.Next(t.Context()); err == nil || err.Error() == "EOF" {
			t.Errorf("%s: a listing of %d objects, %v", name, len(objects), err)
		}
	}
}

// TestSuccessHasACode: an answer may say that all went well.
func TestSuccessHasACode(t *testing.T) {
	s := answering(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(`{"code":"success","eTag":"x"}`)) })
	if o, err := s.Copy(t.Context(), s, store.Object{Key: "a"}, "k", store.PutOptions{}); err != nil || o.ETag != "x" {
		t.Errorf("Copy() = %+v, %v, want ETag x", o, err)
	}
}

// FuzzErrorAnswers: no answer makes the reader of errors fail, and no text of a server is shown at length.
func FuzzErrorAnswers(f *testing.F) {
	f.Add(403, []byte(document("AccessDenied", "rate is too high")))
	f.Add(404, []byte{})
	f.Add(500, []byte(`{"code":{}}`))
	s := &Store{}
	f.Fuzz(func(t *testing.T, status int, body []byte) {
		providertest.CheckBounded(t, s.classify("op", "key", &wire.ResponseError{Status: status, Header: http.Header{}, Body: body}))
	})
}

// TestBadAccounts: what is wrong with credentials, clock, token or bucket ends the first contact with what to do.
func TestBadAccounts(t *testing.T) {
	server, at := newPlace(t)
	server.NewBucketIn("far-away", "gz")
	for name, c := range map[string]struct {
		change func(cfg *store.Config)
		skew   time.Duration
		class  store.Class
		says   string
	}{
		"all is well":      {func(*store.Config) {}, 0, "", ""},
		"access key":       {func(cfg *store.Config) { cfg.Credentials.AccessKey = "wrong" }, 0, store.Auth, "access key"},
		"secret":           {func(cfg *store.Config) { cfg.Credentials.SecretKey = "wrong" }, 0, store.Auth, "secret key"},
		"expired token":    {func(cfg *store.Config) { cfg.Credentials.SessionToken = "expired-token" }, 0, store.Auth, "token"},
		"missing bucket":   {func(cfg *store.Config) { cfg.Location.Bucket = "missing" }, 0, store.Misconfigured, "bucket"},
		"another region":   {func(cfg *store.Config) { cfg.Location.Bucket = "far-away" }, 0, store.Misconfigured, "region"},
		"clock ahead":      {func(*store.Config) {}, 20 * time.Minute, store.Transient, "clock"},
		"clock far behind": {func(*store.Config) {}, -31 * time.Minute, store.Transient, "clock"},
		"no server":        {func(cfg *store.Config) { cfg.Location.Options.Set("endpoint", "http://127.0.0.1:1") }, 0, store.Misconfigured, "endpoint"},
		"no TLS at all": {func(cfg *store.Config) {
			cfg.Location.Options.Set("endpoint", strings.Replace(at.url, "http", "https", 1))
		}, 0, store.Misconfigured, "TLS"},
		"odd characters in": {func(cfg *store.Config) { cfg.Credentials.AccessKey = "a/b" }, 0, store.Auth, "invalid characters"},
	} {
		cfg := at.config("", store.RoleSource)
		c.change(&cfg)
		s := openWith(t, cfg)
		s.Clock.Machine = func() time.Time { return time.Now().Add(c.skew) }
		clock, err := s.Check(t.Context())
		if c.class == "" {
			if err != nil || clock.IsZero() {
				t.Errorf("%s: Check() = %v, %v, want the server's time and no error", name, clock, err)
			}
			continue
		}
		if store.ClassOf(err) != c.class || !strings.Contains(err.Error(), c.says) || strings.Contains(err.Error(), at.account.SecretKey) {
			t.Errorf("%s: %v, want class %q and %q", name, err, c.class, c.says)
		}
		if c.skew != 0 {
			if _, err := s.Check(t.Context()); err != nil {
				t.Errorf("%s, by the server's time: %v", name, err)
			}
		}
	}
}

// TestWrongSecretOfSingle: a path that may name one object is first asked for by HEAD, whose refusal has no words.
func TestWrongSecretOfSingle(t *testing.T) {
	_, at := newPlace(t)
	cfg := at.config("photos", store.RoleSource)
	cfg.Credentials.SecretKey = "wrong"
	if _, _, err := openWith(t, cfg).Single(t.Context()); err == nil || !strings.Contains(err.Error(), "secret key") {
		t.Errorf("got %v, want a hint at the secret key", err)
	}
}

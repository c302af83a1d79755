package oss

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/providertest"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/storetest"
)

// answering opens a store whose every request is answered by h.
func answering(t *testing.T, h http.HandlerFunc) *Store {
	t.Helper()
	server, at := newPlace(t)
	storetest.Answers(server.OnRequest, h)
	return openWith(t, at.config("", store.RoleDestination))
}

func document(code, message, more string) string {
	return fmt.Sprintf(`<?xml version="1.0"?><Error><Code>%s</Code><Message>%s</Message>%s<EC>0099-1</EC></Error>`, code, message, more)
}

func TestErrorsAreClassified(t *testing.T) {
	for _, c := range []providertest.ErrorCase{
		{Status: 403, Code: "AccessDenied", Class: store.Auth, Hint: "permission"},
		{Status: 403, Code: "AccessDenied", Message: "The bucket you are attempting to access must be addressed using the specified endpoint.",
			Extra: "<Endpoint>oss-cn-shanghai.aliyuncs.com</Endpoint>", Class: store.Misconfigured, Hint: "endpoint=oss-cn-shanghai.aliyuncs.com"},
		{Status: 403, Code: "InvalidAccessKeyId", Class: store.Auth, Hint: "access key"},
		{Status: 403, Code: "SignatureDoesNotMatch", Class: store.Auth, Hint: "secret key"},
		{Status: 403, Code: "SecurityTokenExpired", Class: store.Auth, Hint: "expired"},
		{Status: 403, Code: "UserDisable", Class: store.Auth, Hint: "overdue payments"},
		{Status: 403, Code: "InDebt", Message: "Current user is indebted", Class: store.Auth, Hint: "overdue payments"},
		{Status: 403, Code: "InDebtOverdue", Class: store.Auth, Hint: "overdue payments"},
		{Status: 403, Code: "AbnormalBucketOwnerStatus", Class: store.Auth, Hint: "owner"},
		{Status: 403, Code: "AccessKeyIdAndSecurityTokenNotMatch", Class: store.Auth, Hint: "token"},
		{Status: 400, Code: "PublicEndpointForbidden", Class: store.Misconfigured, Hint: "bound_domain=true"},
		{Status: 400, Code: "ApkDownloadForbidden", Class: store.Permanent, Hint: "bound_domain=true"},
		{Status: 400, Code: "ExternalRedirectForbidden", Class: store.Permanent, Hint: "bound_domain=true"},
		{Status: 403, Code: "RequestTimeTooSkewed", Class: store.Misconfigured, Hint: "clock"},
		{Status: 403, Code: "InvalidObjectState", Class: store.Archived, Hint: "restore"},
		{Status: 400, Code: "BadRequest", Class: store.Transient, Wait: providertest.RetryAfter},
		{Status: 400, Code: "InvalidArgument", Message: "Invalid signing region in Authorization header.", Class: store.Misconfigured, Hint: "region"},
		{Status: 400, Code: "InvalidArgument", Class: store.Permanent},
		{Status: 404, Code: "NoSuchKey", Class: store.NotFound},
		{Status: 404, Code: "NoSuchBucket", Class: store.Misconfigured, Hint: "bucket"},
		{Status: 404, Code: "SymlinkTargetNotExist", Class: store.NotFound, Hint: "link"},
		{Status: 409, Code: "FileAlreadyExists", Class: store.Precondition},
		{Status: 409, Code: "FileImmutable", Class: store.Permanent, Hint: "retention"},
		{Status: 412, Code: "PreconditionFailed", Class: store.Precondition},
		{Status: 400, Code: "InvalidDigest", Class: store.Mismatch},
		{Status: 503, Code: "DownloadTrafficRateLimitExceeded", Class: store.Throttled, Wait: providertest.RetryAfter},
		{Status: 429, Code: "", Class: store.Throttled, Wait: providertest.RetryAfter},
		{Status: 503, Code: "", Class: store.Throttled, Wait: providertest.RetryAfter},
		{Status: 500, Code: "InternalError", Class: store.Transient, Wait: providertest.RetryAfter},
		{Status: 502, Code: "", Class: store.Transient, Wait: providertest.RetryAfter},
		{Status: 403, Code: "SomethingNew", Class: store.Auth, Hint: "look up this error code"},
		{Status: 418, Code: "SomethingNew", Class: store.Permanent},
	} {
		t.Run(c.Name(), func(t *testing.T) {
			doc := document(c.Code, c.Message, c.Extra)
			handler := func(w http.ResponseWriter, r *http.Request) {
				if r.Method == http.MethodHead {
					w.Header().Set("X-Oss-Err", base64.StdEncoding.EncodeToString([]byte(c.Body(doc))))
				}
				c.Handler(doc)(w, r)
			}
			var ec string
			if c.Code != "" {
				ec = "EC 0099-1"
			}
			_, _, err := answering(t, handler).Open(t.Context(), "k", store.OpenOptions{Length: -1})
			c.Check(t, err, ec)
			_, err = answering(t, handler).Stat(t.Context(), "k")
			c.Check(t, err, ec)
		})
	}
}

// TestErrorsAfterStatus200: OSS may begin to answer before the work is done.
func TestErrorsAfterStatus200(t *testing.T) {
	s := answering(t, func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write([]byte(document("InternalError", "Please try again.", "")))
	})
	_, err := s.CompleteUpload(t.Context(), "k", "id", []store.Part{{Number: 1, ETag: "x"}}, store.PutOptions{})
	if store.ClassOf(err) != store.Transient || !strings.Contains(err.Error(), "InternalError") {
		t.Errorf("CompleteUpload() error = %v, want a transient InternalError", err)
	}
	_, err = s.Copy(t.Context(), s, store.Object{Key: "a"}, "k", store.PutOptions{})
	if store.ClassOf(err) != store.Transient || !strings.Contains(err.Error(), "InternalError") {
		t.Errorf("Copy() error = %v, want a transient InternalError", err)
	}
	other := answering(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("<html/>")) })
	if _, err := other.Copy(t.Context(), other, store.Object{Key: "a"}, "k", store.PutOptions{}); err == nil {
		t.Error("a page of HTML passed for a copy")
	}
	if _, err := other.Check(t.Context()); store.ClassOf(err) != store.Misconfigured {
		t.Errorf("check of a web server: %v", err)
	}
}

// FuzzErrorAnswers: no answer makes the reader of errors fail, and no text of a server is shown at length.
func FuzzErrorAnswers(f *testing.F) {
	f.Add(403, []byte(document("AccessDenied", "must be addressed using the specified endpoint", "<Endpoint>x</Endpoint>")), "")
	f.Add(404, []byte{}, base64.StdEncoding.EncodeToString([]byte(document("NoSuchKey", "", ""))))
	s := &Store{}
	f.Fuzz(func(t *testing.T, status int, body []byte, header string) {
		providertest.CheckBounded(t, s.classify("op", "key", refusedWith(status, body, header)))
	})
}

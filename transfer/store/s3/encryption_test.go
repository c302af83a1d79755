package s3

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	fake "github.com/bucketbrigade/brigade/test/fakes/s3"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestReadOfCustomerEncryptedObjectIsExplained(t *testing.T) {
	s := openFake(t, "", func(w http.ResponseWriter, _ *http.Request) {
		// This is ErrSSEEncryptedObject in MinIO's cmd/api-errors.go.
		refuse(w, http.StatusBadRequest, "InvalidRequest",
			"The object was stored using a form of Server Side Encryption. The correct parameters must be provided to retrieve the object.")
	})
	_, statErr := s.Stat(t.Context(), "k")
	_, _, openErr := s.Open(t.Context(), "k", store.OpenOptions{Length: -1})
	_, copyErr := s.Copy(t.Context(), s, store.Object{Key: "k"}, "to", store.PutOptions{})
	for op, err := range map[string]error{"Stat": statErr, "Open": openErr, "Copy": copyErr} {
		if store.ClassOf(err) != store.Permanent || !strings.Contains(err.Error(), "SSE-C") {
			t.Errorf("%s() error = %v, want a permanent error that mentions SSE-C", op, err)
		}
		if err != nil && !strings.Contains(err.Error(), "https") {
			t.Errorf("%s() error = %v, want it to say that a key needs https", op, err)
		}
	}
}

func TestRejectedWriteOptionStopsTheJob(t *testing.T) {
	for _, c := range []struct {
		status              int
		code, message, hint string
	}{
		{http.StatusBadRequest, "AccessControlListNotSupported", "The bucket does not allow ACLs", "remove the acl option"},
		{http.StatusBadRequest, "KMS.NotFoundException", "Invalid keyId", "sse_kms_key_id"},
		{http.StatusNotImplemented, "NotImplemented", "Server side encryption specified but KMS is not configured", "sse_kms_key_id"},
	} {
		s := openFake(t, "", func(w http.ResponseWriter, _ *http.Request) { refuse(w, c.status, c.code, c.message) })
		s.writes.Options = store.WriteOptions{ACL: "public-read", SSE: "aws:kms"}
		_, putErr := s.Put(t.Context(), "k", store.Body{}, store.PutOptions{Condition: store.Condition{Absent: true}})
		_, uploadErr := s.CreateUpload(t.Context(), "k", store.PutOptions{})
		for _, err := range []error{putErr, uploadErr} {
			if store.ClassOf(err) != store.Misconfigured || !strings.Contains(err.Error(), c.hint) {
				t.Errorf("%s: error = %v, want a configuration error that contains %q", c.code, err, c.hint)
			}
		}
	}
}

func TestIgnoredEncryptionIsReported(t *testing.T) {
	for _, encrypts := range []bool{true, false} {
		_, at := fake.Start(t, fake.Habits{Encrypted: encrypts})
		s := openURL(t, at, "")
		s.writes.Options.SSE = "aws:kms"
		if _, err := s.Put(t.Context(), "k", store.Body{}, store.PutOptions{}); err != nil {
			t.Fatal(err)
		}
		if got := s.WritePolicy().Unconfirmed; got == encrypts {
			t.Errorf("server encrypts = %v: Unconfirmed = %v, want %v", encrypts, got, !encrypts)
		}
	}
}

func TestSDKSignsForRegionWithUnderscore(t *testing.T) {
	var signed string
	cfg := openFake(t, "", func(_ http.ResponseWriter, r *http.Request) { signed = r.Header.Get("Authorization") }).cfg
	cfg.Location.Scheme = "ks3"
	cfg.Location.Options.Set("region", "jr-beijing")
	s, err := open(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if err := s.AbortUpload(t.Context(), "k", "id"); err != nil || !strings.Contains(signed, "/JR_BEIJING/s3/") {
		t.Errorf("AbortUpload() = %v with Authorization %q, want a signature for JR_BEIJING", err, signed)
	}
}

func TestCopiedPartUnderKMSHasNoMD5(t *testing.T) {
	s := openFake(t, "", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set(headerSSE, "aws:kms")
		_, _ = w.Write([]byte(`<CopyPartResult><ETag>"0123456789abcdef0123456789abcdef"</ETag></CopyPartResult>`))
	})
	part, err := s.CopyPart(t.Context(), store.PartCopy{Source: s, From: store.Object{Key: "from"}, Key: "k", Upload: "u", Number: 1, Length: 1})
	if err != nil || part.Sums.MD5 != "" {
		t.Errorf("CopyPart() = %+v, %v, want a part without an MD5", part, err)
	}
}

func TestAnyResponseOfAnUploadConfirmsItsEncryption(t *testing.T) {
	for _, confirming := range []string{"uploads", "partNumber", "uploadId", "none"} {
		s := openFake(t, "", func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Query().Has(confirming) {
				w.Header().Set(headerSSE, "AES256")
			}
			w.Header().Set("Etag", `"e"`)
			_, _ = w.Write([]byte("<Result><UploadId>u</UploadId><ETag>e-1</ETag></Result>"))
		})
		s.writes.Options.SSE = "AES256"
		id, createErr := s.CreateUpload(t.Context(), "k", store.PutOptions{})
		part, partErr := s.UploadPart(t.Context(), "k", id, 1, store.Body{})
		_, completeErr := s.CompleteUpload(t.Context(), "k", id, []store.Part{part}, store.PutOptions{})
		if err := errors.Join(createErr, partErr, completeErr); err != nil {
			t.Fatal(err)
		}
		if got, want := s.WritePolicy().Unconfirmed, confirming == "none"; got != want {
			t.Errorf("confirmed by requests with %s: Unconfirmed = %v, want %v", confirming, got, want)
		}
	}
}

func TestBare400IsExplainedByGet(t *testing.T) {
	for _, c := range []struct{ code, message, want string }{
		{"XMinioInvalidObjectName", "Object name contains unsupported characters.", "unsupported characters"}, // observed on MinIO
		{"", "", "HTTP 400"},
	} {
		s := openFake(t, "", func(w http.ResponseWriter, _ *http.Request) { refuse(w, http.StatusBadRequest, c.code, c.message) })
		_, err := s.Stat(t.Context(), "a//b")
		if store.ClassOf(err) != store.Permanent || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "SSE-C") {
			t.Errorf("Stat() error = %v, want a permanent error with %q and without SSE-C", err, c.want)
		}
	}
}

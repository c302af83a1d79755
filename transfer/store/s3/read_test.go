package s3

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestAnswersToRangesAreChecked(t *testing.T) {
	for _, c := range []struct {
		name   string
		status int
		rng    string // Content-Range
		length int
		ok     bool
	}{
		{"right", 206, "bytes 10-19/100", 10, true},
		{"another start", 206, "bytes 11-20/100", 10, false},
		{"shorter", 206, "bytes 10-18/100", 9, false},
		{"longer", 206, "bytes 10-20/100", 11, false},
		{"another length", 206, "bytes 10-19/100", 9, false},
		{"size unknown", 206, "bytes 10-19/*", 10, false},
		{"none", 206, "", 10, false},
		{"beyond the size", 206, "bytes 10-19/15", 10, false},
		{"overflow", 206, "bytes 10-19/99999999999999999999", 10, false},
		{"ignored", 200, "", 100, false},
		{"end of the object", 206, "bytes 10-14/15", 5, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := openFake(t, "", func(w http.ResponseWriter, r *http.Request) {
				if got := r.Header.Get("Range"); got != "bytes=10-19" {
					t.Errorf("Range header = %q, want \"bytes=10-19\"", got)
				}
				w.Header().Set("Content-Range", c.rng)
				w.Header().Set("ETag", `"e1"`)
				w.Header().Set("Content-Length", fmt.Sprint(c.length))
				w.WriteHeader(c.status)
				_, _ = io.WriteString(w, strings.Repeat("x", c.length))
			})
			r, _, err := s.Open(t.Context(), "k", store.OpenOptions{Offset: 10, Length: 10})
			if (err == nil) != c.ok {
				t.Fatalf("Open() error = %v, want success = %v", err, c.ok)
			}
			if err != nil {
				if store.ClassOf(err) != store.Permanent {
					t.Errorf("class of %v", err)
				}
				return
			}
			if got, err := io.ReadAll(r); err != nil || len(got) != c.length {
				t.Errorf("ReadAll() = %d bytes, %v, want %d, nil", len(got), err, c.length)
			}
			_ = r.Close()
		})
	}
}

// TestErrorsInPlaceOfContent: somebody on the way answers 200 with an error, which must not be taken for the object.
func TestErrorsInPlaceOfContent(t *testing.T) {
	const document = `<?xml version="1.0" encoding="UTF-8"?><Error><Code>InternalError</Code></Error>`
	for _, kind := range []string{"application/xml", "text/plain", ""} {
		s := openFake(t, "", func(w http.ResponseWriter, _ *http.Request) {
			w.Header()["Content-Type"] = []string{kind}
			w.Header().Set("Content-Length", fmt.Sprint(len(document)))
			_, _ = io.WriteString(w, document)
		})
		for _, size := range []int64{0, 10, int64(len(document))} {
			r, _, err := s.Open(t.Context(), "k", store.OpenOptions{Length: -1, IfMatch: "e1", Size: size})
			if err == nil {
				_ = r.Close()
			}
			if err == nil || store.ClassOf(err) != store.Transient {
				t.Errorf("type %q, an object of %d bytes: error %v", kind, size, err)
			}
		}
		// Retries and lists of keys have no listing that names a version.
		if o, err := s.Stat(t.Context(), "k"); store.ClassOf(err) != store.Transient {
			t.Errorf("type %q, looked at: %d bytes, error %v", kind, o.Size, err)
		}
		if _, o, err := s.Open(t.Context(), "k", store.OpenOptions{Length: -1}); store.ClassOf(err) != store.Transient {
			t.Errorf("type %q, any version: %d bytes, error %v", kind, o.Size, err)
		}
	}
}

func TestTruncatedContentIsAnError(t *testing.T) {
	s := openFake(t, "", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("ETag", `"e1"`)
		w.Header().Set("Content-Length", "100")
		_, _ = io.WriteString(w, "only this")
	})
	r, _, err := s.Open(t.Context(), "k", store.OpenOptions{Length: -1})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = r.Close() }()
	if _, err := io.ReadAll(r); store.ClassOf(err) != store.Transient || err == nil {
		t.Errorf("ReadAll() error = %v, want class transient", err)
	}
}

func TestCompressedObjectsComeAsTheyAre(t *testing.T) {
	s := openFake(t, "", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Encoding", "gzip")
		w.Header().Set("ETag", `"e1"`)
		w.Header().Set("Content-Length", "4")
		_, _ = io.WriteString(w, "\x1f\x8b\x08\x00")
	})
	r, o, err := s.Open(t.Context(), "k", store.OpenOptions{Length: -1})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = r.Close() }()
	if got, err := io.ReadAll(r); err != nil || string(got) != "\x1f\x8b\x08\x00" || o.Meta.ContentEncoding != "gzip" {
		t.Errorf("ReadAll() = %q, %v with metadata %+v, want the raw gzip bytes and Content-Encoding gzip", got, err, o.Meta)
	}
}

// MinIO 2025-01-20 responds with 404 to a GET of an object whose key its KMS lacks, and with 200 to a HEAD
// (ErrKeyNotFound in internal/kms/errors.go of https://github.com/minio/minio).
func TestUnknown404OfAReadIsConfirmed(t *testing.T) {
	for name, c := range map[string]struct {
		code     string
		head     int
		class    store.Class
		requests string
	}{
		"missing":                    {"NoSuchKey", 404, store.NotFound, "GET"},
		"missing, without a code":    {"", 404, store.NotFound, "GET"},
		"missing, with another code": {"ObjectNotFound", 404, store.NotFound, "GET HEAD"},
		"no bucket":                  {"NoSuchBucket", 404, store.Misconfigured, "GET"},
		"no KMS key":                 {"kms:KeyNotFound", 200, store.Permanent, "GET HEAD"},
		"the check fails":            {"kms:KeyNotFound", 500, store.Transient, "GET HEAD"},
	} {
		var requests []string
		s := openFake(t, "", func(w http.ResponseWriter, r *http.Request) {
			requests = append(requests, r.Method)
			if r.Method == http.MethodGet {
				refuse(w, http.StatusNotFound, c.code, "no")
				return
			}
			w.Header().Set("Etag", `"e1"`)
			w.Header().Set("Content-Length", "5")
			w.WriteHeader(c.head)
		})
		_, _, err := s.Open(t.Context(), "k", store.OpenOptions{Length: -1})
		if got := strings.Join(requests, " "); store.ClassOf(err) != c.class || got != c.requests {
			t.Errorf("%s: Open() = %v after %q, want class %q after %q", name, err, got, c.class, c.requests)
		}
		if c.class == store.Permanent && store.CodeOf(err) != c.code {
			t.Errorf("%s: Open() = %v, want the server's code %s", name, err, c.code)
		}
	}
}

// See x-amz-missing-meta in https://docs.aws.amazon.com/AmazonS3/latest/API/API_GetObject.html.
func TestWithheldMetadataIsNoticed(t *testing.T) {
	for count, want := range map[string]bool{"": false, "0": false, "2": true} {
		s := openFake(t, "", func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Etag", `"e1"`)
			w.Header().Set("Content-Length", "5")
			w.Header().Set("X-Amz-Missing-Meta", count)
		})
		o, err := s.Stat(t.Context(), "k")
		if err != nil {
			t.Fatal(err)
		}
		if got := o.Meta.WithholdsUserMetadata(); got != want {
			t.Errorf("WithholdsUserMetadata() with the count %q = %t, want %t", count, got, want)
		}
	}
}

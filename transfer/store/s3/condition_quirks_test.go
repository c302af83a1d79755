package s3

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestDeleteIfChecksTheETagForMinIO(t *testing.T) {
	var deletes atomic.Int32
	s := openFake(t, "", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Server", "MinIO")
		w.Header().Set("Etag", `"new"`)
		w.Header().Set("Content-Length", "0")
		if r.Method == http.MethodDelete { // whatever its If-Match, as RELEASE.2025-01-20T14-49-07Z does
			deletes.Add(1)
		}
	})
	if _, err := s.Stat(t.Context(), "k"); err != nil {
		t.Fatal(err)
	}
	if err := s.DeleteIf(t.Context(), "k", "old"); store.ClassOf(err) != store.Precondition || deletes.Load() != 0 {
		t.Errorf("DeleteIf(old) = %v after %d deletions, want class precondition and none", err, deletes.Load())
	}
	if err := s.DeleteIf(t.Context(), "k", "new"); err != nil || deletes.Load() != 1 {
		t.Errorf("DeleteIf(new) = %v after %d deletions, want nil and one", err, deletes.Load())
	}
}

func TestMultipartResponsesThatEchoControlCharacters(t *testing.T) {
	const key = "a\bb"
	for _, echo := range []string{"a&#x8;b", key} {
		s := openFake(t, "", func(w http.ResponseWriter, r *http.Request) {
			root, rest := "CopyPartResult", "<ETag>e</ETag>"
			switch create := r.URL.Query().Has("uploads"); {
			case r.Method == http.MethodDelete:
				w.WriteHeader(http.StatusForbidden)
				root, rest = "Error", "<Code>ExpiredToken</Code>"
			case create && r.Method == http.MethodPost:
				root, rest = "InitiateMultipartUploadResult", "<UploadId>u</UploadId>"
			case create:
				root, rest = "ListMultipartUploadsResult", "<Upload><Key>"+echo+"</Key><UploadId>u</UploadId></Upload>"
			case r.Method == http.MethodGet:
				root, rest = "ListPartsResult", "<Part><PartNumber>1</PartNumber></Part>"
			case r.Method == http.MethodPost:
				root = "CompleteMultipartUploadResult"
			}
			fmt.Fprintf(w, "<%s><Key>%s</Key>%s</%[1]s>", root, echo, rest)
		})
		ctx := t.Context()
		if id, err := s.CreateUpload(ctx, key, store.PutOptions{}); id != "u" || err != nil {
			t.Errorf("%q: CreateUpload() = %q, %v, want u", echo, id, err)
		}
		if uploads, err := s.ListUploads(ctx, key); len(uploads) != 1 || err != nil {
			t.Errorf("%q: ListUploads() = %v, %v, want one upload", echo, uploads, err)
		}
		if part, err := s.CopyPart(ctx, store.PartCopy{Source: s, From: store.Object{Key: key}, Length: 1, Key: key, Upload: "u", Number: 1}); part.ETag != "e" {
			t.Errorf("%q: CopyPart() = %v, %v, want the ETag e", echo, part, err)
		}
		parts, err := s.ListParts(ctx, key, "u")
		if len(parts) != 1 || err != nil {
			t.Errorf("%q: ListParts() = %v, %v, want one part", echo, parts, err)
		}
		if o, err := s.CompleteUpload(ctx, key, "u", parts, store.PutOptions{}); o.ETag != "e" || err != nil {
			t.Errorf("%q: CompleteUpload() = %v, %v, want the ETag e", echo, o, err)
		}
		if err := s.AbortUpload(ctx, key, "u"); store.CodeOf(err) != "ExpiredToken" {
			t.Errorf("%q: AbortUpload() = %v, want the code ExpiredToken", echo, err)
		}
	}
}

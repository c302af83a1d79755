package kodo

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// upload builds a request for version 2 of the multipart upload API
// (https://developer.qiniu.com/kodo/6364/multipartupload-interface).
func (s *Store) upload(op, method, key, id string, opts store.PutOptions) (wire.Request, error) {
	full := s.Prefix + key
	if err := checkKey(full); err != nil {
		return wire.Request{}, wire.Permanent(op, key, err)
	}
	path := "/buckets/" + s.Bucket + "/objects/" + encoded(full) + "/uploads"
	if id != "" {
		if !isUploadID(id) {
			return wire.Request{}, &store.Error{Op: op, Key: key, Class: store.NotFound, Err: fmt.Errorf("%q is not a valid upload ID", wire.Truncate(id, 100))}
		}
		path += "/" + id
	}
	header := http.Header{"Authorization": {"UpToken " + s.token(key, opts)}}
	return wire.Request{Op: op, Method: method, Key: key, Path: path, Header: header}, nil
}

// isUploadID reports whether id is safe to use in a URL path without escaping.
func isUploadID(id string) bool {
	for i := range len(id) {
		if c := id[i]; !isAlphanumeric(c) && c != '-' && c != '_' && c != '=' && c != '.' {
			return false
		}
	}
	return id != "." && id != ".." && len(id) <= 1024
}

// CreateUpload implements store.MultipartUploader. Metadata is sent later, by CompleteUpload.
func (s *Store) CreateUpload(ctx context.Context, key string, opts store.PutOptions) (string, error) {
	const op = "create upload"
	if err := checkMeta(&opts.Meta); err != nil {
		return "", wire.Permanent(op, key, err)
	}
	opts.Condition = store.Condition{} // the condition applies when the upload is completed
	r, err := s.upload(op, http.MethodPost, key, "", opts)
	if err != nil {
		return "", err
	}
	var out struct {
		ID string `json:"uploadId"`
	}
	if _, err := s.api[ofUploads].Read(ctx, r, &out); err != nil {
		return "", err
	}
	if out.ID == "" || !isUploadID(out.ID) {
		return "", wire.MissingField(op, key, "upload ID")
	}
	return out.ID, nil
}

// ListUploads implements store.MultipartUploader. It returns nothing, because Kodo cannot list open
// uploads. An upload whose ID was lost remains until it expires, seven days after it started.
func (s *Store) ListUploads(context.Context, string) ([]store.Upload, error) { return nil, nil }

// UploadPart implements store.MultipartUploader.
func (s *Store) UploadPart(ctx context.Context, key, id string, n int, body store.Body) (store.Part, error) {
	const op = "upload part"
	r, err := s.upload(op, http.MethodPut, key, id, store.PutOptions{})
	if err != nil {
		return store.Part{}, err
	}
	content, err := wire.NewPayload(ctx, body)
	if err != nil {
		return store.Part{}, wire.Wrap(ctx, op, key, err)
	}
	r.Path += "/" + strconv.Itoa(n)
	r.Body = content
	r.Header["Content-Type"] = []string{octetStream}
	if body.Sums.MD5 != "" {
		r.Header["Content-Md5"] = []string{hex.EncodeToString([]byte(body.Sums.MD5))}
	}
	var out struct {
		ETag string `json:"etag"`
		MD5  string `json:"md5"`
	}
	if _, err := s.api[ofUploads].Read(ctx, r, &out); err != nil {
		return store.Part{}, badDigest(err, body)
	}
	if out.ETag == "" {
		return store.Part{}, wire.MissingField(op, key, "ETag")
	}
	return store.Part{Number: n, Size: body.Size, ETag: out.ETag, Sums: sumsOf("", out.MD5)}, nil
}

// badDigest changes the class of err to Mismatch if the server rejected the content because of its
// MD5.
func badDigest(err error, body store.Body) error {
	var e *store.Error
	if body.Sums.MD5 != "" && errors.As(err, &e) && e.Code == "400" && e.Err != nil && mentionsMD5(e.Err.Error()) {
		e.Class = store.Mismatch
	}
	return err
}

// listedParts is the response to listParts (https://developer.qiniu.com/kodo/6858/listparts).
type listedParts struct {
	Next  int `json:"partNumberMarker"` // 0 on the last page
	Parts []struct {
		Number int    `json:"partNumber"`
		ETag   string `json:"etag"`
		Size   int64  `json:"size"`
	} `json:"parts"`
}

// ListParts implements store.MultipartUploader. The ETag of a part is its QETag.
func (s *Store) ListParts(ctx context.Context, key, id string) ([]store.Part, error) {
	const op = "list parts"
	return wire.ListParts(key, maxParts, func(last int) (*wire.PartsPage, error) {
		r, err := s.upload(op, http.MethodGet, key, id, store.PutOptions{})
		if err != nil {
			return nil, err
		}
		if r.Query = "max-parts=" + strconv.Itoa(pageSize); last > 0 {
			r.Query += "&part-number-marker=" + strconv.Itoa(last)
		}
		var doc listedParts
		if _, err := s.api[ofUploads].Read(ctx, r, &doc); err != nil {
			return nil, err
		}
		page := &wire.PartsPage{Truncated: doc.Next != 0, Next: doc.Next}
		for _, p := range doc.Parts {
			page.Parts = append(page.Parts, store.Part{Number: p.Number, Size: p.Size, ETag: p.ETag, Sums: sumsOf(p.ETag, "")})
		}
		return page, nil
	})
}

// completeRequest is the body of the request that completes a multipart upload
// (https://developer.qiniu.com/kodo/6368/complete-multipart-upload).
type completeRequest struct {
	Parts []completedPart   `json:"parts"`
	MIME  string            `json:"mimeType,omitempty"`
	User  map[string]string `json:"metadata,omitempty"`
}

type completedPart struct {
	ETag   string `json:"etag"`
	Number int    `json:"partNumber"`
}

// CompleteUpload implements store.MultipartUploader.
func (s *Store) CompleteUpload(ctx context.Context, key, id string, parts []store.Part, opts store.PutOptions) (store.Object, error) {
	const op = "complete upload"
	r, err := s.upload(op, http.MethodPost, key, id, opts)
	if err != nil {
		return store.Object{}, err
	}
	if err := checkMeta(&opts.Meta); err != nil {
		return store.Object{}, wire.Permanent(op, key, err)
	}
	doc := completeRequest{MIME: opts.Meta.ContentType, User: userFields(&opts.Meta)}
	for _, p := range parts {
		doc.Parts = append(doc.Parts, completedPart{p.ETag, p.Number})
	}
	text, err := json.Marshal(doc)
	if err != nil {
		return store.Object{}, wire.Permanent(op, key, err)
	}
	if r.Body, err = wire.NewPayload(ctx, store.Body{Bytes: text, Size: int64(len(text))}); err != nil {
		return store.Object{}, wire.Permanent(op, key, err)
	}
	if err := wire.BeforeCommit(op, key, &opts); err != nil {
		return store.Object{}, err
	}
	r.Header["Content-Type"] = []string{"application/json"}
	r.Slow = true
	var out writeResponse
	if _, err := s.api[ofUploads].Read(ctx, r, &out); err != nil {
		return store.Object{}, err
	}
	return s.written(op, key, wire.SizeOf(parts), out)
}

// AbortUpload implements store.MultipartUploader.
func (s *Store) AbortUpload(ctx context.Context, key, id string) error {
	r, err := s.upload("abort upload", http.MethodDelete, key, id, store.PutOptions{})
	if err == nil {
		_, _, err = s.api[ofUploads].ReadAll(ctx, r)
	}
	return wire.IgnoreNotFound(err)
}

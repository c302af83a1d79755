// Package s3op identifies the S3 operation of a path-style HTTP request, so that test servers and
// proxies use the same names to count and select requests.
package s3op

import (
	"bytes"
	"encoding/xml"
	"io"
	"net/http"
	"net/url"
	"strings"
)

// Operation is an S3 operation, or a group of operations that tests need not distinguish.
type Operation int

// The operations. ListObjects covers both API versions.
const (
	Other Operation = iota
	PutObject
	GetObject
	HeadObject
	DeleteObject
	CopyObject
	ListObjects
	HeadBucket
	CreateMultipartUpload
	UploadPart
	UploadPartCopy
	ListParts
	ListMultipartUploads
	CompleteMultipartUpload
	AbortMultipartUpload
	DeleteObjects
	// Count is the number of operations.
	Count
)

// String returns the operation's name in the S3 API.
func (o Operation) String() string {
	return [Count]string{
		"Other", "PutObject", "GetObject", "HeadObject", "DeleteObject", "CopyObject", "ListObjects", "HeadBucket",
		"CreateMultipartUpload", "UploadPart", "UploadPartCopy", "ListParts", "ListMultipartUploads",
		"CompleteMultipartUpload", "AbortMultipartUpload", "DeleteObjects",
	}[o]
}

// Request is a parsed S3 request.
type Request struct {
	Op          Operation
	Bucket, Key string
	Query       url.Values
}

// Parse returns the operation, bucket, key and query of a request.
func Parse(r *http.Request) Request {
	var q Request
	q.Bucket, q.Key, _ = strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	if r.URL.RawQuery != "" {
		q.Query = r.URL.Query()
	}
	switch {
	case q.Bucket == "":
	case q.Key == "":
		q.Op = ofBucket(r.Method, q.Query)
	default:
		q.Op = ofObject(r.Method, q.Query, r.Header.Get("X-Amz-Copy-Source") != "")
	}
	return q
}

// Expand returns the result of Parse, followed by one DeleteObject request for each key that a
// DeleteObjects request names. Code that watches deletions thus sees all of them. The body of r can
// still be read afterwards.
func Expand(r *http.Request) []Request {
	all := []Request{Parse(r)}
	if all[0].Op != DeleteObjects {
		return all
	}
	// A server rejects a body that is incomplete or malformed, so it deletes nothing.
	body, _ := io.ReadAll(r.Body)
	r.Body = io.NopCloser(bytes.NewReader(body))
	var doc struct{ Object []struct{ Key string } }
	_ = xml.Unmarshal(body, &doc)
	for _, o := range doc.Object {
		all = append(all, Request{Op: DeleteObject, Bucket: all[0].Bucket, Key: o.Key})
	}
	return all
}

func ofBucket(method string, q url.Values) Operation {
	switch {
	case method == http.MethodHead:
		return HeadBucket
	case method == http.MethodPost && q.Has("delete"):
		return DeleteObjects
	case method != http.MethodGet:
		return Other
	case q.Has("uploads"):
		return ListMultipartUploads
	}
	// A GET on a bucket is a listing unless it names a subresource.
	for _, sub := range []string{
		"location", "versioning", "acl", "policy", "tagging", "object-lock", "versions", "encryption", "website",
		"worm", "objectWorm", "objectlock",
	} {
		if q.Has(sub) {
			return Other
		}
	}
	return ListObjects
}

func ofObject(method string, q url.Values, copies bool) Operation {
	inUpload := q.Has("uploadId")
	switch method {
	case http.MethodPut:
		switch {
		case inUpload && copies:
			return UploadPartCopy
		case inUpload:
			return UploadPart
		case copies:
			return CopyObject
		case q.Has("tagging") || q.Has("acl"):
			return Other
		}
		return PutObject
	case http.MethodGet:
		switch {
		case inUpload:
			return ListParts
		case q.Has("tagging"), q.Has("acl"), q.Has("attributes"), q.Has("annotation"):
			return Other
		}
		return GetObject
	case http.MethodHead:
		return HeadObject
	case http.MethodDelete:
		if inUpload {
			return AbortMultipartUpload
		}
		return DeleteObject
	case http.MethodPost:
		switch {
		case q.Has("uploads"):
			return CreateMultipartUpload
		case inUpload:
			return CompleteMultipartUpload
		}
	}
	return Other
}

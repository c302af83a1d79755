package gs

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// readXML sends a request and decodes the XML response into doc.
func (s *Store) readXML(ctx context.Context, r wire.Request, doc any) (http.Header, error) {
	h, data, err := s.Calls.ReadAll(ctx, r)
	if err != nil {
		return nil, err
	}
	if err := wire.UnmarshalXML(data, doc); err != nil {
		return nil, malformedError(&r, h, err)
	}
	return h, nil
}

// CreateUpload implements store.MultipartUploader
// (https://cloud.google.com/storage/docs/xml-api/post-object-multipart).
func (p *Parallel) CreateUpload(ctx context.Context, key string, opts store.PutOptions) (string, error) {
	const op = "create upload"
	full, err := p.fullName(op, key, false)
	if err != nil {
		return "", err
	}
	header, err := p.uploadHeader(&opts.Meta)
	if err != nil {
		return "", wire.Permanent(op, key, err)
	}
	var out wire.XMLUploadID
	r := wire.Request{Op: op, Method: http.MethodPost, Key: key, Path: p.xmlPath(full), Query: "uploads", Header: header}
	h, err := p.readXML(ctx, r, &out)
	switch {
	case err != nil:
		return "", asMissingBucket(err)
	case out.ID == "":
		return "", malformedError(&r, h, errors.New("the upload ID is missing"))
	}
	return out.ID, nil
}

// uploadHeader returns the metadata headers for a new multipart upload.
func (s *Store) uploadHeader(m *store.Metadata) (http.Header, error) {
	h := make(http.Header, 16)
	without := *m
	without.Expires = ""
	if err := s.rules().Set(h, &without); err != nil {
		return nil, err
	}
	if _, err := aclOf(s.accessFor(m)); err != nil {
		return nil, err
	}
	for name, value := range map[string]string{
		"X-Goog-Storage-Class": m.Class.Name, "X-Goog-Acl": string(s.accessFor(m)), "X-Goog-Encryption-Kms-Key-Name": s.opts.kmsKey,
	} {
		if value != "" {
			h[name] = []string{value}
		}
	}
	return h, nil
}

// ListUploads implements store.MultipartUploader
// (https://cloud.google.com/storage/docs/xml-api/get-bucket-uploads).
func (p *Parallel) ListUploads(ctx context.Context, key string) ([]store.Upload, error) {
	const op = "list uploads"
	full, err := p.fullName(op, key, false)
	if err != nil {
		return nil, err
	}
	return wire.ListUploads(key, full, func(keyMarker, idMarker string) (*wire.UploadsPage, error) {
		query := wire.UploadsQuery(pageSize, full, keyMarker, idMarker)
		r := wire.Request{Op: op, Method: http.MethodGet, Key: key, Path: "/" + wire.EscapeQuery(p.Bucket) + "/", Query: query}
		var doc wire.XMLUploads
		if _, err := p.readXML(ctx, r, &doc); err != nil {
			return nil, err
		}
		return doc.Page(), nil
	})
}

// UploadPart implements store.MultipartUploader
// (https://cloud.google.com/storage/docs/xml-api/put-object-multipart).
func (p *Parallel) UploadPart(ctx context.Context, key, id string, n int, body store.Body) (store.Part, error) {
	const op = "upload part"
	full, err := p.fullName(op, key, false)
	if err != nil {
		return store.Part{}, err
	}
	content, err := wire.NewPayload(ctx, body)
	if err != nil {
		return store.Part{}, wire.Wrap(ctx, op, key, err)
	}
	r := wire.Request{
		Op: op, Method: http.MethodPut, Key: key, Path: p.xmlPath(full), Body: content, Header: make(http.Header, 8),
		Query: wire.PartQuery(n, id),
	}
	if hash := hashOf(body.Sums); hash != "" {
		r.Header["X-Goog-Hash"] = []string{hash}
	}
	resp, err := p.Calls.Do(ctx, r)
	if err != nil {
		return store.Part{}, err
	}
	etag := wire.Unquote(resp.Header.Get("Etag"))
	if etag == "" {
		return store.Part{}, malformedError(&r, resp.Header, errors.New("the ETag is missing"))
	}
	return store.Part{Number: n, Size: body.Size, ETag: etag, Sums: sumsOf(resp.Header)}, nil
}

// ListParts implements store.MultipartUploader
// (https://cloud.google.com/storage/docs/xml-api/get-object-multipart). The ETag of a part is its
// MD5.
func (p *Parallel) ListParts(ctx context.Context, key, id string) ([]store.Part, error) {
	const op = "list parts"
	full, err := p.fullName(op, key, true)
	if err != nil {
		return nil, err
	}
	return wire.ListParts(key, maxParts, func(last int) (*wire.PartsPage, error) {
		var doc wire.XMLParts
		query := wire.PartsQuery(pageSize, last, id)
		r := wire.Request{Op: op, Method: http.MethodGet, Key: key, Path: p.xmlPath(full), Query: query}
		if _, err := p.readXML(ctx, r, &doc); err != nil {
			return nil, err
		}
		return doc.Page(func(etag string) store.Checksums { return store.Checksums{MD5: store.SumsOfETag(etag).MD5} }), nil
	})
}

// CompleteUpload implements store.MultipartUploader
// (https://cloud.google.com/storage/docs/xml-api/post-object-complete). The request does not
// support preconditions, so we check the condition just before sending it. Afterwards we stat the
// object, which is the only reliable way to get its generation and checksums.
func (p *Parallel) CompleteUpload(ctx context.Context, key, id string, parts []store.Part, opts store.PutOptions) (store.Object, error) {
	const op = "complete upload"
	full, err := p.fullName(op, key, false)
	if err != nil {
		return store.Object{}, err
	}
	if err := p.conditionHolds(ctx, op, key, opts.Condition); err != nil {
		return store.Object{}, err
	}
	text, err := wire.CompletionXML(parts)
	if err != nil {
		return store.Object{}, wire.Permanent(op, key, err)
	}
	if err := wire.BeforeCommit(op, key, &opts); err != nil {
		return store.Object{}, err
	}
	var out wire.XMLCompleted
	r := wire.Request{
		Op: op, Method: http.MethodPost, Key: key, Path: p.xmlPath(full), Query: "uploadId=" + wire.EscapeQuery(id), Document: text, Slow: true,
		Header: http.Header{"Content-Type": []string{"application/xml"}},
	}
	h, err := p.readXML(ctx, r, &out)
	if err != nil {
		return store.Object{}, err
	}
	o, err := p.stat(ctx, op, key)
	switch {
	case err != nil:
		return store.Object{}, err
	case o.Size != wire.SizeOf(parts):
		return store.Object{}, &store.Error{
			Op: op, Key: key, Class: store.Mismatch, RequestID: requestID(h),
			Err: fmt.Errorf("the parts have a total size of %d, but the completed object has size %d", wire.SizeOf(parts), o.Size),
		}
	}
	o.Meta = nil
	return o, nil
}

// CompletesUnconditionally marks a store whose server would accept a completion that arrives late.
func (*Parallel) CompletesUnconditionally() {}

// conditionHolds stats the object and returns an error of class Precondition if c does not hold.
func (s *Store) conditionHolds(ctx context.Context, op, key string, c store.Condition) error {
	want, err := generationOf(c)
	if err != nil {
		return wire.Permanent(op, key, err)
	}
	if want == "" {
		return nil
	}
	now, err := s.stat(ctx, op, key)
	switch {
	case store.ClassOf(err) == store.NotFound:
		now.ETag = "0"
	case err != nil:
		return err
	}
	if now.ETag != want {
		return &store.Error{Op: op, Key: key, Class: store.Precondition, Err: fmt.Errorf("the object has generation %s, expected %s", now.ETag, want)}
	}
	return nil
}

// AbortUpload implements store.MultipartUploader.
func (p *Parallel) AbortUpload(ctx context.Context, key, id string) error {
	const op = "abort upload"
	full, err := p.fullName(op, key, false)
	if err != nil {
		return err
	}
	query := "uploadId=" + wire.EscapeQuery(id)
	r := wire.Request{Op: op, Method: http.MethodDelete, Key: key, Path: p.xmlPath(full), Query: query}
	return p.Calls.Remove(ctx, r)
}

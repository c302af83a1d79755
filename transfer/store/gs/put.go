package gs

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// Put implements store.Destination. It sends the metadata and content in one request, which the
// JSON API calls a multipart upload
// (https://cloud.google.com/storage/docs/uploading-objects#uploading-an-object).
func (s *Store) Put(ctx context.Context, key string, body store.Body, opts store.PutOptions) (store.Object, error) {
	const op = "put"
	full, err := s.fullName(op, key, false)
	if err != nil {
		return store.Object{}, err
	}
	body, err = wire.BodyOfKind(key, body, opts)
	if err != nil {
		return store.Object{}, wire.Permanent(op, key, err)
	}
	doc, err := s.resourceOf(&opts.Meta)
	if err != nil {
		return store.Object{}, wire.Permanent(op, key, err)
	}
	doc.Name = full
	doc.MD5, doc.CRC32C = encoded(body.Sums.MD5), encoded(body.Sums.CRC32C)
	query, err := s.writeQuery("", opts)
	if err != nil {
		return store.Object{}, wire.Permanent(op, key, err)
	}
	content, err := wire.NewPayload(ctx, body)
	if err != nil {
		return store.Object{}, wire.Wrap(ctx, op, key, err)
	}
	r := wire.Request{
		Op: op, Method: http.MethodPost, Key: key, Path: "/upload" + s.objectsPath(),
		Query: "uploadType=multipart&fields=" + wire.EscapeQuery(listedFields) + query, Header: make(http.Header, 8), Body: content,
	}
	if err := relatedBody(r.Header, content, doc); err != nil {
		return store.Object{}, wire.Permanent(op, key, err)
	}
	var out resource
	h, err := s.readJSON(ctx, r, &out)
	if err != nil {
		return store.Object{}, asMissingBucket(err)
	}
	o, err := s.describe(key, &out)
	switch {
	case err != nil:
		return store.Object{}, malformedError(&r, h, err)
	case o.Size != body.Size:
		return store.Object{}, &store.Error{Op: op, Key: key, Class: store.Mismatch, RequestID: requestID(h),
			Err: fmt.Errorf("the uploaded size is %d, but the server stored an object of size %d", body.Size, o.Size)}
	}
	return o, nil
}

func encoded(sum string) string { return base64.StdEncoding.EncodeToString([]byte(sum)) }

// asMissingBucket treats a not-found error from a write as a missing bucket, because a write
// requires nothing else to exist.
func asMissingBucket(err error) error {
	if e, ok := errors.AsType[*store.Error](err); ok && e.Class == store.NotFound {
		e.Class, e.Hint = store.Misconfigured, hintBucket
	}
	return err
}

// relatedBody wraps the metadata and content in a multipart/related body (RFC 2387).
func relatedBody(h http.Header, content *wire.Payload, doc *resource) error {
	text, err := json.Marshal(doc)
	if err != nil {
		return err
	}
	kind := cmp.Or(doc.Type, "application/octet-stream")
	boundary := "brigade-" + rand.Text() // 128 random bits will not occur in the content by chance
	head := "--" + boundary + "\r\nContent-Type: application/json; charset=UTF-8\r\n\r\n" + string(text) +
		"\r\n--" + boundary + "\r\nContent-Type: " + kind + "\r\n\r\n"
	content.Frame([]byte(head), []byte("\r\n--"+boundary+"--\r\n"))
	h["Content-Type"] = []string{"multipart/related; boundary=" + boundary}
	return nil
}

// writeQuery returns the query parameters that every JSON API write needs, each preceded by "&".
// prefix is prepended to the names of the ACL and KMS key parameters, as copies require.
func (s *Store) writeQuery(prefix string, opts store.PutOptions) (string, error) {
	var b strings.Builder
	generation, err := generationOf(opts.Condition)
	if err != nil {
		return "", err
	}
	if generation != "" {
		b.WriteString("&ifGenerationMatch=" + generation)
	}
	acl, err := aclOf(s.accessFor(&opts.Meta))
	if err != nil {
		return "", err
	}
	for _, p := range [][2]string{{"predefinedAcl", acl}, {"kmsKeyName", s.opts.kmsKey}} {
		if name := p[0]; p[1] != "" {
			if prefix != "" {
				name = prefix + strings.ToUpper(name[:1]) + name[1:]
			}
			b.WriteString("&" + name + "=" + wire.EscapeQuery(p[1]))
		}
	}
	return b.String(), nil
}

// generationOf returns the ifGenerationMatch value for a condition: "0" if the object must not
// exist, and "" if there is no condition.
func generationOf(c store.Condition) (string, error) {
	switch {
	case c.Absent:
		return "0", nil
	case c.ETag == "":
		return "", nil
	case !isGeneration(c.ETag):
		return "", fmt.Errorf("%q is not a valid object generation", wire.Truncate(c.ETag, 100))
	}
	return c.ETag, nil
}

// Delete implements store.Destination.
func (s *Store) Delete(ctx context.Context, key string) error { return s.DeleteIf(ctx, key, "") }

// DeleteIf implements store.ConditionalDeleter, with the parameter ifGenerationMatch
// (https://cloud.google.com/storage/docs/json_api/v1/objects/delete).
func (s *Store) DeleteIf(ctx context.Context, key, generation string) error {
	const op = "delete"
	full, err := s.fullName(op, key, false)
	if err != nil {
		return err
	}
	r := wire.Request{Op: op, Method: http.MethodDelete, Key: key, Path: s.objectPath(full)}
	if generation != "" {
		r.Query = "ifGenerationMatch=" + wire.EscapeQuery(generation)
	}
	return s.Calls.Remove(ctx, r)
}

package s3

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// Stat implements store.Source.
func (s *Store) Stat(ctx context.Context, key string) (store.Object, error) {
	return s.head(ctx, "stat", key, "")
}

func (s *Store) head(ctx context.Context, op, key, ifMatch string) (store.Object, error) {
	resp, refused, err := s.readVersion(ctx, request{op: op, method: http.MethodHead, key: key}, ifMatch)
	if refused != nil {
		return store.Object{}, s.classify(op, key, s.explainHead(ctx, op, key, refused))
	}
	if err != nil {
		return store.Object{}, s.wrap(ctx, op, key, err)
	}
	wire.DrainAndClose(resp.Body)
	if err := s.fillSize(ctx, op, key, resp); err != nil {
		return store.Object{}, err
	}
	if err := wire.CheckHead(op, key, resp); err != nil {
		return store.Object{}, err
	}
	o := s.objectOf(key, resp.Header, resp.ContentLength)
	if isImplicitFolder(s.prefix+key, o.ETag) {
		return store.Object{}, s.classify(op, key, &responseError{status: http.StatusNotFound, header: resp.Header})
	}
	o.Archived = isArchived(resp.Header, o.Meta.Class)
	return o, nil
}

// explainHead returns the error response to a HEAD request, with its reason if that can be found. A 400
// has many causes, such as an invalid key or SSE-C, and only the response to a GET names one.
func (s *Store) explainHead(ctx context.Context, op, key string, head *responseError) *responseError {
	if head.status != http.StatusBadRequest || head.code != "" {
		return head
	}
	header := make(http.Header, 8)
	wire.SetRange(header, store.OpenOptions{Length: 1})
	resp, get, _ := s.exchange(ctx, request{op: op, method: http.MethodGet, key: key, header: header})
	if resp != nil {
		_ = resp.Body.Close() // The server may have ignored the range.
	}
	if get == nil || get.status != head.status {
		return head
	}
	if rule, known := ruleOf(get.code); known && rule.Class != store.Permanent {
		return head // Check explains the problems of the whole store.
	}
	return get
}

// objectOf builds an Object from the response headers.
func (s *Store) objectOf(key string, h http.Header, size int64) store.Object {
	o := wire.ObjectOf(s.prefix, key, h, size)
	o.Sums, o.Meta, o.Features = s.sumsOf(h), userMetadata().Get(h), featureHeaders.Read(h)
	o.Meta.ContentEncoding = storedEncoding(o.Meta.ContentEncoding)
	o.Meta.Class, o.Meta.Encryption = s.classOf(h.Get("X-Amz-Storage-Class")), detailHeaders().EncryptionOf(h)
	if usesCustomerKey(h) {
		o.Meta.Encryption = store.EncryptionCustomer
	}
	o.Meta.Redirect = wire.Field(h, featureHeaders.Redirect)
	noteWithheld(o.Meta, h)
	if size == 0 && strings.HasSuffix(key, "/") && len(o.ETag) == sealedETagLength {
		o.ETag = "" // It does not identify the version that a listing shows.
	}
	return o
}

// noteWithheld records in m whether the server has omitted user metadata, which Amazon does for entries
// that are not valid in a header (https://docs.aws.amazon.com/AmazonS3/latest/API/API_GetObject.html).
func noteWithheld(m *store.Metadata, h http.Header) {
	count := wire.Field(h, "X-Amz-Missing-Meta")
	if count == "" || count == "0" {
		return
	}
	if m.Unknown == nil {
		m.Unknown = map[string]string{}
	}
	m.Unknown[store.UnknownUserMetadata] = ""
}

// sealedETagLength is the length of the ETag of an encrypted folder in the responses of MinIO 2025-01-20,
// which decrypts it only for listings.
const sealedETagLength = 96

// storedEncoding removes aws-chunked from a Content-Encoding. It describes how the content was
// uploaded rather than how it is stored, but some clients and servers wrongly keep it
// (https://docs.aws.amazon.com/AmazonS3/latest/API/sigv4-streaming.html).
func storedEncoding(text string) string {
	if !strings.Contains(strings.ToLower(text), "aws-chunked") {
		return text
	}
	kept := strings.FieldsFunc(text, func(r rune) bool { return r == ',' || r == ' ' })
	kept = slices.DeleteFunc(kept, func(coding string) bool { return strings.EqualFold(coding, "aws-chunked") })
	return strings.Join(kept, ", ")
}

// Open implements store.Source.
func (s *Store) Open(ctx context.Context, key string, opts store.OpenOptions) (io.ReadCloser, store.Object, error) {
	const op = "open"
	if opts.Offset < 0 {
		return nil, store.Object{}, wire.Permanent(op, key, fmt.Errorf("invalid offset %d", opts.Offset))
	}
	if opts.Length == 0 {
		return s.openNothing(ctx, key, opts)
	}
	header := http.Header{}
	ranged := wire.SetRange(header, opts)
	r := request{op: op, method: http.MethodGet, key: key, header: header}
	resp, refused, err := s.readVersion(ctx, r, opts.IfMatch)
	if err == nil && refused == nil && !s.reads.gzip.Load() && isOtherForm(opts, ranged, resp) {
		_ = resp.Body.Close() // the server decompressed the content
		resp, refused, err = s.readVersion(ctx, withGzip(r), opts.IfMatch)
		if err == nil && refused == nil && !isOtherForm(opts, ranged, resp) {
			s.reads.gzip.Store(true)
		}
	}
	switch {
	case refused != nil && refused.status == http.StatusRequestedRangeNotSatisfiable:
		return s.openNothing(ctx, key, opts)
	case refused != nil && refused.isUnknownNotFound():
		return nil, store.Object{}, s.confirmMissing(ctx, key, s.classify(op, key, refused))
	case refused != nil:
		return nil, store.Object{}, s.classify(op, key, refused)
	case err != nil:
		return nil, store.Object{}, s.wrap(ctx, op, key, err)
	}
	if err := wire.FillLength(ctx, key, opts, resp, s.Stat); err != nil {
		return nil, store.Object{}, err
	}
	body, found, err := wire.OpenBody(ctx, key, opts, ranged, resp, requestID(resp.Header))
	if err != nil {
		return nil, store.Object{}, err
	}
	if found.Part {
		return body, s.partOf(key, resp.Header, found.Size), nil
	}
	return body, s.objectOf(key, resp.Header, found.Size), nil
}

// isUnknownNotFound reports whether a 404 has a code that may refer to something other than the object.
// MinIO sends kms:KeyNotFound for an object that it cannot decrypt.
func (r *responseError) isUnknownNotFound() bool {
	_, known := ruleOf(r.code)
	return r.status == http.StatusNotFound && r.code != "" && !known
}

// confirmMissing returns the error of a read, whose class stays NotFound only if a HEAD request does not
// find the object either. If that request fails, it returns its error instead.
func (s *Store) confirmMissing(ctx context.Context, key string, read *store.Error) error {
	_, err := s.head(ctx, read.Op, key, "")
	switch {
	case err == nil:
		read.Class, read.Hint = store.Permanent, "the object exists, but the server cannot read it"
	case store.ClassOf(err) != store.NotFound:
		return err
	}
	return read
}

// isOtherForm reports whether a response has the requested ETag but a different size than the
// listing, which suggests that the server decompressed it.
func isOtherForm(opts store.OpenOptions, ranged bool, resp *http.Response) bool {
	if opts.Size == 0 || opts.IfMatch == "" || wire.Unquote(resp.Header.Get("Etag")) != opts.IfMatch {
		return false
	}
	found, err := wire.Opened(opts, ranged, resp)
	return err == nil && found.Size != opts.Size
}

// openNothing opens an empty range, which has length 0 or starts at the end of the object. It uses
// HEAD, because GET rejects such ranges.
func (s *Store) openNothing(ctx context.Context, key string, opts store.OpenOptions) (io.ReadCloser, store.Object, error) {
	o, err := s.head(ctx, "open", key, opts.IfMatch)
	return wire.OpenNothing(key, opts, o, err)
}

// partOf is like objectOf for a range response. It ignores the checksum headers, because only the
// ETag is known to describe the whole object.
func (s *Store) partOf(key string, h http.Header, size int64) store.Object {
	for _, name := range []string{headerCRC64, headerCRC32C, headerSHA256, headerCRC32, headerSHA1} {
		h.Del(name)
	}
	return s.objectOf(key, h, size)
}

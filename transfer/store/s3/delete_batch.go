package s3

import (
	"context"
	"crypto/md5"
	"encoding/base64"
	"encoding/xml"
	"errors"
	"io/fs"
	"net/http"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// CanBatchDelete implements store.BatchDeleter. Only two servers are known to qualify. Amazon checks
// the ETags in a batch (https://docs.aws.amazon.com/AmazonS3/latest/userguide/conditional-deletes.html),
// and MinIO ignores the condition of a single deletion too. versitygw, for example, checks that of a
// single deletion but ignores those in a batch, and the listings of Swift lag behind its writes.
func (s *Store) CanBatchDelete(key string) bool {
	return survivesBatch(s.prefix+key) && (s.aws || s.isMinIO())
}

// survivesBatch reports whether a server is certain to read a key in a batch as it was meant.
func survivesBatch(key string) bool {
	if !fs.ValidPath(key) || key == "." || strings.TrimSpace(key) != key { // A server may clean it up.
		return false
	}
	// XML cannot carry most control characters.
	return !strings.ContainsFunc(key, func(r rune) bool {
		return !unicode.IsPrint(r) || r == '\\' || r == unicode.ReplacementChar
	})
}

// DeleteBatch implements store.BatchDeleter
// (https://docs.aws.amazon.com/AmazonS3/latest/API/API_DeleteObjects.html). Amazon checks ETags only for
// a caller with s3:GetObject. Without that permission, the caller's listing is the only check, as on MinIO.
func (s *Store) DeleteBatch(ctx context.Context, objects []*store.Object) ([]error, error) {
	errs, err := s.sendBatch(ctx, objects, true)
	if s.aws && isAllDenied(errs, err) {
		return s.sendBatch(ctx, objects, false)
	}
	return errs, err
}

// isAllDenied reports whether a batch, or each of its objects, lacks a permission.
func isAllDenied(errs []error, err error) bool {
	if err != nil {
		return store.IsDenied(err)
	}
	return !slices.ContainsFunc(errs, func(err error) bool { return store.CodeOf(err) != "AccessDenied" })
}

// sendBatch sends one DeleteObjects request.
func (s *Store) sendBatch(ctx context.Context, objects []*store.Object, withETags bool) ([]error, error) {
	const op = "delete"
	type object struct {
		Key  string
		ETag string `xml:",omitempty"`
	}
	var doc struct {
		XMLName xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ Delete"`
		Object  []object
	}
	for _, o := range objects {
		if !s.CanBatchDelete(o.Key) || o.ETag == "" {
			return nil, wire.Permanent(op, o.Key, errors.ErrUnsupported)
		}
		entry := object{Key: s.prefix + o.Key}
		if withETags {
			entry.ETag = wire.Quote(o.ETag)
		}
		doc.Object = append(doc.Object, entry)
	}
	text, err := xml.Marshal(doc)
	if err != nil {
		return nil, wire.Permanent(op, "", err)
	}
	sum := md5.Sum(text)
	header := http.Header{"Content-Type": {"application/xml"}, headerMD5: {base64.StdEncoding.EncodeToString(sum[:])}}
	sent := time.Now()
	resp, err := s.do(ctx, request{op: op, method: http.MethodPost, bucket: true, query: "delete=", header: header, document: text})
	if err != nil {
		return nil, err
	}
	var result struct {
		XMLName xml.Name `xml:"DeleteResult"`
		Deleted []struct{ Key string }
		Error   []struct{ Key, Code, Message string }
	}
	if err := wire.ReadXML(resp, &result); err != nil {
		return nil, s.wrap(ctx, op, "", err)
	}
	byKey := make(map[string]error, len(objects))
	for _, d := range result.Deleted {
		byKey[d.Key] = nil
	}
	for _, e := range result.Error {
		refused := &responseError{status: http.StatusBadRequest, code: e.Code, message: e.Message, header: resp.Header}
		byKey[e.Key] = s.classify(op, strings.TrimPrefix(e.Key, s.prefix), refused)
	}
	errs := make([]error, len(objects))
	for i, o := range objects {
		var named bool
		errs[i], named = byKey[s.prefix+o.Key]
		if !named {
			errs[i] = &store.Error{Op: op, Key: o.Key, Class: store.Transient, Err: errors.New("the response does not name the key")}
		}
	}
	isThrottled := func(err error) bool { return store.ClassOf(err) == store.Throttled }
	if pacer := store.PacerOf(ctx); pacer != nil && slices.ContainsFunc(errs, isThrottled) {
		pacer.Answered(s.client.Endpoint, sent, http.StatusServiceUnavailable)
	}
	return errs, nil
}

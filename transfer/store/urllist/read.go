package urllist

import (
	"context"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"hash/crc32"
	"io"
	"net/http"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// Stat describes an object by requesting its first byte, because some servers reject HEAD, as do
// URLs that are signed for GET. If the response has no length, Stat reads all of it to determine
// the size and MD5.
func (s *Store) Stat(ctx context.Context, key string) (store.Object, error) {
	resp, got, err := s.getRange(ctx, key, span{0, 1}, http.Header{})
	if err != nil {
		return store.Object{}, err
	}
	defer discard(resp)
	o := objectOf(key, resp)
	o.Size = got.total
	o.OneStream = !got.partial || !s.mayJoinRanges(&o, resp)
	if o.Size < 0 {
		return s.measure(ctx, o, resp)
	}
	return o, nil
}

// hugeSize is the size in bytes above which ranges are tried even if the server does not announce them. A
// bucket takes such an object only in parts.
const hugeSize = 5 << 30

// Fetch implements store.Fetcher. It asks for no range, because Content-MD5 describes only a whole
// response.
func (s *Store) Fetch(ctx context.Context, key string, maxSize int64) (io.ReadCloser, store.Object, error) {
	resp, err := s.getWhole(ctx, key)
	if err != nil {
		return nil, store.Object{}, err
	}
	o := objectOf(key, resp)
	o.Size, o.OneStream = resp.ContentLength, !acceptsRanges(resp)
	if o.Size < 0 {
		return s.newUnsizedBody(ctx, key, resp), o, nil
	}
	mayHaveRanges := acceptsRanges(resp) || o.Size > hugeSize
	if o.Size > maxSize && mayHaveRanges && s.mayJoinRanges(&o, resp) {
		discard(resp)
		o.OneStream = false
		return nil, o, nil
	}
	return &body{
		s: s, ctx: ctx, key: key, tag: o.ETag, end: o.Size,
		rc: resp.Body, ranges: acceptsRanges(resp), resumes: maxResumes,
	}, o, nil
}

// objectOf builds an Object from the response headers. It uses only a strong ETag, because a weak
// one does not identify the exact bytes (RFC 9110, section 8.8.1).
func objectOf(key string, resp *http.Response) store.Object {
	h := resp.Header
	o := store.Object{Key: key, Meta: wire.StoredHeaders(h, "")}
	if at, err := http.ParseTime(h.Get("Last-Modified")); err == nil {
		o.ModTime = at.UTC()
	}
	if tag := h.Get("ETag"); len(tag) > 2 && tag[0] == '"' && tag[len(tag)-1] == '"' {
		o.ETag = tag[1 : len(tag)-1]
	} else {
		o.Identity = int64(crc32.ChecksumIEEE([]byte(tag)))
	}
	if sum, err := base64.StdEncoding.DecodeString(h.Get("Content-Md5")); err == nil && len(sum) == md5.Size && resp.StatusCode == http.StatusOK {
		o.Sums.MD5 = string(sum)
	}
	return o
}

// Open reads a range of an object. The Object's size is -1 if the response does not include it. If
// the server does not send the range, the Object has OneStream set, and the first read discards the
// bytes before the offset.
func (s *Store) Open(ctx context.Context, key string, opts store.OpenOptions) (io.ReadCloser, store.Object, error) {
	if opts.Length == 0 {
		o, err := s.Stat(ctx, key)
		if err == nil {
			err = checkVersion(key, &o, opts.IfMatch)
		}
		return io.NopCloser(strings.NewReader("")), o, err
	}
	b := &body{s: s, ctx: ctx, key: key, pos: opts.Offset, end: -1, resumes: maxResumes}
	if opts.Length > 0 {
		b.end = opts.Offset + opts.Length
	}
	o, err := b.open(opts.IfMatch)
	if err != nil {
		return nil, store.Object{}, err
	}
	b.tag = o.ETag
	return b, o, nil
}

// checkVersion returns an error if the object's ETag differs from tag. It is needed for servers
// that ignore If-Match.
func checkVersion(key string, o *store.Object, tag string) error {
	if tag == "" || o.ETag == tag {
		return nil
	}
	return &store.Error{Op: "get", Key: redactURL(key), Class: store.Precondition, Err: errors.New("the object's ETag has changed")}
}

var (
	_ store.Destination = (*Store)(nil)
	_ store.Fetcher     = (*Store)(nil)
	_ store.Renewer     = (*Store)(nil)
)

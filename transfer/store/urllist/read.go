package urllist

import (
	"context"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net/http"
	"strconv"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// Stat describes an object by requesting its first byte, because some servers reject HEAD, as do
// URLs that are signed for GET. If the response has no length, Stat reads all of it to determine
// the size and MD5.
func (s *Store) Stat(ctx context.Context, key string) (store.Object, error) {
	resp, err := s.get(ctx, key, http.Header{"Range": {"bytes=0-0"}})
	if err != nil {
		return store.Object{}, err
	}
	if resp.StatusCode == http.StatusRequestedRangeNotSatisfiable {
		discard(resp)
		// the object is empty, or the server rejects all ranges
		if resp, err = s.get(ctx, key, http.Header{}); err != nil {
			return store.Object{}, err
		}
	}
	defer discard(resp)
	o := objectOf(key, resp)
	switch resp.StatusCode {
	case http.StatusPartialContent:
		_, total, err := contentRange(resp)
		if err != nil {
			return store.Object{}, s.requestError(ctx, key, err)
		}
		if o.Size = total; total >= 0 {
			return o, nil
		}
		whole, err := s.get(ctx, key, http.Header{})
		if err != nil {
			return store.Object{}, err
		}
		defer discard(whole)
		if whole.StatusCode != http.StatusOK {
			return store.Object{}, s.responseError(key, whole)
		}
		return s.measure(ctx, key, whole)
	case http.StatusOK:
		o.OneStream = true
		if o.Size = resp.ContentLength; o.Size >= 0 {
			return o, nil
		}
		return s.measure(ctx, key, resp)
	}
	return store.Object{}, s.responseError(key, resp)
}

// Fetch implements store.Fetcher. It asks for no range, because Content-MD5 describes only a whole
// response.
func (s *Store) Fetch(ctx context.Context, key string, maxSize int64) (io.ReadCloser, store.Object, error) {
	resp, err := s.get(ctx, key, http.Header{})
	if err != nil {
		return nil, store.Object{}, err
	}
	o := objectOf(key, resp)
	o.Size = resp.ContentLength
	switch {
	case resp.StatusCode != http.StatusOK:
		defer discard(resp)
		return nil, store.Object{}, s.responseError(key, resp)
	case o.Size < 0 && !acceptsRanges(resp):
		defer discard(resp)
		o, err = s.measure(ctx, key, resp)
		return nil, o, err
	case o.Size < 0:
		discard(resp)
		o, err = s.Stat(ctx, key)
		return nil, o, err
	case o.Size > maxSize:
		discard(resp)
		o, err = s.withRangeSupport(ctx, o, resp)
		return nil, o, err
	}
	return &body{
		s: s, ctx: ctx, key: key, tag: o.ETag, end: o.Size,
		rc: resp.Body, ranges: acceptsRanges(resp), resumes: maxResumes,
	}, o, nil
}

// measure reads a response of unknown length to determine its size and MD5. A body that ends with the
// connection may have been cut off without an error (RFC 9112, section 6.3), so a second download
// must confirm it.
func (s *Store) measure(ctx context.Context, key string, resp *http.Response) (store.Object, error) {
	o, err := s.measureOnce(ctx, key, resp)
	if err != nil || resp.ContentLength >= 0 || resp.ProtoMajor != 1 || len(resp.TransferEncoding) > 0 {
		return o, err
	}
	again, err := s.get(ctx, key, http.Header{})
	if err != nil {
		return store.Object{}, err
	}
	defer discard(again)
	if again.StatusCode != http.StatusOK {
		return store.Object{}, s.responseError(key, again)
	}
	second, err := s.measureOnce(ctx, key, again)
	if err == nil && second.Size != o.Size {
		return store.Object{}, &store.Error{Op: "get", Key: redactURL(key), Class: store.Transient,
			Err: fmt.Errorf("the response has no Content-Length, and two downloads ended after %d and %d bytes", o.Size, second.Size)}
	}
	return second, err
}

func (s *Store) measureOnce(ctx context.Context, key string, resp *http.Response) (store.Object, error) {
	o := objectOf(key, resp)
	o.OneStream = true
	hash := md5.New()
	n, err := io.Copy(store.Metered(ctx, hash), io.LimitReader(resp.Body, s.opts.maxSize+1))
	switch {
	case err != nil:
		return store.Object{}, s.requestError(ctx, key, err)
	case n > s.opts.maxSize:
		return store.Object{}, &store.Error{Op: "get", Key: redactURL(key), Class: store.Permanent,
			Err:  fmt.Errorf("the response has no Content-Length and exceeds the size limit of %d", s.opts.maxSize),
			Hint: "if the response is not an endless stream, raise the max_size option"}
	}
	o.Size, o.Sums.MD5 = n, string(hash.Sum(nil))
	return o, nil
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

// contentRange parses "bytes FIRST-LAST/TOTAL". total is -1 if TOTAL is "*".
func contentRange(resp *http.Response) (first, total int64, err error) {
	bad := &rejectedError{"the server sent a partial response without a valid Content-Range"}
	text, ok := strings.CutPrefix(resp.Header.Get("Content-Range"), "bytes ")
	span, size, cut := strings.Cut(text, "/")
	from, _, dash := strings.Cut(span, "-")
	if !ok || !cut || !dash {
		return 0, 0, bad
	}
	if first, err = strconv.ParseInt(from, 10, 64); err != nil || first < 0 {
		return 0, 0, bad
	}
	if size == "*" {
		return first, -1, nil
	}
	if total, err = strconv.ParseInt(size, 10, 64); err != nil || total <= first {
		return 0, 0, bad
	}
	return first, total, nil
}

// Open reads a range of an object. The Object's size is -1 if the response does not include it. If
// the server does not support ranges, the bytes before the offset are read and discarded.
func (s *Store) Open(ctx context.Context, key string, opts store.OpenOptions) (io.ReadCloser, store.Object, error) {
	b := &body{s: s, ctx: ctx, key: key, pos: opts.Offset, end: -1, resumes: maxResumes}
	if opts.Length >= 0 {
		b.end = opts.Offset + opts.Length
	}
	header := http.Header{}
	if opts.IfMatch != "" {
		header.Set("If-Match", `"`+opts.IfMatch+`"`)
	}
	if opts.Length == 0 {
		o, err := s.Stat(ctx, key)
		if err == nil {
			err = checkVersion(key, &o, opts.IfMatch)
		}
		return io.NopCloser(strings.NewReader("")), o, err
	}
	o, err := b.open(header)
	if err != nil {
		return nil, store.Object{}, err
	}
	if err := checkVersion(key, &o, opts.IfMatch); err != nil {
		return nil, store.Object{}, errors.Join(err, b.Close())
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

// body reads an object's content from pos to end. If the connection breaks, it resumes at the
// current position, provided that the ETag shows the content is unchanged.
type body struct {
	s       *Store
	ctx     context.Context
	key     string
	tag     string // the strong ETag; "" if there is none
	pos     int64
	end     int64 // -1 means the end of the response
	rc      io.ReadCloser
	ranges  bool // the server supports range requests
	resumes int  // the number of resume attempts left
}

// open requests the remaining content.
func (b *body) open(header http.Header) (store.Object, error) {
	if b.pos > 0 || b.end >= 0 {
		text := fmt.Sprintf("bytes=%d-", b.pos)
		if b.end >= 0 {
			text += strconv.FormatInt(b.end-1, 10)
		}
		header.Set("Range", text)
	}
	resp, err := b.s.get(b.ctx, b.key, header)
	if err != nil {
		return store.Object{}, err
	}
	o := objectOf(b.key, resp)
	switch resp.StatusCode {
	case http.StatusPartialContent:
		var first int64
		if first, o.Size, err = contentRange(resp); err == nil && first != b.pos {
			err = &rejectedError{"the server sent a different range than the one requested"}
		}
		b.ranges = true
	case http.StatusOK:
		o.Size, o.OneStream = resp.ContentLength, header.Get("Range") != ""
		b.ranges = acceptsRanges(resp)
		if b.pos > 0 {
			_, err = io.CopyN(io.Discard, resp.Body, b.pos)
		}
	default:
		err = b.s.responseError(b.key, resp)
	}
	if err != nil {
		discard(resp)
		return store.Object{}, b.s.requestError(b.ctx, b.key, err)
	}
	if b.end < 0 && o.Size >= 0 {
		b.end = o.Size
	}
	b.rc = resp.Body
	return o, nil
}

// Read implements io.Reader.
func (b *body) Read(p []byte) (int, error) {
	for {
		if b.end >= 0 {
			if b.pos >= b.end {
				return 0, io.EOF
			}
			p = p[:min(int64(len(p)), b.end-b.pos)]
		}
		n, err := b.rc.Read(p)
		b.pos += int64(n)
		if n > 0 || err == nil {
			return n, nil // the next read returns the error again
		}
		if errors.Is(err, io.EOF) && b.end < 0 {
			return 0, io.EOF
		}
		if errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		if again := b.resume(); again != nil {
			return 0, b.s.requestError(b.ctx, b.key, fmt.Errorf("at offset %d: %w", b.pos, errors.Join(err, again)))
		}
		if store.Debugging(b.s.log) {
			broken := b.s.requestError(b.ctx, b.key, fmt.Errorf("at offset %d: %w", b.pos, err))
			store.Attempt{Err: broken, Number: maxResumes - b.resumes, Retry: true}.Log(b.s.log)
		}
	}
}

// errWhole indicates that a broken download cannot be resumed.
var errWhole = errors.New("the download cannot be resumed")

// resume requests the remaining content after the connection broke.
func (b *body) resume() error {
	if b.tag == "" || !b.ranges || b.end < 0 || b.resumes == 0 || b.ctx.Err() != nil {
		return errWhole
	}
	b.resumes--
	_ = b.rc.Close() // it has already failed
	quoted := `"` + b.tag + `"`
	end := b.end
	o, err := b.open(http.Header{"If-Range": {quoted}, "If-Match": {quoted}})
	b.end = end
	if err != nil {
		b.rc = io.NopCloser(strings.NewReader(""))
		return err
	}
	return checkVersion(b.key, &o, b.tag)
}

// Close ends the request.
func (b *body) Close() error { return b.rc.Close() }

var (
	_ store.Destination = (*Store)(nil)
	_ store.Fetcher     = (*Store)(nil)
)

package urllist

import (
	"context"
	"crypto/md5"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// unsizedBody reads a response that declares no length. It enforces the option max_size, and returns
// io.EOF only if the content is complete.
type unsizedBody struct {
	s    *Store
	ctx  context.Context
	key  string
	resp *http.Response
	// confirms is set if the end must be confirmed by a second download; see endsWithConnection.
	confirms bool

	size int64 // the bytes read so far
	err  error // the result of all further reads
}

func (s *Store) newUnsizedBody(ctx context.Context, key string, resp *http.Response) *unsizedBody {
	return &unsizedBody{s: s, ctx: ctx, key: key, resp: resp, confirms: endsWithConnection(resp)}
}

// endsWithConnection reports whether a body may be cut off without an error (RFC 9112, section 6.3).
func endsWithConnection(resp *http.Response) bool {
	return resp.ContentLength < 0 && resp.ProtoMajor == 1 && len(resp.TransferEncoding) == 0
}

// Read implements io.Reader.
func (b *unsizedBody) Read(p []byte) (int, error) {
	if b.err != nil {
		return 0, b.err
	}
	n, err := b.resp.Body.Read(p)
	b.size += int64(n)
	switch {
	case b.size > b.s.opts.maxSize:
		b.err = &store.Error{Op: "get", Key: redactURL(b.key), Class: store.Permanent,
			Err:  fmt.Errorf("the response has no Content-Length and exceeds the size limit of %d", b.s.opts.maxSize),
			Hint: "if the response is not an endless stream, raise the max_size option"}
	case errors.Is(err, io.EOF):
		b.err = b.end()
	case err != nil:
		b.err = b.s.requestError(b.ctx, b.key, err)
	}
	return n, b.err
}

// end returns io.EOF if the bytes that were read are the whole content.
func (b *unsizedBody) end() error {
	if !b.confirms {
		return io.EOF
	}
	resp, err := b.s.getWhole(b.ctx, b.key)
	if err != nil {
		return err
	}
	defer discard(resp)
	size := resp.ContentLength
	if size < 0 {
		again := &unsizedBody{s: b.s, ctx: b.ctx, key: b.key, resp: resp}
		if size, err = io.Copy(store.Metered(b.ctx, io.Discard), again); err != nil {
			return b.s.requestError(b.ctx, b.key, err)
		}
	}
	if size != b.size {
		return &store.Error{Op: "get", Key: redactURL(b.key), Class: store.Transient,
			Err: fmt.Errorf("the response has no Content-Length, and two downloads ended after %d and %d bytes", b.size, size)}
	}
	return io.EOF
}

// Close ends the request.
func (b *unsizedBody) Close() error { return b.resp.Body.Close() }

// measure reads a response that declares no length, and returns o with its size and MD5.
func (s *Store) measure(ctx context.Context, o store.Object, resp *http.Response) (store.Object, error) {
	hash := md5.New()
	size, err := io.Copy(store.Metered(ctx, hash), s.newUnsizedBody(ctx, o.Key, resp))
	if err != nil {
		return store.Object{}, s.requestError(ctx, o.Key, err)
	}
	o.Size, o.Sums.MD5 = size, string(hash.Sum(nil))
	return o, nil
}

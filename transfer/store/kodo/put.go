package kodo

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"hash"
	"hash/crc32"
	"io"
	"mime/multipart"
	"net/http"
	"net/textproto"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// octetStream is the default content type. Kodo replaces it with a type that it guesses.
const octetStream = "application/octet-stream"

// token returns an upload token for one key.
func (s *Store) token(key string, opts store.PutOptions) string {
	p := policy{Scope: s.Bucket + ":" + s.Prefix + key, Deadline: s.now().Add(tokenLife).Unix(), FileType: typeOf(opts.Meta.Class)}
	if opts.Condition.Absent {
		p.InsertOnly = 1
	}
	return uploadToken(*s.creds.Load(), p)
}

// writeResponse is the response to an upload.
type writeResponse struct {
	Hash string `json:"hash"`
	Key  string `json:"key"`
}

// Put implements store.Destination. The only supported condition is Absent.
func (s *Store) Put(ctx context.Context, key string, body store.Body, opts store.PutOptions) (store.Object, error) {
	const op = "put"
	body, err := wire.BodyOfKind(key, body, opts)
	if err == nil {
		err = checkKey(s.Prefix + key)
	}
	if err == nil {
		err = checkMeta(&opts.Meta)
	}
	if err != nil {
		return store.Object{}, wire.Permanent(op, key, err)
	}
	form, kind, err := s.form(key, body, opts)
	if err != nil {
		return store.Object{}, wire.Wrap(ctx, op, key, err)
	}
	content, err := wire.NewPayload(ctx, form)
	if err != nil {
		return store.Object{}, wire.Wrap(ctx, op, key, err)
	}
	var out writeResponse
	r := wire.Request{Op: op, Method: http.MethodPost, Key: key, Path: "/", Header: http.Header{"Content-Type": {kind}}, Body: content}
	if _, err := s.api[ofUploads].Read(ctx, r, &out); err != nil {
		return store.Object{}, err
	}
	return s.written(op, key, body.Size, out)
}

// written validates an upload response and returns the new object.
func (s *Store) written(op, key string, size int64, out writeResponse) (store.Object, error) {
	if out.Hash == "" || out.Key != s.Prefix+key {
		err := fmt.Errorf("unexpected upload response: key %q, hash %q", wire.Truncate(out.Key, 200), wire.Truncate(out.Hash, 50))
		return store.Object{}, &store.Error{Op: op, Key: key, Class: store.Transient, Err: err}
	}
	return store.Object{Key: key, Kind: wire.KindOf(s.Prefix+key, size), Size: size, ETag: out.Hash, Sums: sumsOf(out.Hash, "")}, nil
}

// checkMeta rejects metadata that Kodo would reject or alter.
func checkMeta(m *store.Metadata) error {
	if m.ContentType != "" {
		if reason := badValue(m.ContentType); reason != "" {
			return fmt.Errorf("content type: %s", reason)
		}
	}
	size := 0
	for name, value := range m.User {
		if reason := badName(name) + badValue(value); reason != "" {
			return fmt.Errorf("user metadata %q: %s", wire.Truncate(name, 100), reason)
		}
		size += len(name) + len(value)
	}
	if size > maxMetadata {
		return fmt.Errorf("the user metadata is %d bytes; the Kodo limit is %d", size, maxMetadata)
	}
	return nil
}

// smallForm is the maximum content size in bytes that is copied into the form's buffer. Such a form
// is sent in a single write and can be resent.
const smallForm = 8 << 10

// form wraps the content in a multipart form (https://developer.qiniu.com/kodo/1312/upload). A
// CRC32 field follows the content, so that the server rejects data that was corrupted in transit.
func (s *Store) form(key string, body store.Body, opts store.PutOptions) (form store.Body, contentType string, err error) {
	var head bytes.Buffer
	w := multipart.NewWriter(&head)
	if err := w.SetBoundary("brigade" + rand.Text()); err != nil {
		return form, "", err
	}
	fields := userFields(&opts.Meta)
	fields["token"], fields["key"] = s.token(key, opts), s.Prefix+key
	for name, value := range fields {
		if err := w.WriteField(name, value); err != nil {
			return form, "", err
		}
	}
	fileType := cmp.Or(opts.Meta.ContentType, octetStream)
	file := textproto.MIMEHeader{"Content-Disposition": {`form-data; name="file"; filename="file"`}, "Content-Type": {fileType}}
	if _, err := w.CreatePart(file); err != nil {
		return form, "", err
	}
	tail := "\r\n--" + w.Boundary() + "\r\nContent-Disposition: form-data; name=\"crc32\"\r\n\r\n%010d\r\n--" + w.Boundary() + "--\r\n"
	length := len(tail) - len("%010d") + 10
	form.Size = int64(head.Len()) + body.Size + int64(length)
	if body.Bytes != nil && body.Size <= smallForm && int64(len(body.Bytes)) == body.Size {
		head.Write(body.Bytes)
		fmt.Fprintf(&head, tail, crc32.ChecksumIEEE(body.Bytes))
		form.Bytes = head.Bytes()
		return form, w.FormDataContentType(), nil
	}
	content, err := contentOf(body)
	form.Reader = io.MultiReader(&head, content, &trailer{sum: content.sum, format: tail})
	return form, w.FormDataContentType(), err
}

// contentReader computes the CRC32 of the content, and fails unless it has exactly the declared
// size.
type contentReader struct {
	r    io.Reader
	left int64
	sum  hash.Hash32
}

func contentOf(body store.Body) (*contentReader, error) {
	c := &contentReader{r: body.Reader, left: body.Size, sum: crc32.NewIEEE()}
	switch {
	case body.Size < 0, body.Bytes != nil && int64(len(body.Bytes)) != body.Size:
		return nil, fmt.Errorf("%w: actual size %d, declared size %d", wire.ErrBadBody, len(body.Bytes), body.Size)
	case body.Bytes != nil:
		c.r = bytes.NewReader(body.Bytes)
	case body.Reader == nil && body.Size == 0:
		c.r = strings.NewReader("")
	case body.Reader == nil:
		return nil, fmt.Errorf("%w: no content, declared size %d", wire.ErrBadBody, body.Size)
	}
	return c, nil
}

// Read implements io.Reader. It returns io.EOF, which lets the rest of the form be sent, only after
// confirming that the content ends at the declared size.
func (c *contentReader) Read(p []byte) (int, error) {
	if c.left == 0 {
		return 0, c.atEnd()
	}
	n, err := c.r.Read(p[:min(int64(len(p)), c.left)])
	c.sum.Write(p[:n])
	c.left -= int64(n)
	if errors.Is(err, io.EOF) {
		if err = nil; c.left > 0 {
			err = wire.ErrShortBody
		}
	}
	return n, err
}

// atEnd returns io.EOF if the content has ended, and another error otherwise.
func (c *contentReader) atEnd() error {
	var one [1]byte
	for range 100 { // a Reader may return 0, nil, but not forever
		if n, err := c.r.Read(one[:]); n > 0 {
			return wire.ErrLongBody
		} else if err != nil {
			return err
		}
	}
	return io.ErrNoProgress
}

// trailer is the end of a form. It includes the CRC32 of the content that was read before it.
type trailer struct {
	sum    hash.Hash32
	format string
	text   *strings.Reader
}

// Read implements io.Reader.
func (t *trailer) Read(p []byte) (int, error) {
	if t.text == nil {
		t.text = strings.NewReader(fmt.Sprintf(t.format, t.sum.Sum32()))
	}
	return t.text.Read(p)
}

// Delete implements store.Destination.
func (s *Store) Delete(ctx context.Context, key string) error {
	r, err := s.manage("delete", "delete", key, "")
	if err != nil {
		return err
	}
	_, _, err = s.api[ofObjects].ReadAll(ctx, r)
	return wire.IgnoreNotFound(err)
}

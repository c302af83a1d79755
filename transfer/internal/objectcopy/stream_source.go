package objectcopy

import (
	"bytes"
	"context"
	"errors"
	"io"
	"time"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/internal/streamparts"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// StreamSource presents a stream as a store with one object, none of whose content is in memory.
type StreamSource struct {
	streamPiece
	// Object describes the stream. WriteStream sets its size and checksums.
	Object store.Object
	input  *streamparts.Input
}

// NewStreamSource returns the source of an object with the given key, modification time and content.
func NewStreamSource(key string, modTime time.Time, content io.Reader) *StreamSource {
	s := &StreamSource{Object: store.Object{Key: key, ETag: "stream", ModTime: modTime}, input: streamparts.NewInput(content)}
	s.object = &s.Object
	return s
}

// BytesRead returns the number of bytes that have been read from the stream so far.
func (s *StreamSource) BytesRead() int64 { return s.input.Size() }

// streamPiece is a store.Source for the bytes of a stream that are in memory, so that the code of an
// ordinary copy can read them.
type streamPiece struct {
	object  *store.Object
	offset  int64 // the position of content in the stream
	content []byte
}

// readingFrom returns a client whose source has content at the given offset of the stream.
func (w *streamWriter) readingFrom(offset int64, content []byte) request.Client {
	return w.Requests.WithStores(streamPiece{w.object, offset, content}, w.Options.Destination)
}

func (streamPiece) Abilities() store.Capabilities {
	return store.Capabilities{Scheme: "stream", Pinned: true, ModTimeUnit: time.Nanosecond}
}

func (streamPiece) Check(context.Context) (time.Time, error) { return time.Time{}, nil }

func (p streamPiece) List(store.ListOptions) store.Lister { return p }

// Next implements store.Lister. A stream has no listing.
func (streamPiece) Next(context.Context) ([]store.Object, error) { return nil, io.EOF }

func (streamPiece) Close() error { return nil }

func (p streamPiece) Stat(context.Context, string) (store.Object, error) { return *p.object, nil }

func (p streamPiece) Open(_ context.Context, key string, opts store.OpenOptions) (io.ReadCloser, store.Object, error) {
	if opts.Length < 0 {
		opts.Length = p.object.Size - opts.Offset
	}
	start := opts.Offset - p.offset
	if start < 0 || start+opts.Length > int64(len(p.content)) {
		err := errors.New("a stream cannot be read again")
		return nil, store.Object{}, &store.Error{Op: "read", Key: key, Class: store.Permanent, Err: err}
	}
	return io.NopCloser(bytes.NewReader(p.content[start : start+opts.Length])), *p.object, nil
}

// streamBody is the body of a write of unknown size. It hashes the stream and applies the bandwidth limit.
type streamBody struct {
	ctx    context.Context
	client request.Client
	input  *streamparts.Input
	hash   *checksum.Hasher
	buf    []byte
	unread []byte // the end of buf that Read has yet to return
}

// Read implements io.Reader.
func (b *streamBody) Read(p []byte) (n int, err error) {
	if len(b.unread) == 0 {
		if b.input.Ended() {
			return 0, io.EOF
		}
		if b.unread, err = b.input.Fill(b.ctx, b.buf); err != nil {
			return 0, err
		}
	}
	n = copy(p, b.unread)
	b.unread = b.unread[n:]
	b.hash.Add(p[:n])
	return n, b.client.Pay(b.ctx, int64(n))
}

// Finish implements request.Stream. A file system returns the errors of Read itself.
func (*streamBody) Finish() error { return nil }

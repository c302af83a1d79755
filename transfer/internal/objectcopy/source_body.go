package objectcopy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// errBodyFinished is returned by reads from a body whose request has ended.
var errBodyFinished = errors.New("read of a request body after the request ended")

// sourceBody streams a range of the source to the destination. It can be read only once. After
// Finish, reads return errBodyFinished and have no side effects, because HTTP clients may keep
// reading briefly after the request has ended.
type sourceBody struct {
	from   sourceReader
	ctx    context.Context // used for both the read and the write; canceled by Finish
	cancel context.CancelFunc

	mu        sync.Mutex
	source    io.ReadCloser
	left      int64 // bytes not yet read from the source
	delivered int64 // bytes that Read has returned
	buf       []byte
	unread    []byte // the bytes that have been read and hashed, but not yet returned
	hash      *checksum.Hasher
	etag      *checksum.ETagMatcher                        // receives the content too; may be nil
	beforeEnd func(context.Context, store.Checksums) error // called before the last bytes are returned
	err       error

	// Finish sets the following fields.
	complete bool            // all bytes had been consumed when the write returned
	sums     store.Checksums // checksums of the bytes that were read
}

// newBody opens a range of the source. It acquires a buffer first, so that no open connection waits
// for memory. If the function last is not nil, it is called before the final bytes are returned. If
// it fails, those bytes are withheld, which keeps the destination from creating the object.
func (s sourceReader) newBody(ctx context.Context, off, length int64, want func(*store.Object) checksum.Set,
	last func(context.Context, store.Checksums) error) (*sourceBody, error) {
	size := int(max(1, min(length, int64(s.Node.Tuning.StreamBuffer))))
	buf, err := s.Requests.Memory().Get(ctx, size)
	if err != nil {
		return nil, fmt.Errorf("wait for memory: %w", err)
	}
	ctx, cancel := context.WithCancel(ctx)
	r, now, err := s.open(ctx, off, length)
	if err != nil {
		cancel()
		s.Requests.Memory().Put(buf)
		return nil, err
	}
	b := &sourceBody{from: s, ctx: ctx, cancel: cancel, source: r, left: length, buf: buf, beforeEnd: last}
	b.hash = checksum.NewHasher(want(&now))
	return b, nil
}

// Read implements io.Reader.
func (b *sourceBody) Read(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	into := b.buf
	direct := len(b.unread) == 0 && len(p) >= len(b.buf)
	if direct {
		into = p[:len(b.buf)] // saves a copy
	}
	if err := b.ready(into); err != nil {
		return 0, err
	}
	n := len(b.unread)
	if !direct {
		n = copy(p, b.unread)
	}
	b.unread = b.unread[n:]
	b.delivered += int64(n)
	b.from.countSent(n)
	return n, nil
}

// chunk returns the next bytes, which remain valid until the next call. It returns io.EOF at the
// end.
func (b *sourceBody) chunk() ([]byte, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if err := b.ready(b.buf); err != nil {
		return nil, err
	}
	p := b.unread
	b.unread = nil
	return p, nil
}

// ready reads the next piece into buf if no bytes are unread. The caller must hold b.mu.
func (b *sourceBody) ready(buf []byte) error {
	if b.err == nil {
		if err := b.from.Lease.Check(); err != nil {
			b.err = request.Canceled(err)
		}
	}
	if b.err != nil {
		return b.err
	}
	if len(b.unread) > 0 {
		return nil
	}
	if b.left == 0 {
		return io.EOF
	}
	b.err = b.fill(buf)
	return b.err
}

// fill reads and hashes the next piece of the source. It calls beforeEnd before making the last
// piece available.
func (b *sourceBody) fill(buf []byte) error {
	size, err := b.from.Requests.PayPiece(b.ctx, min(b.left, int64(len(buf))))
	if err != nil {
		return request.Canceled(err)
	}
	piece := buf[:size]
	n, err := b.from.Requests.Source().ReadFull(b.source, piece)
	if err != nil {
		return b.from.explainReadError(b.ctx, err)
	}
	b.hash.Add(piece)
	if b.etag != nil {
		b.etag.Add(piece)
	}
	b.left -= int64(n)
	if b.left == 0 && b.beforeEnd != nil {
		if err := b.beforeEnd(b.ctx, b.hash.Sums()); err != nil {
			return err
		}
	}
	b.unread = piece
	return nil
}

// Finish implements request.Stream. It closes the source and frees the buffer. It returns the error
// that interrupted reading, if any, which identifies the cause better than the write's error does.
func (b *sourceBody) Finish() error {
	b.mu.Lock()
	complete := b.left == 0 && len(b.unread) == 0
	b.mu.Unlock()
	b.cancel()
	b.mu.Lock()
	defer b.mu.Unlock()
	if errors.Is(b.err, errBodyFinished) {
		return nil
	}
	failure := b.err
	b.err = errBodyFinished
	b.from.Requests.Memory().Put(b.buf)
	b.buf, b.unread = nil, nil
	if err := b.source.Close(); err != nil && failure == nil && b.left > 0 {
		failure = sourceErr(fmt.Errorf("close %q: %w", b.from.key, err))
	}
	b.complete, b.sums = complete, b.hash.Sums()
	return failure
}

// hashRange reads a range of the source and returns its checksums. It calls the function take with
// each piece and that piece's offset in the object.
func (s sourceReader) hashRange(ctx context.Context, off, length int64, want checksum.Set, take func(p []byte, off int64) error) (store.Checksums, error) {
	b, err := s.newBody(ctx, off, length, func(*store.Object) checksum.Set { return want }, nil)
	if err != nil {
		return store.Checksums{}, err
	}
	for err == nil {
		var p []byte
		if p, err = b.chunk(); err == nil {
			err = take(p, off)
			off += int64(len(p))
		}
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	err = cmp.Or(b.Finish(), err)
	return b.sums, err
}

package objectcopy

import (
	"bytes"
	"context"
	"crypto/md5"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// maxUnpooled is the size in bytes up to which content is held outside the buffer pool. Most responses
// without a length are that small, and a buffer for the largest would soon use up the budget.
const maxUnpooled = 32 << 10

// heldContent is a whole response, in memory or in a temporary file.
type heldContent struct {
	io.ReaderAt
	size int64
	md5  string // 16 raw bytes
	free func() // may be nil
}

// release frees the content. h may be nil.
func (h *heldContent) release() {
	if h != nil && h.free != nil {
		h.free()
	}
}

// hold reads r to its end. Content of up to Tuning.BufferedMax stays in memory if the budget has room.
func (e *Env) hold(ctx context.Context, r io.Reader) (*heldContent, error) {
	head, err := io.ReadAll(io.LimitReader(r, maxUnpooled))
	if err != nil {
		return nil, err
	}
	if len(head) < maxUnpooled {
		return heldInMemory(head, nil), nil
	}
	r = io.MultiReader(bytes.NewReader(head), r)
	memory := e.Requests.Memory()
	buf := memory.TryWindow(ctx, e.Node.Tuning.BufferedMax)
	if buf == nil {
		return e.holdInFile(ctx, r)
	}
	n, err := fillFrom(r, buf)
	if err == io.EOF {
		return heldInMemory(buf[:n], func() { memory.PutWindow(buf) }), nil
	}
	defer memory.PutWindow(buf)
	if err != nil {
		return nil, err
	}
	return e.holdInFile(ctx, io.MultiReader(bytes.NewReader(buf), r))
}

// fillFrom is like io.ReadFull, but returns the reader's own error, so that io.EOF means a complete body.
func fillFrom(r io.Reader, buf []byte) (n int, err error) {
	for n < len(buf) && err == nil {
		var more int
		more, err = r.Read(buf[n:])
		n += more
	}
	return n, err
}

func heldInMemory(content []byte, free func()) *heldContent {
	sum := md5.Sum(content)
	return &heldContent{bytes.NewReader(content), int64(len(content)), string(sum[:]), free}
}

// holdInFile reads r into a temporary file, within the job's bandwidth limit.
func (e *Env) holdInFile(ctx context.Context, r io.Reader) (_ *heldContent, err error) {
	f, err := os.CreateTemp("", "brigade-download-*")
	if err != nil {
		return nil, tempFileError(err)
	}
	unlinked := os.Remove(f.Name()) == nil // A crash then leaves nothing behind. Windows cannot do this.
	held := &heldContent{ReaderAt: f, free: func() {
		_ = f.Close() // The content is no longer needed.
		if !unlinked {
			_ = os.Remove(f.Name())
		}
	}}
	defer func() {
		if err != nil {
			held.release()
		}
	}()
	hash, buf := md5.New(), make([]byte, maxUnpooled)
	for {
		n, readErr := fillFrom(r, buf)
		if readErr != nil && readErr != io.EOF {
			return nil, readErr
		}
		if err := e.Requests.Pay(ctx, int64(n)); err != nil {
			return nil, request.Canceled(err)
		}
		if _, err := f.Write(buf[:n]); err != nil {
			return nil, tempFileError(err)
		}
		hash.Write(buf[:n])
		held.size += int64(n)
		if readErr != nil {
			held.md5 = string(hash.Sum(nil))
			return held, nil
		}
	}
}

func tempFileError(err error) error {
	if cause := errors.Unwrap(err); cause != nil {
		err = cause // The file's name is of no use.
	}
	return &store.Error{Op: "read", Class: store.Permanent, Err: fmt.Errorf("keep the download in %s: %w", os.TempDir(), err),
		Hint: "set TMPDIR to a directory with enough free space"}
}

// heldSource is a store.Source for held content, so that the code of an ordinary copy can read it.
type heldSource struct {
	streamPiece
	held *heldContent
}

func (s heldSource) Open(_ context.Context, _ string, opts store.OpenOptions) (io.ReadCloser, store.Object, error) {
	if opts.Length < 0 {
		opts.Length = s.held.size - opts.Offset
	}
	return io.NopCloser(io.NewSectionReader(s.held, opts.Offset, opts.Length)), *s.object, nil
}

package urllist

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/bucketbrigade/brigade/transfer/store"
)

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
	skip    int64 // the bytes of rc that come before pos
	ranges  bool  // the server supports range requests
	resumes int   // the number of resume attempts left
	err     error // the failure that has ended the download
}

// open requests the remaining content, which must have the ETag tag unless that is "".
func (b *body) open(tag string) (store.Object, error) {
	conditions, want := http.Header{}, span{b.pos, b.end}
	if tag != "" {
		conditions.Set("If-Match", `"`+tag+`"`)
	}
	resp, got, err := b.s.getRange(b.ctx, b.key, want, conditions)
	if err != nil {
		return store.Object{}, err
	}
	o := objectOf(b.key, resp)
	if err := checkVersion(b.key, &o, tag); err != nil {
		discard(resp)
		return store.Object{}, err
	}
	o.Size, o.OneStream = got.total, want != wholeObject && !got.partial
	b.rc, b.skip, b.ranges = resp.Body, 0, got.partial || acceptsRanges(resp)
	if !got.partial {
		b.skip = b.pos
	}
	if o.OneStream && b.pos > 0 { // Stat asks only for the first byte, which some servers treat differently.
		b.s.faults.add(b.key, badRanges)
	}
	if b.end < 0 {
		b.end = o.Size
	}
	return o, nil
}

// Read implements io.Reader.
func (b *body) Read(p []byte) (int, error) {
	for b.err == nil {
		if b.end >= 0 {
			if b.pos >= b.end {
				return 0, io.EOF
			}
			p = p[:min(int64(len(p)), b.end-b.pos)]
		}
		n, err := b.readResponse(p)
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
		b.err = b.recover(err)
	}
	return 0, b.err
}

// readResponse reads the bytes at pos from the current response.
func (b *body) readResponse(p []byte) (int, error) {
	if b.skip > 0 {
		skipped, err := io.CopyN(io.Discard, b.rc, b.skip)
		b.skip -= skipped
		if errors.Is(err, io.EOF) {
			return 0, io.ErrUnexpectedEOF
		}
		if err != nil {
			return 0, err
		}
	}
	return b.rc.Read(p)
}

// recover resumes the download after a read has failed with cause, or returns the error that ends it.
func (b *body) recover(cause error) error {
	if err := b.resume(); err != nil {
		return b.s.requestError(b.ctx, b.key, fmt.Errorf("at offset %d: %w", b.pos, errors.Join(cause, err)))
	}
	if store.Debugging(b.s.log) {
		broken := b.s.requestError(b.ctx, b.key, fmt.Errorf("at offset %d: %w", b.pos, cause))
		store.Attempt{Err: broken, Number: maxResumes - b.resumes, Retry: true}.Log(b.s.log)
	}
	return nil
}

// errWhole indicates that a broken download cannot be resumed.
var errWhole = errors.New("the download cannot be resumed")

// resume requests the remaining content after the connection broke.
func (b *body) resume() error {
	switch {
	case b.tag == "", b.end < 0: // Nothing would show that the rest belongs to the same version.
		return errWhole
	case !b.ranges, b.s.faults.of(b.key)&badRanges != 0:
		return errWhole
	case b.resumes == 0, b.ctx.Err() != nil:
		return errWhole
	}
	b.resumes--
	_ = b.rc.Close() // it has already failed
	_, err := b.open(b.tag)
	if store.ClassOf(err) == store.Precondition { // The caller starts over, with whatever version it gets.
		return errWhole
	}
	return err
}

// Close ends the request.
func (b *body) Close() error { return b.rc.Close() }

package transfer

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// A program that modifies a file in place can restore its modification time afterward, but not its
// change time (ctime). However, chmod, link and rename also update the ctime, so if only the ctime
// has changed, the content is compared.

// errModifiedInPlace means that a file was modified while it was being read, although its size and
// modification time are unchanged.
var errModifiedInPlace = errors.New("its content was modified, although its size and modification time are unchanged")

// errCtimeChanged means that a file's ctime or inode changed while it was being read, and no
// checksum was computed that could confirm the content.
var errCtimeChanged = errors.New("its ctime or inode changed while it was being read")

// The resolution of file system timestamps.
const (
	ctimeStep       = 20 * time.Millisecond
	coarseCtimeStep = 2 * time.Second // for file systems that store whole seconds
)

// recordCtime saves a file's ctime and identity as they were before any of this version was read.
func (s sourceReader) recordCtime(now *store.Object) { s.recordCtimeAt(now, s.engine.Now()) }

// recordCtimeAt is like recordCtime, for a read that began no earlier than the time seen.
func (s sourceReader) recordCtimeAt(now *store.Object, seen time.Time) {
	if s.ctime.IsZero() {
		s.ctime, s.identity, s.ctimeSeen = now.Written, now.Identity, seen
	}
}

// mayBeModified reports whether a file may have been modified or replaced since recordCtime. That
// includes a file written just before recordCtime, because a second write within the same clock
// tick would leave the ctime unchanged.
func (s sourceReader) mayBeModified(now *store.Object) bool {
	if s.ctime.IsZero() || now.Written.IsZero() {
		return false
	}
	step := ctimeStep
	if s.ctime.Nanosecond() == 0 {
		step = coarseCtimeStep
	}
	return !now.Written.Equal(s.ctime) || now.Identity != s.identity || s.ctime.After(s.ctimeSeen.Add(-step))
}

// confirmByRereading checks a file that may have been modified, although its size and modification
// time are unchanged. It reads the pieces again and requires the same content.
func (s sourceReader) confirmByRereading(ctx context.Context, now *store.Object, pieces []readPiece) error {
	looked := s.engine.Now()
	if err := s.checkPiecesUnchanged(ctx, pieces); err != nil {
		return err
	}
	if s.prehashed != nil { // the file may have changed between prehash and the copy
		if err := s.checkPiecesUnchanged(ctx, []readPiece{*s.prehashed}); err != nil {
			return err
		}
	}
	s.ctime, s.identity, s.ctimeSeen = now.Written, now.Identity, looked
	return nil
}

// readPiece is a range of the source together with the checksums of the data read from it.
type readPiece struct {
	off, length int64
	sums        store.Checksums
}

// checkPiecesUnchanged reads pieces again and returns an error of class Changed if one of them differs.
func (s sourceReader) checkPiecesUnchanged(ctx context.Context, pieces []readPiece) error {
	for i := range pieces {
		if pieces[i].length > 0 && checksum.SetOf(pieces[i].sums).IsEmpty() {
			return s.changedError(errCtimeChanged)
		}
	}
	var differs atomic.Bool
	read := func(ctx context.Context, from sourceReader, i int) error {
		p := &pieces[i]
		if p.length == 0 || differs.Load() {
			return nil
		}
		sums, err := from.rehash(ctx, p.off, p.length, checksum.SetOf(p.sums))
		if equal, known, _ := sums.Match(p.sums); err == nil && !(known && equal) {
			differs.Store(true)
		}
		return err
	}
	var err error
	if len(pieces) == 1 {
		// Read a single piece directly, because this call is already part of the request that sends
		// it.
		err = read(ctx, s, 0)
	} else {
		err = s.inParallel(ctx, len(pieces), func(ctx context.Context, requests request.Client, i int) error {
			return requests.Retry(ctx, func() error { return read(ctx, s.with(requests), i) })
		})
	}
	if err == nil && differs.Load() {
		return s.changedError(errModifiedInPlace)
	}
	return err
}

// rehash computes the checksums of a range of the source, subject to the job's bandwidth limit.
func (s sourceReader) rehash(ctx context.Context, off, length int64, want checksum.Set) (store.Checksums, error) {
	return s.hashUnpooled(ctx, off, length, want, func(most int64) (int64, error) {
		return s.requests.PayPiece(ctx, most)
	})
}

// hashUnpooled computes the checksums of a range of the source. The function allow returns how many
// bytes may be read next. hashUnpooled does not use the buffer pool, because the caller may already
// hold a pooled buffer.
func (s sourceReader) hashUnpooled(ctx context.Context, off, length int64, want checksum.Set, allow func(most int64) (int64, error)) (store.Checksums, error) {
	r, now, err := s.open(ctx, off, length)
	if err != nil {
		return store.Checksums{}, err
	}
	defer r.Close()
	s.recordCtime(&now)
	return s.hashContent(ctx, r, length, want, allow)
}

// hashContent is like hashUnpooled, for content that is already open.
func (s sourceReader) hashContent(ctx context.Context, r io.Reader, length int64, want checksum.Set, allow func(most int64) (int64, error)) (store.Checksums, error) {
	hash, buf := checksum.NewHasher(want), make([]byte, min(length, 64<<10))
	content := s.requests.Source().Reader(r)
	for left := length; left > 0; {
		allowed, err := allow(min(left, int64(len(buf))))
		if err != nil {
			return store.Checksums{}, request.Canceled(err)
		}
		piece := buf[:allowed]
		n, err := io.ReadFull(content, piece)
		if err != nil {
			return store.Checksums{}, s.explainReadError(ctx, err)
		}
		hash.Add(piece)
		left -= int64(n)
	}
	return hash.Sums(), nil
}

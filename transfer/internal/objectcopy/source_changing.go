package objectcopy

import (
	"context"
	"errors"
	"fmt"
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

// recordCtime saves a file's ctime and identity as they were before any of this version was read.
func (s sourceReader) recordCtime(now *store.Object) { s.recordCtimeAt(now, s.Node.Now()) }

// recordCtimeAt is like recordCtime, for a read that began no earlier than the time seen.
func (s sourceReader) recordCtimeAt(now *store.Object, seen time.Time) {
	s.accessed.CompareAndSwap(0, now.Accessed)
	if s.ctime.IsZero() {
		s.ctime, s.identity, s.ctimeSeen, s.rights = now.Written, now.Identity, seen, now.Rights
	}
}

// confirmByRereading checks a file that may have been modified, although its size and modification
// time are unchanged. It reads the pieces again and requires the same content.
func (s sourceReader) confirmByRereading(ctx context.Context, now *store.Object, pieces []readPiece) error {
	looked := s.Node.Now()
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

// checkPiecesUnchanged reads pieces again and returns an error of class Changed if one of them differs.
func (s sourceReader) checkPiecesUnchanged(ctx context.Context, pieces []readPiece) error {
	if !allHashed(pieces) {
		return s.changedError(errCtimeChanged)
	}
	var differs atomic.Bool
	read := func(ctx context.Context, from sourceReader, i int) error {
		p := &pieces[i]
		if p.length == 0 || differs.Load() {
			return nil
		}
		sums, err := from.rehash(ctx, p.off, p.length, checksum.SetOf(p.sums))
		if equal, _, _ := sums.Match(p.sums); err == nil && !equal {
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

// A file that is continuously appended to never passes the usual recheck, so it is copied up to the
// length that it had at one point in time. Its content is hashed before that length is taken, and
// again during the copy. If the two hashes match, the copy is the whole file as it was at that
// point.

// errRewritten means that a growing file was also modified in place, as happens with database
// files.
var errRewritten = errors.New("it is being modified in place, not just appended to; copy a snapshot of it instead")

// prepareRound checks that a file which may be growing can be copied.
func (s sourceReader) prepareRound(ctx context.Context) error {
	if !s.changes.growing {
		if !s.endangersCopy() {
			return nil
		}
		if err := s.awaitIdle(ctx); err != nil {
			return err
		}
		return s.checkOpenFile(ctx)
	}
	if err := s.checkExtendsCopy(ctx); err != nil {
		return err
	}
	return s.takeBaseline(ctx)
}

// takeBaseline hashes a growing file and then fixes the version to copy. The order matters. If the
// length were taken first, a database could commit again before the file was read, and the copy
// would have the new header without the new pages.
func (s sourceReader) takeBaseline(ctx context.Context) error {
	head, err := s.baselinePart(ctx, 0)
	if err != nil {
		return err
	}
	now, err := s.stat(ctx)
	if err != nil {
		return err
	}
	if now.Kind != s.src.Kind || now.Size < s.src.Size {
		return s.changedError(errRewritten)
	}
	s.setVersion(now)
	tail, err := s.baselinePart(ctx, head.Size)
	if err != nil {
		return err
	}
	s.changes.baseline = checksum.CombineParts([]store.Part{head, tail}).CRC64NVME
	return nil
}

// baselinePart hashes the version being copied, from the offset off to its end.
func (s sourceReader) baselinePart(ctx context.Context, off int64) (store.Part, error) {
	part := store.Part{Size: s.src.Size - off}
	err := s.Requests.Retry(ctx, func() (err error) {
		part.Sums, err = s.hashRange(ctx, off, part.Size, checksum.Set{CRC64NVME: true}, func([]byte, int64) error { return nil })
		return err
	})
	if err != nil {
		return part, fmt.Errorf("read a growing file: %w", err)
	}
	return part, nil
}

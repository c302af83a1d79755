package transfer

import (
	"context"
	"errors"
	"fmt"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// A file that is continuously appended to never passes the usual recheck, so it is copied up to the
// length that it had at one point in time. Its content is hashed before that length is taken, and
// again during the copy. If the two hashes match, the copy is the whole file as it was at that
// point.

// errVersionChanged means that the source changed after it was listed and before anything was read.
var errVersionChanged = errors.New("it is no longer the version that was listed")

// errRewritten means that a growing file was also modified in place, as happens with database
// files.
var errRewritten = errors.New("it is being modified in place, not just appended to; copy a snapshot of it instead")

// onlyGrew reports whether the only change to a file since it was last seen may have been an
// append. matchesBaseline verifies this later.
func (s sourceReader) onlyGrew(now *store.Object) bool {
	return s.job.Source.Abilities().ChangesInPlace() && !s.pinned() && s.src.Kind == store.KindObject && now.Kind == store.KindObject &&
		now.Size > s.src.Size
}

// keepsGrowing reports whether the next round should treat the file as continuously growing. A file
// that only grew between the listing and the first read may have stopped changing.
func (s sourceReader) keepsGrowing(now *store.Object, failure error, round int) bool {
	return s.onlyGrew(now) && (s.changes.growing || !errors.Is(failure, errVersionChanged) || s.sent.Load() > 0 || round == maxRounds-1)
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
	err := s.requests.Retry(ctx, func() (err error) {
		part.Sums, err = s.hashRange(ctx, off, part.Size, checksum.Set{CRC64NVME: true}, func([]byte, int64) error { return nil })
		return err
	})
	if err != nil {
		return part, fmt.Errorf("read a growing file: %w", err)
	}
	return part, nil
}

// matchesBaseline returns an error of class Changed unless pieces, which cover the whole copy in
// order, have the content that takeBaseline saw.
func (s sourceReader) matchesBaseline(pieces []readPiece) error {
	parts := make([]store.Part, len(pieces))
	for i, p := range pieces {
		parts[i] = store.Part{Size: p.length, Sums: store.Checksums{CRC64NVME: p.sums.CRC64NVME}}
	}
	if checksum.CombineParts(parts).CRC64NVME != s.changes.baseline {
		return s.changedError(errRewritten)
	}
	return nil
}

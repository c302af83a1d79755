package objectcopy

import (
	"context"
	"errors"
	"slices"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// A multipart ETag gives the number of an object's parts, so a read guesses their sizes. After a
// mismatch, this file asks the source for the real ones.

// sourceLayout describes the parts of the version being copied, as far as the source has reported them.
type sourceLayout struct {
	sizes []int64        // in bytes and in order
	last  store.PartInfo // the latest response
}

// sizesOf returns the sizes of all parts of o, or nil unless they are known and add up to its size.
func (l *sourceLayout) sizesOf(o *store.Object) []int64 {
	var total int64
	for _, size := range l.sizes {
		total += size
	}
	if total != o.Size || int64(len(l.sizes)) != partCount(o.Sums) {
		return nil
	}
	return l.sizes
}

// statPart makes one attempt to describe a part of the version being copied, counted from 1.
func (s sourceReader) statPart(ctx context.Context, number int) (store.PartInfo, error) {
	source, o := s.Options.original(s.src)
	sizer, ok := source.(store.PartSizer)
	if !ok {
		return store.PartInfo{}, nil
	}
	return sizer.StatPart(s.Requests.WithHooks(ctx), o.Name(), o.ETag, number)
}

// loadLayout adds the missing parts to l, up to the first that the source does not report. It returns
// only errors that another attempt may get past, because they do not show that the sizes are unknown.
func (s sourceReader) loadLayout(ctx context.Context, l *sourceLayout) error {
	for int64(len(l.sizes)) < partCount(s.src.Sums) {
		part, err := s.statPart(ctx, len(l.sizes)+1)
		switch {
		case request.IsAborted(err), store.Retryable(err):
			return sourceErr(err)
		case part.Size == 0:
			return nil
		}
		l.sizes, l.last = append(l.sizes, part.Size), part
	}
	return nil
}

// haveSizes reports whether the pieces are parts of the given sizes.
func haveSizes(pieces []readPiece, sizes []int64) bool {
	return slices.EqualFunc(pieces, sizes, func(p readPiece, size int64) bool { return p.length == size })
}

// rereadAsParts reads the pieces again, and reports whether the content matches the ETag if it is
// divided into parts of the given sizes. It returns an error of class Mismatch if a piece differs from
// its first read. A part may span pieces, so they are read in order.
func (s sourceReader) rereadAsParts(ctx context.Context, pieces []readPiece, sizes []int64) (bool, error) {
	etag := checksum.NewETagMatcherOf(s.src.Size, s.src.Sums.PartsMD5, nil).WithParts(sizes)
	for i := range pieces {
		first := &pieces[i]
		second := checksum.NewHasher(checksum.SetOf(first.sums))
		// A retry continues where the last attempt ended, because the matcher cannot go back.
		err := s.Requests.Retry(ctx, func() error {
			left := first.length - second.Size()
			if left == 0 {
				return nil
			}
			_, err := s.hashRange(ctx, first.off+second.Size(), left, checksum.Set{}, func(p []byte, _ int64) error {
				second.Add(p)
				etag.Add(p)
				return nil
			})
			return err
		})
		if err == nil {
			err = s.compareReads(first, second.Sums())
		}
		if err != nil {
			return false, err
		}
	}
	return etag.MatchingPart() > 0, nil
}

// provesCorruption reports whether data that does not match the ETag, given the layout l, must be corrupt.
func (s sourceReader) provesCorruption(l *sourceLayout) bool {
	switch {
	case l.sizesOf(&s.src) == nil: // The parts may have other sizes.
		return false
	case l.last.Encrypted:
		return false
	}
	return l.last.StandardETag || s.Learned.rereads.matched.Load()
}

// settleMismatch decides about data that was read twice with the same result, and does not match the
// ETag. It returns an error of class Mismatch if the data is corrupt.
func (s sourceReader) settleMismatch(l *sourceLayout) error {
	if s.provesCorruption(l) {
		return sourceErr(&store.Error{Op: "verify", Key: s.key, Class: store.Mismatch,
			Err:  errors.New("the data read does not match the source's multipart ETag, although the sizes of all parts are known"),
			Hint: "the object or a cached copy of it is damaged; if the object is intact, copy it with --verify size"})
	}
	// Only a mismatch with the right sizes says anything about the server's ETags.
	if l.sizesOf(&s.src) != nil || partCount(s.src.Sums) == 1 {
		s.Learned.rereads.futile.Add(1)
	}
	s.acceptMismatch(true)
	return nil
}

package objectcopy

import (
	"context"
	"io"
	"slices"
	"sync"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// This file checks an object that is read in one request against its multipart ETag. The ETag does
// not give the size of the parts, so the likely sizes are tried during the read. Only a mismatch
// costs requests.

// maxPartSizes is the number of part sizes that a job remembers.
const maxPartSizes = 4

// sourcePartSizes holds the part sizes with which a source's ETags have matched. Each size that is
// tried costs an MD5 of the object, and most buckets were written with only one. It is safe for
// concurrent use.
type sourcePartSizes struct {
	mu     sync.Mutex
	sizes  []int64 // in bytes, the most recent first
	missed bool    // an object has not matched, so the likely sizes are always tried too
}

// matcher returns a matcher for the ETag of an object with the given size in bytes.
func (p *sourcePartSizes) matcher(size int64, etag string) *checksum.ETagMatcher {
	p.mu.Lock()
	defer p.mu.Unlock()
	m := checksum.NewETagMatcherOf(size, etag, p.sizes)
	if !m.IsEmpty() && !p.missed {
		return m
	}
	m = checksum.NewETagMatcher(size, etag)
	for _, part := range p.sizes {
		m.WithPartSize(size, part)
	}
	return m
}

// note records the part size with which an object of the given size has matched, or 0 if it has
// not.
func (p *sourcePartSizes) note(size, part int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case part == 0:
		p.missed = true
	case part < size && !slices.Contains(p.sizes, part): // A single part shows nothing about others.
		p.sizes = slices.Insert(p.sizes[:min(len(p.sizes), maxPartSizes-1)], 0, part)
	}
}

// newETagMatcher returns a matcher for the whole object if its multipart ETag is the only evidence
// of its content, and nil otherwise. The response to the read must have been merged.
func (s sourceReader) newETagMatcher() *checksum.ETagMatcher {
	switch {
	case s.Options.Verify != "checksum", s.src.Size == 0:
		return nil
	case s.src.Sums.PartsMD5 == "", !checksum.SetOf(s.src.Sums).IsEmpty():
		return nil
	case properties.HasOwnKey(&s.src): // With KMS or a customer key, the ETag is not made of MD5s.
		return nil
	}
	return s.Learned.sourceParts.matcher(s.src.Size, s.src.Sums.PartsMD5)
}

// confirmWhole is confirm for content that was read in one request. read holds the checksums that a
// second read can be compared with. etag is the result of newETagMatcher, and has received the
// content.
func (s sourceReader) confirmWhole(ctx context.Context, sums, read store.Checksums, etag *checksum.ETagMatcher) error {
	whole := readPiece{length: s.src.Size, sums: read}
	if etag != nil {
		s.res.ETagMismatch = "" // an earlier attempt may have read other data
		matches, err := s.checkWholeETag(ctx, etag, &whole)
		if err != nil {
			return err
		}
		if matches {
			sums.PartsMD5 = s.src.Sums.PartsMD5
			s.Learned.rereads.matched.Store(true)
		}
	}
	if err := s.checkSums(ctx, sums); err != nil {
		return err
	}
	return s.confirmVersion(ctx, sums, []readPiece{whole})
}

// checkWholeETag is like checkMultipartETag, and reports whether the content matches the ETag.
func (s sourceReader) checkWholeETag(ctx context.Context, etag *checksum.ETagMatcher, whole *readPiece) (bool, error) {
	part := etag.MatchingPart()
	s.Learned.sourceParts.note(s.src.Size, part)
	if part > 0 {
		return true, nil
	}
	if !s.rereadsMismatch() {
		s.acceptMismatch(false)
		return false, nil
	}
	// The destination may be waiting for the last bytes of a body, so the bandwidth limit does not apply.
	s = s.with(s.Requests.Unmetered())
	var layout sourceLayout
	if err := s.loadLayout(ctx, &layout); err != nil {
		return false, err
	}
	part, err := s.rereadWhole(ctx, whole, &layout)
	if err != nil {
		return false, err
	}
	s.Learned.sourceParts.note(s.src.Size, part)
	if part == 0 {
		return false, s.settleMismatch(&layout)
	}
	return true, nil
}

// rereadWhole reads the object again, and returns an error of class Mismatch if it differs from
// first. Otherwise it returns the size of the first part if the object matches its ETag, or 0.
func (s sourceReader) rereadWhole(ctx context.Context, first *readPiece, layout *sourceLayout) (part int64, err error) {
	r, _, err := s.open(ctx, 0, s.src.Size)
	if err != nil {
		return 0, err
	}
	defer r.Close()
	etag := s.newETagMatcher().WithPartSize(s.src.Size, s.Options.PartSize).WithParts(layout.sizesOf(&s.src))
	if len(layout.sizes) > 0 { // A server may report only the first part.
		etag.WithPartSize(s.src.Size, layout.sizes[0])
	}
	unlimited := func(most int64) (int64, error) { return most, s.Lease.Check() }
	second, err := s.hashContent(ctx, io.TeeReader(r, etag), s.src.Size, checksum.SetOf(first.sums), unlimited)
	if err != nil {
		return 0, err
	}
	return etag.MatchingPart(), s.compareReads(first, second)
}

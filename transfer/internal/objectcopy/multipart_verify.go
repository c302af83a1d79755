package objectcopy

import (
	"context"
	"errors"
	"fmt"

	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// This file decides how the parts of an upload are verified, and whether the completed object
// counts as a verified copy. The rules are under "Checks after a copy" in
// docs/reference/comparison.md.

// hasOnlyWholeSums reports whether the source provides checksums, but none that can be combined
// from the checksums of parts. Checking such a checksum requires hashing the object in order. For a
// file system destination, which reports no checksums, it is the only check available.
func (c *copyState) hasOnlyWholeSums() bool {
	switch s := &c.src.Sums; {
	case s.CRC64NVME != "", s.CRC64ECMA != "", s.CRC32C != "", s.CRC32 != "", s.QETag != "":
		return false
	case s.MD5 != "", s.SHA256 != "", s.SHA1 != "":
		return true
	}
	return false
}

// needsWholeSum reports whether the parts must be hashed in order, because there is no other way to
// check them against the source.
func (m *multipart) needsWholeSum() bool {
	maxSize := m.Node.Tuning.WholeMax
	switch {
	case m.Options.Verify != "checksum":
		return false
	case m.serverSideBy != nil: // The content passes through no node.
		return false
	case maxSize != 0 && m.src.Size > maxSize:
		// Few of the object's large parts fit in memory, and other nodes could not help.
		return false
	}
	return m.hasOnlyWholeSums()
}

// mayOmitSum reports whether the job and the destination allow a part to be sent without a
// checksum.
func (s partSender) mayOmitSum() bool {
	kinds := s.Options.sumKinds()
	switch {
	case s.Options.Verify != "checksum", !kinds.MD5: // The response would not be checked by its MD5.
		return false
	case !kinds.ReplacesParts: // A corrupt part could not be sent again.
		return false
	case kinds.Announced: // The store requires the checksum in the request.
		return false
	case s.protectsPrevious():
		return false
	}
	return !s.Learned.mustAnnounce(s.Node.Now())
}

// streamsAsSafely reports whether streaming the part would neither weaken its verification nor slow
// it down.
func (s partSender) streamsAsSafely() bool {
	switch {
	case s.whole != nil: // The part would have to wait for its turn to be hashed.
		return false
	case s.announcesStreamed(): // The part would be read twice.
		return false
	case s.Options.Verify != "checksum":
		return true
	}
	returned := &s.Learned.partsReturned
	return returned.MD5() || returned.CRC()
}

// checkResponse compares the checksum in the response with that of the data sent, and accepts the
// part unless they differ.
func (s partSender) checkResponse(part store.Part, sums store.Checksums) error {
	equal, known, by := sums.Match(part.Sums)
	if equal {
		sums = s.learnSums(sums, part.Sums)
	}
	if known && !equal && s.Options.Verify == "checksum" {
		return proof.MismatchError(s.key, by, fmt.Sprintf("part %d", s.index+1), sums, "the destination", part.Sums)
	}
	if s.takesMD5 && part.Sums.MD5 != "" {
		sums.MD5 = part.Sums.MD5
		s.acceptUnhashed(s.index, part, sums)
		return nil
	}
	if s.needsMD5 && by != "md5" {
		s.progress.Add(-part.Size, 0)
		return &store.Error{Op: "put", Key: s.key, Class: store.Permanent,
			Err: fmt.Errorf("the response for part %d has no MD5", s.index+1)}
	}
	if s.needsProof && !known {
		s.progress.Add(-part.Size, 0)
		s.Learned.uncheckedParts.Store(true)
		return errPartUnchecked
	}
	s.accept(s.index, part, sums, by)
	return nil
}

// confirmCopiedParts is the equivalent of sourceReader.confirm for parts that were copied
// server-side. It compares the checksums that the destination reported for them with the source's.
func (m *multipart) confirmCopiedParts(ctx context.Context) error {
	equal, known, by := m.res.Sums.Match(m.src.Sums)
	differs := known && !equal
	if differs && m.Options.Verify == "checksum" {
		return proof.MismatchError(m.key, by, "the parts", m.res.Sums, "the source", m.src.Sums)
	}
	m.copiedProof = by
	switch {
	case equal:
		return nil
	case !m.replaces(): // No previous copy is at stake.
		return nil
	}
	_, err := m.source.statSameVersion(ctx) // the store may have ignored the condition on the source
	return err
}

// findCompleted returns the destination object if it equals the one being written. The request to
// complete the upload has failed with notFound, but an earlier one may have lost only its response.
// If there is no such object, the error wraps errUploadGone.
func (m *multipart) findCompleted(ctx context.Context, notFound error) (store.Object, error) {
	now, err := m.lookUp(ctx, m.key)
	switch {
	case store.ClassOf(err) == store.NotFound:
		return store.Object{}, fmt.Errorf("%w: %w", errUploadGone, notFound)
	case err != nil:
		return store.Object{}, errors.Join(err, notFound)
	}
	_, equal, err := m.verifier.hasArrived(ctx, &now)
	switch {
	case err != nil:
		return store.Object{}, err
	case !equal:
		return store.Object{}, fmt.Errorf("%w: %w", errUploadGone, notFound)
	}
	return now, nil
}

// verifyByParts counts a completed object as verified if each of its parts was, and nothing shows
// that it has other parts. verifier.checkResponse must have accepted dst.
func (m *multipart) verifyByParts(ctx context.Context, dst store.Object) error {
	switch {
	case m.Options.Verify != "checksum":
		return nil
	case m.res.SentChecked != "": // A checksum of the whole object has matched.
		return nil
	}
	by := commonProof(m.provenBy)
	if by == "" {
		return nil
	}
	foreign, err := m.hasForeignParts(ctx, &dst)
	if err != nil {
		return err
	}
	if foreign {
		m.verifier.markDamaged(dst)
		return proof.MismatchError(m.key, "etag", "the data sent", m.res.Sums, "the destination", dst.Sums)
	}
	m.res.SentChecked = by
	return nil
}

// commonProof returns the name of the checksum that verified the parts, or "" if any part is
// unverified.
func commonProof(shown []string) string {
	by := shown[0]
	for _, s := range shown {
		if s == "" {
			return ""
		}
		by = s
	}
	return by
}

// hasForeignParts reports whether a completed object contains parts other than those sent. It is
// suspect if its ETag is not the MD5 of the parts' MD5s. Several providers compute multipart ETags
// differently, so the object is then read back. If it is intact, the job ignores the destination's
// multipart ETags from then on.
func (m *multipart) hasForeignParts(ctx context.Context, dst *store.Object) (bool, error) {
	switch {
	case !proof.KnownToDiffer(m.res.Sums.PartsMD5, dst.Sums.PartsMD5):
		return false, nil
	case m.Learned.ignoresPartETags():
		return false, nil
	}
	for i := range m.parts {
		off, length := m.plan.span(i)
		opts := store.OpenOptions{Offset: off, Length: length, IfMatch: dst.ETag}
		sums, err := m.contents().SumRange(ctx, m.Requests.Destination(), dst, opts)
		switch class := store.ClassOf(err); {
		case class == store.Archived || class == store.Auth:
			return false, nil // the object cannot be read, so rely on the per-part checks
		case err != nil:
			return false, err
		case sums.MD5 != m.sums[i].MD5:
			return true, nil
		}
	}
	m.Learned.noteOpaquePartETag()
	return false, nil
}

// needsNewUpload reports whether an upload that has ended with failure may succeed if it starts
// over.
func needsNewUpload(failure error) bool {
	switch {
	case store.ClassOf(failure) == store.Mismatch: // The parts or the object are corrupt.
		return true
	case errors.Is(failure, errUploadGone):
		return true
	}
	return errors.Is(failure, store.ErrUploadConflict)
}

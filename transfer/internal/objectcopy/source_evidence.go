package objectcopy

import (
	"sync/atomic"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// This file decides whether the data that was read is enough evidence for sourceReader.confirm. The
// rules are under "Sources that change or are corrupt" and "Multipart ETags that do not match" in
// docs/reference/comparison.md.

// needsRecheck reports whether the source must be statted again before the copy becomes visible.
// The content was read in the given number of pieces, and checkSums has accepted it.
func (s sourceReader) needsRecheck(pieces int) bool {
	switch {
	case !s.pinned():
		return true
	case s.res.SourceChecked != "":
		return false
	case !s.replaces(): // The condition of the reads is enough if no previous copy is at stake.
		return false
	case pieces > 1: // Some stores ignore the condition on range reads.
		return true
	}
	// A web server keeps sending a file that is rewritten during the response.
	return s.Options.Source.Abilities().Scheme == store.ListScheme
}

// doubtsListedMD5 reports whether the source must be statted to learn if its listed ETag is really
// an MD5. The argument readMD5 is the MD5 of the data read, or "" if none was computed.
func doubtsListedMD5(listed *store.Checksums, readMD5 string, responseLacksETag bool) bool {
	switch {
	case !responseLacksETag: // The response has settled the question.
		return false
	case !listed.Provisional, readMD5 == "":
		return false
	}
	return readMD5 != listed.MD5
}

// matchSums compares the checksums of the data read with those that the source reports.
func (s sourceReader) matchSums(sums store.Checksums) error {
	equal, known, by := sums.Match(s.src.Sums)
	if known && !equal {
		return sourceMismatch(s.key, by, sums, s.src.Sums, s.src.ETag)
	}
	s.res.SourceChecked = by
	return nil
}

// allHashed reports whether every piece has a checksum that a second read can be compared with.
func allHashed(pieces []readPiece) bool {
	for i := range pieces {
		if pieces[i].length > 0 && checksum.SetOf(pieces[i].sums).IsEmpty() {
			return false
		}
	}
	return true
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

// comparesMultipartETags reports whether the data read is checked against the multipart ETag that
// the source reports. The argument verify is the job's option of that name.
func comparesMultipartETags(verify string, read, reported *store.Checksums) bool {
	switch {
	case verify != "checksum":
		return false
	case read.PartsMD5 == "": // The data was not read in parts, or they have no MD5s.
		return false
	}
	return partCount(*read) == partCount(*reported)
}

// needsLayout reports whether the source is asked for the sizes of its parts. compared is the result of
// comparesMultipartETags. checkSums must have been called first.
func (s sourceReader) needsLayout(compared bool, pieces []readPiece) bool {
	switch {
	case s.res.SourceChecked != "": // The ETag or another checksum has matched.
		return false
	case s.src.Sums.PartsMD5 == "", properties.HasOwnKey(&s.src):
		return false
	case !allHashed(pieces): // A second read would say nothing about the data that was sent.
		return false
	}
	// A move reads an unchecked source again in any case, before it deletes it.
	return compared || s.Options.Move != nil
}

// multipartETagRaisesDoubt reports whether the data may be corrupt, given that it was compared with
// the source's multipart ETag. checkSums must have been called first.
func (s sourceReader) multipartETagRaisesDoubt() bool {
	matched := s.res.SourceChecked != "" // the ETag or another checksum
	return !matched && s.expectsMatchingETag()
}

// expectsMatchingETag reports whether intact data should match the source's multipart ETag.
func (s sourceReader) expectsMatchingETag() bool {
	switch {
	case properties.HasOwnKey(&s.src): // With KMS or a customer key, the ETag is not made of MD5s.
		return false
	case s.Options.keepsETags() && isOddFirstPart(s.partSize, s.src.Size, s.Node.Tuning.PartUnit):
		return false
	}
	return true
}

// isOddFirstPart reports whether an object has several parts, and the size of the first is not a
// multiple of unit. Such an object usually comes from a stream, whose other parts have other sizes.
func isOddFirstPart(part, size, unit int64) bool { return part < size && part%unit != 0 }

// maxFutileRereads bounds the extra traffic for a source whose multipart ETags never match.
const maxFutileRereads = 10

// rereadPolicy decides whether a mismatch with a source's multipart ETag is worth a second read.
type rereadPolicy struct {
	matched atomic.Bool  // a multipart ETag has matched, so the server computes them in the standard way
	useful  atomic.Bool  // a second read has found corruption
	futile  atomic.Int64 // the number of objects that were read twice in vain, with the right part sizes
}

// allows reports whether the next mismatch gets a second read.
func (p *rereadPolicy) allows() bool {
	return p.matched.Load() || p.useful.Load() || p.futile.Load() < maxFutileRereads
}

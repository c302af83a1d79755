package objectcopy

import (
	"context"
	"errors"
	"fmt"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// confirm returns nil if the content that was read is one complete version of the source. Every
// copy method that transfers content calls it before the step that makes the write visible: the PUT
// from memory, the last bytes of a streamed PUT, the rename, or the completion of an upload. No
// check of the source may come later, because by then the previous copy is gone. The argument sums
// holds the checksums of the whole content, and pieces lists the ranges that were read, in order.
//
// Content from a store.SmallFileReader may be confirmed already; see sourceReader.fill.
func (s sourceReader) confirm(ctx context.Context, sums store.Checksums, pieces ...readPiece) error {
	if err := s.checkSums(ctx, sums); err != nil {
		return err
	}
	if err := s.checkMultipartETag(ctx, sums, pieces); err != nil {
		return err
	}
	return s.confirmVersion(ctx, sums, pieces)
}

// confirmVersion is the part of confirm that follows the comparison with the source's checksums.
func (s sourceReader) confirmVersion(ctx context.Context, sums store.Checksums, pieces []readPiece) error {
	if s.download != nil {
		return s.confirmDownload(ctx, sums)
	}
	if !s.needsRecheck(len(pieces)) {
		return nil
	}
	now, err := s.statSameVersion(ctx)
	switch {
	case err != nil:
		return err
	case s.changes.growing:
		s.res.Grew = !s.isVersion(&now)
		return s.matchesBaseline(pieces)
	case s.mayBeModified(&now):
		return s.confirmByRereading(ctx, &now, pieces)
	}
	return nil
}

// recheck returns an error if the source is no longer the version being copied. It is for sources
// whose reads are not conditional on an ETag, and compares only size and time.
func (s sourceReader) recheck(ctx context.Context) error {
	if s.pinned() || s.download != nil { // A download that is repeated takes whatever version it gets.
		return nil
	}
	_, err := s.statSameVersion(ctx)
	return err
}

// statSameVersion returns the source object, or an error of class Changed if it is another version.
func (s sourceReader) statSameVersion(ctx context.Context) (store.Object, error) {
	now, err := s.stat(ctx)
	if err == nil && !s.sameVersion(&now) {
		err = s.changedError(errors.New("its size or modification time changed while it was being read"))
	}
	return now, err
}

// addConfirmSum adds the checksum that confirm needs for a file that is known to be changing,
// regardless of the job's verify option. A move needs it for the record of a multipart upload,
// because the MD5s of parts cannot be combined.
func (s sourceReader) addConfirmSum(w checksum.Set) checksum.Set {
	if s.src.Size == store.UnknownSize && !w.IsEmpty() {
		w.CRC64NVME = true // A stream cannot be read again, so a read-back needs a checksum of all of it.
	}
	if s.download != nil && s.replaces() && s.distrusted() {
		w.CRC64NVME = true // See confirmBySecondDownload.
	}
	movesParts := s.Options.Move != nil && s.src.Size >= s.Options.MultipartThreshold(s.Node.Tuning)
	w.CRC64NVME = w.CRC64NVME || s.changes.needsHash() || movesParts
	return w
}

// checkSums is like matchSums, but handles a listed ETag that may not be an MD5. If the content
// does not match that ETag and the response included no ETag, it stats the source to find out.
func (s sourceReader) checkSums(ctx context.Context, sums store.Checksums) error {
	if doubtsListedMD5(&s.src.Sums, sums.MD5, s.noETag) {
		if err := s.loadMetadata(ctx); err != nil {
			return err
		}
	}
	return s.matchSums(sums)
}

// sourceMismatch returns the error for content that contradicts the checksum that its source reports.
// Damage looks the same as an ETag that is not an MD5 (https://github.com/treeverse/lakeFS/issues/2486).
func sourceMismatch(key, by string, read, reported store.Checksums, etag string) error {
	err := proof.MismatchError(key, by, "the data read", read, "the source", reported)
	if e, ok := errors.AsType[*store.Error](err); ok && by == "md5" && store.SumsOfETag(etag).MD5 == reported.MD5 {
		e.Hint = "the data is damaged, or the ETag only looks like an MD5; if the object is intact, copy it with --verify size"
	}
	return sourceErr(err)
}

// readPiece is a range of the source together with the checksums of the data read from it.
type readPiece struct {
	off, length int64
	sums        store.Checksums
	readTwice   bool // a second read has already returned the same data
}

// checkMultipartETag handles data that was read in pieces, and has not matched the source's multipart
// ETag. That does not prove corruption, because the source's parts may have had other sizes, or its
// ETags may be nonstandard. The source is therefore asked for the sizes, and the pieces are read again.
// checkSums must have been called first.
func (s sourceReader) checkMultipartETag(ctx context.Context, sums store.Checksums, pieces []readPiece) error {
	s.res.ETagMismatch = "" // an earlier attempt may have read other data
	compared := comparesMultipartETags(s.Options.Verify, &sums, &s.src.Sums)
	if compared && sums.PartsMD5 == s.src.Sums.PartsMD5 {
		s.Learned.rereads.matched.Store(true)
	}
	if !s.needsLayout(compared, pieces) {
		return nil
	}
	doubted := compared && s.multipartETagRaisesDoubt()
	if !s.rereadsMismatch() {
		if doubted {
			s.acceptMismatch(false)
		}
		return nil
	}
	var layout sourceLayout
	if err := s.Requests.Retry(ctx, func() error { return s.loadLayout(ctx, &layout) }); err != nil {
		return err
	}
	var matches bool
	var err error
	switch sizes := layout.sizesOf(&s.src); {
	case sizes == nil && !doubted:
		return nil
	case sizes == nil, compared && haveSizes(pieces, sizes):
		err = s.inParallel(ctx, len(pieces), func(ctx context.Context, requests request.Client, i int) error {
			return s.with(requests).compareWithSecondRead(ctx, &pieces[i])
		})
	default:
		matches, err = s.rereadAsParts(ctx, pieces, sizes)
	}
	switch {
	case err != nil:
		return err
	case !matches:
		return s.settleMismatch(&layout)
	}
	s.Learned.rereads.matched.Store(true)
	return s.matchSums(store.Checksums{PartsMD5: s.src.Sums.PartsMD5})
}

// rereadsMismatch reports whether data that does not match a multipart ETag is read again. It always is
// if a previous copy is at stake.
func (s sourceReader) rereadsMismatch() bool { return s.replaces() || s.Learned.rereads.allows() }

// acceptMismatch records that the data is copied although it does not match the multipart ETag.
func (s sourceReader) acceptMismatch(reread bool) {
	s.res.ETagMismatch = record.ETagMismatchReason(reread)
	s.Node.Log.Warn("the data does not match the source's multipart ETag; the object has other part sizes "+
		"or a nonstandard ETag, or is corrupt", "job", s.Options.JobID, "key", s.key, "read_twice", reread)
}

// compareWithSecondRead reads a piece again, and returns an error of class Mismatch if it differs.
func (s sourceReader) compareWithSecondRead(ctx context.Context, first *readPiece) error {
	if first.readTwice {
		return nil
	}
	second, err := s.readAgain(ctx, first.off, first.length, checksum.SetOf(first.sums))
	if err != nil {
		return err
	}
	return s.compareReads(first, second)
}

// readAgain returns the checksums of a range of the source, with retries.
func (s sourceReader) readAgain(ctx context.Context, off, length int64,
	want checksum.Set) (sums store.Checksums, err error) {
	err = s.Requests.Retry(ctx, func() (err error) {
		sums, err = s.hashRange(ctx, off, length, want, func([]byte, int64) error { return nil })
		return err
	})
	return sums, err
}

// compareReads returns an error of class Mismatch if the checksums of a second read of a piece differ.
func (s sourceReader) compareReads(first *readPiece, second store.Checksums) error {
	if equal, known, by := second.Match(first.sums); known && !equal {
		s.Learned.rereads.useful.Store(true)
		what := fmt.Sprintf("the data read from offset %d to %d", first.off, first.off+first.length)
		return sourceErr(proof.MismatchError(s.key, by, what, first.sums, "a second read", second))
	}
	return nil
}

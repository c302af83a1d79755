package transfer

import (
	"context"
	"errors"

	"github.com/bucketbrigade/brigade/transfer/checksum"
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
	proven := s.res.SourceChecked != ""
	if s.pinned() && (proven || !s.distrustsPin(len(pieces))) {
		return nil
	}
	// Avoid a Stat, which may have to read the whole object while the destination waits.
	if s.src.OneStream {
		if proven {
			return nil
		}
		s = s.with(s.requests.Unmetered())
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

// distrustsPin reports whether the source must be rechecked even though its reads were conditional
// on an ETag. A web server keeps sending a file that is rewritten during the response, and some
// stores ignore the condition on range reads. The extra request is made only if the copy replaces
// an existing object.
func (s sourceReader) distrustsPin(pieces int) bool {
	return s.replaces() && (pieces > 1 || s.job.Source.Abilities().Scheme == store.ListScheme)
}

// recheck returns an error if the source is no longer the version being copied. It is for sources
// whose reads are not conditional on an ETag, and compares only size and time.
func (s sourceReader) recheck(ctx context.Context) error {
	if s.pinned() {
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
// regardless of the job's verify option.
func (s sourceReader) addConfirmSum(w checksum.Set) checksum.Set {
	w.CRC64NVME = w.CRC64NVME || s.changes.needsHash()
	return w
}

// checkSums is like matchSums, but handles a listed ETag that may not be an MD5. If the content
// does not match that ETag and the response included no ETag, it stats the source to find out.
func (s sourceReader) checkSums(ctx context.Context, sums store.Checksums) error {
	if listed := s.src.Sums; s.noETag && listed.Provisional && sums.MD5 != "" && sums.MD5 != listed.MD5 {
		if err := s.loadMetadata(ctx); err != nil {
			return err
		}
	}
	return s.matchSums(sums)
}

// matchSums compares the checksums of the data read with those that the source reports.
func (s sourceReader) matchSums(sums store.Checksums) error {
	equal, known, by := sums.Match(s.src.Sums)
	if known && !equal {
		return sourceErr(mismatchError(s.key, by, "the data read", sums, "the source", s.src.Sums))
	}
	s.res.SourceChecked = by
	return nil
}

package objectcopy

import (
	"errors"
	"time"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// This file decides whether a response of the source describes the version being copied. The rules
// are under "Sources that change or are corrupt" in docs/reference/comparison.md.

// pinned reports whether reads are conditional on the ETag, so that they fail rather than return
// another version.
func (s sourceReader) pinned() bool { return s.Options.Source.Abilities().Pinned && s.src.ETag != "" }

// openedOtherVersion reports whether now, the response to a read, describes another version than
// the one being copied. The argument whole is true if the read was for the whole object.
func (s sourceReader) openedOtherVersion(now *store.Object, whole bool) bool {
	sizeIsFixed := whole && !s.changes.growing
	switch {
	case s.cannotJoin(now):
		return true
	case sizeIsFixed && now.Size != s.src.Size:
		return true
	case s.pinned(): // The store has compared the ETag, unless it ignores conditions.
		return s.timeDiffers(now)
	}
	return !s.sameVersion(now)
}

// joinsResponses reports whether the content comes from several responses of a web server.
func (s sourceReader) joinsResponses() bool {
	_, isWeb := s.Options.Source.(store.Fetcher)
	return isWeb && s.download == nil
}

// cannotJoin reports whether a web server's response is unfit to supply a range of the version being copied.
func (s sourceReader) cannotJoin(now *store.Object) bool {
	switch {
	case !s.joinsResponses():
		return false
	case now.OneStream: // Each range would be read from the start of the object.
		return true
	}
	return now.Size != s.src.Size || now.Identity != s.src.Identity
}

// timeDiffers reports whether the response to a pinned read lacks an ETag, and has a different
// modification time than the version being copied. Its server may ignore conditional reads.
func (s sourceReader) timeDiffers(now *store.Object) bool {
	switch {
	case now.ETag != "":
		return false
	case now.ModTime.IsZero(), s.src.ModTime.IsZero(): // There is nothing to compare.
		return false
	}
	return !compare.SameTime(now.ModTime, s.src.ModTime, s.Options.Source.Abilities().ModTimeUnit)
}

// seemsDecoded reports whether the source returns the version being copied with a different size
// than it listed, which happens if the server decompresses stored objects.
func (s sourceReader) seemsDecoded(now *store.Object) bool {
	switch {
	case !s.pinned(), now.Size == s.src.Size:
		return false
	case now.ETag != "":
		return now.ETag == s.src.ETag
	case now.ModTime.IsZero(): // Nothing shows that it is the same version.
		return false
	}
	return !s.timeDiffers(now)
}

// sameVersion reports whether the given object is the version being copied or, for a growing file,
// a longer version of it.
func (s sourceReader) sameVersion(now *store.Object) bool {
	if s.isVersion(now) {
		return true
	}
	return s.changes.growing && s.onlyGrew(now)
}

// isVersion reports whether the given object is exactly the version being copied.
func (s sourceReader) isVersion(now *store.Object) bool {
	if now.Size != s.src.Size || now.Kind != s.src.Kind || now.Target != s.src.Target {
		return false
	}
	if now.ETag != "" && s.src.ETag != "" {
		return now.ETag == s.src.ETag
	}
	ab := s.Options.Source.Abilities()
	if ab.VersionsByTime() {
		return now.ModTime.Equal(s.src.ModTime)
	}
	return compare.SameTime(now.ModTime, s.src.ModTime, ab.ModTimeUnit)
}

// onlyGrew reports whether the only change to a file since it was last seen may have been an
// append. matchesBaseline verifies this later.
func (s sourceReader) onlyGrew(now *store.Object) bool {
	switch {
	case !s.Options.Source.Abilities().ChangesInPlace(): // Every write replaces the whole object.
		return false
	case s.pinned(): // Reads of the longer version would fail.
		return false
	case s.src.Kind != store.KindObject, now.Kind != store.KindObject:
		return false
	}
	return now.Size > s.src.Size
}

// keepsGrowing reports whether the next round should treat the file as continuously growing. A file
// that only grew between the listing and the first read may have stopped changing.
func (s sourceReader) keepsGrowing(now *store.Object, failure error, round int) bool {
	switch {
	case !s.onlyGrew(now):
		return false
	case s.changes.growing: // It also grew in an earlier round.
		return true
	case !errors.Is(failure, handler.ErrVersionChanged), s.sent.Load() > 0: // It grew during the copy.
		return true
	}
	return round == maxRounds-1 // The next round is the last.
}

// coarseCtimeStep replaces proof.CtimeStep for file systems that store whole seconds.
const coarseCtimeStep = 2 * time.Second

// mayBeModified reports whether a file may have been modified or replaced since recordCtime.
func (s *sourceState) mayBeModified(now *store.Object) bool {
	switch {
	case s.ctime.IsZero(), now.Written.IsZero(): // The source has no ctimes.
		return false
	case !now.Written.Equal(s.ctime):
		return true
	case now.Identity != s.identity: // Another file has taken the name.
		return true
	}
	return s.ctimeWasRecent()
}

// ctimeWasRecent reports whether the file was written just before recordCtime. A second write
// within the same clock tick would leave its ctime unchanged.
func (s *sourceState) ctimeWasRecent() bool {
	step := proof.CtimeStep
	if s.ctime.Nanosecond() == 0 {
		step = coarseCtimeStep
	}
	return s.ctime.After(s.ctimeSeen.Add(-step))
}

// readProvesUnchanged reports whether a file that a store.SmallFileReader has read needs no further
// check of its version. The argument now describes the file after the read.
func (s *sourceState) readProvesUnchanged(now *store.Object) bool {
	if s.changes.growing { // Only the baseline can confirm it.
		return false
	}
	return !s.mayBeModified(now)
}

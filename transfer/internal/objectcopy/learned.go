package objectcopy

import (
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/transfer/access"
	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/store/xattr"
)

// Learned holds the behavior of a job's stores that no capability declares, and that responses have
// shown. Each node learns it separately. The zero value knows nothing. It is safe for concurrent use.
type Learned struct {
	// Access holds the requests that the destination denies. Comparisons use and extend it too.
	Access access.Destination
	// Annotated is set if a migration has found annotations at the source, so that each copy is checked.
	Annotated atomic.Bool
	// TagsDenied is set once a move has found that it may not read the source's tags.
	TagsDenied atomic.Bool
	// PartSize guides comparisons with multipart ETags.
	PartSize proof.PartSizeHint

	rejections       rejections
	storedProperties storedProperties
	rereads          rereadPolicy
	sourceParts      sourcePartSizes
	dirXattrs        xattr.DirLosses
	partsReturned    checksum.Returned   // the checksums in the responses to the parts of all uploads
	partMD5s         checksum.MD5Batcher // hashes the parts that were sent from memory without a checksum

	readBackStopped, wrongSums, opaquePartETags, unlistedPartMD5s atomic.Bool

	uncheckedParts atomic.Bool // a part of a replacement had no checksum in its request or its response
	lostAccessTime atomic.Bool // a copy has been reported to lack its access time

	unannouncedFailure atomic.Pointer[time.Time] // nil until a part without a checksum has failed
}

// stopReadingBack makes later copies accept an object for which the destination reports no checksum. It
// is called once such an object has been read back successfully, or could not be read at all.
func (l *Learned) stopReadingBack() { l.readBackStopped.Store(true) }

// skipsReadBack reports whether an object for which the destination reports no checksum is accepted
// without being read back.
func (l *Learned) skipsReadBack() bool { return l.readBackStopped.Load() }

// noteWrongSum records that the destination has reported a wrong checksum for correct content.
func (l *Learned) noteWrongSum() { l.wrongSums.Store(true) }

// distrustsSums reports whether only the content can show that a copy is corrupt.
func (l *Learned) distrustsSums() bool { return l.wrongSums.Load() }

// noteOpaquePartETag records that an intact object's multipart ETag was not derived from the MD5s of
// its parts.
func (l *Learned) noteOpaquePartETag() { l.opaquePartETags.Store(true) }

// ignoresPartETags reports whether the destination's multipart ETags prove nothing.
func (l *Learned) ignoresPartETags() bool { return l.opaquePartETags.Load() }

// noteUnlistedPartMD5 records that the destination has listed parts without the checksums that the
// source needs.
func (l *Learned) noteUnlistedPartMD5() { l.unlistedPartMD5s.Store(true) }

// listsPartMD5s reports whether the destination is still expected to list the MD5s of parts.
func (l *Learned) listsPartMD5s() bool { return !l.unlistedPartMD5s.Load() }

// announcePeriod is how long a job sends every part with its checksums after a part without them has
// failed. Any error counts, because a server may reject such a part with a 500 or by closing the
// connection. The period covers all retries of the part, and ends so that one unrelated error does not
// slow down the rest of a long job.
const announcePeriod = 10 * time.Minute

// noteUnannouncedFailure records that a part that was sent without a checksum has failed.
func (l *Learned) noteUnannouncedFailure(at time.Time) { l.unannouncedFailure.Store(&at) }

// mustAnnounce reports whether a part without a checksum has failed within announcePeriod before now.
func (l *Learned) mustAnnounce(now time.Time) bool {
	failed := l.unannouncedFailure.Load()
	return failed != nil && now.Sub(*failed) < announcePeriod
}

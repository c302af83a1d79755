package transfer

import (
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/transfer/access"
	"github.com/bucketbrigade/brigade/transfer/checksum"
)

// learnedState holds the behavior of a job's stores that no capability declares, and that responses
// have shown. Each node learns it separately, and starts from the zero value whenever it opens the job.
// It is safe for concurrent use.
type learnedState struct {
	access           access.Destination // the requests that the destination denies
	plainDirectories recentDirectories
	rejectedClasses  rejectedClasses
	storedProperties storedProperties
	copyDenials      copyDenials
	rereads          rereadPolicy
	partsReturned    checksum.Returned // the checksums in the responses to the parts of all uploads

	noSums, wrongSums, opaquePartETags, unlistedPartMD5s atomic.Bool

	unannouncedFailure atomic.Pointer[time.Time] // nil until a part without a checksum has failed
}

// noteNoSums records that the destination has stored an object without reporting a checksum, and that
// the object was either read back successfully or could not be read at all.
func (l *learnedState) noteNoSums() { l.noSums.Store(true) }

// skipsReadBack reports whether an object for which the destination reports no checksum is accepted
// without being read back.
func (l *learnedState) skipsReadBack() bool { return l.noSums.Load() }

// noteWrongSum records that the destination has reported a wrong checksum for correct content.
func (l *learnedState) noteWrongSum() { l.wrongSums.Store(true) }

// distrustsSums reports whether only the content can show that a copy is corrupt.
func (l *learnedState) distrustsSums() bool { return l.wrongSums.Load() }

// noteOpaquePartETag records that an intact object's multipart ETag was not derived from the MD5s of
// its parts.
func (l *learnedState) noteOpaquePartETag() { l.opaquePartETags.Store(true) }

// ignoresPartETags reports whether the destination's multipart ETags prove nothing.
func (l *learnedState) ignoresPartETags() bool { return l.opaquePartETags.Load() }

// noteUnlistedPartMD5 records that the destination has listed parts without the checksums that the
// source needs.
func (l *learnedState) noteUnlistedPartMD5() { l.unlistedPartMD5s.Store(true) }

// listsPartMD5s reports whether the destination is still expected to list the MD5s of parts.
func (l *learnedState) listsPartMD5s() bool { return !l.unlistedPartMD5s.Load() }

// announcePeriod is how long a job sends every part with its checksums after a part without them has
// failed. Any error counts, because a server may reject such a part with a 500 or by closing the
// connection. The period covers all retries of the part, and ends so that one unrelated error does not
// slow down the rest of a long job.
const announcePeriod = 10 * time.Minute

// noteUnannouncedFailure records that a part that was sent without a checksum has failed.
func (l *learnedState) noteUnannouncedFailure(at time.Time) { l.unannouncedFailure.Store(&at) }

// mustAnnounce reports whether a part without a checksum has failed within announcePeriod before now.
func (l *learnedState) mustAnnounce(now time.Time) bool {
	failed := l.unannouncedFailure.Load()
	return failed != nil && now.Sub(*failed) < announcePeriod
}

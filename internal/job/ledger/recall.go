package ledger

import (
	"cmp"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/redact"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Recall implements transfer.LedgerCursor. Unlike a proof, it ignores the ctime and the inode of a source
// file. Some mounts keep neither from one run to the next, and every file would then cost a request.
func (c *cursor) Recall(src, dst *store.Object, stored time.Time) transfer.Change {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.collect(src.Key, &c.scratch)
	if len(c.found) == 0 {
		return transfer.Unrecorded
	}
	switch was := c.found[0].Record; {
	case !was.DescribesCopy(), was.History != nil:
		return transfer.Unrecorded
	case was.Version != src.ETag && was.Version != "" && src.ETag != "": // The listings of USS have no ETags.
		return transfer.SourceReplaced
	case !sameURL(was, src.Origin, src.ETag):
		return transfer.SourceReplaced
	case was.Size != src.Size, !hasRecordedTime(was, src), !isRecordedCopy(was, dst, stored):
		return transfer.Altered
	}
	return transfer.Unchanged
}

// sameURL reports whether a URL, whose response has the given ETag, names the object that was recorded. Different
// files often share a size, a time, and an ETag that is derived from both. Only a signature may therefore differ.
func sameURL(was *record.Record, url, etag string) bool {
	switch {
	case was.Origin == url, was.Origin == "", url == "":
		return true
	case etag == "" || etag != was.Version, store.RedactURLs(was.Origin) != store.RedactURLs(url):
		return false
	}
	_, oldQuery, _ := strings.Cut(was.Origin, "?")
	_, query, _ := strings.Cut(url, "?")
	return query == oldQuery || redact.HasSecretParameter(query)
}

// hasRecordedTime reports whether src has the modification time in a record.
func hasRecordedTime(was *record.Record, src *store.Object) bool {
	if was.Version == "" && src.ETag == "" { // Every digit of a file's time counts.
		return was.ModTime.Equal(record.ValidTime(src.ModTime))
	}
	return record.SameTime(was.ModTime, src.ModTime)
}

// isRecordedCopy reports whether nothing in a record sets its copy apart from dst, which was stored at the
// given time.
func isRecordedCopy(was *record.Record, dst *store.Object, stored time.Time) bool {
	etag := was.ETag
	if isUnchanged(was) { // Such a record omits an ETag that both objects have.
		etag = cmp.Or(etag, was.Version)
	}
	if etag != "" && dst.ETag != "" {
		return etag == dst.ETag
	}
	return was.StoredAt.IsZero() || record.SameTime(was.StoredAt, stored)
}

// Changes compares the file and the copy that now names with the latest record of their key. copied is set if
// the job has evidence that it wrote the recorded copy.
func (c *cursor) Changes(now *record.Record) (recorded, sameFile, sameFileCopy, copied bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.find(now.RawKey(), &c.scratch)
	switch {
	case e.seen == nil, e.seen.SourceCtime.IsZero():
		return false, false, false, false
	case e.seen.Outcome == record.Filtered: // That pass has not examined the file.
		return false, false, false, false
	}
	return true, sameSource(e.seen, now), sameCopy(e.seen, now), e.evidence != nil
}

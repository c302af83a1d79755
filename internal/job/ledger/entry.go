package ledger

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/record"
)

// entry is the result of all records of one key. The zero value is that of an unknown key.
type entry struct {
	// seen is the latest record that names a version of the source object and one of its copy. It is nil
	// if there is none, or if they cannot be trusted. The next four fields are about those versions.
	seen        *record.Record
	evidence    *record.Evidence // nil unless the job made the copy
	incarnation uint64           // of the job, as evidence counts its passes
	compared    record.Proof     // the last comparison of their content after the copy; zero if none
	md5         string           // in hexadecimal, if a later pass found it; otherwise ""

	// lost holds the properties that the copy lacks. They outlast its evidence, until the object is
	// copied again, is refreshed, or leaves the source.
	lost []string
}

// found is a record with the facts about its layer.
type found struct {
	*record.Record
	pass, incarnation uint64
	change            bool // it may be older than the records of the layer before it
	merged            bool // it is a complete entry, as releases up to 0.7.0 wrote them
}

// howHashed is the Evidence.How of a merged entry for an object that the job did not copy.
const howHashed = "hashed"

// isUnchanged reports whether r is the record of an object that its pass left as it was.
func isUnchanged(r *record.Record) bool {
	return r.Outcome == record.Skipped || r.Outcome == record.Filtered
}

// isPartial reports whether r is from a pass that added to a history or recovered a copy, so that the
// earlier losses of the key may still apply.
func isPartial(r *record.Record) bool {
	if r.Outcome != record.Copied {
		return false
	}
	h := r.History
	appended := h != nil && h.Written < h.Versions+h.Markers
	return r.Recovered || appended
}

// isFinal reports whether the earlier records of the key add nothing to f.
func (f found) isFinal() bool {
	switch {
	case f.change: // The previous layer may have a newer copy.
		return false
	case f.Evidence != nil: // It has been joined with the earlier records.
		return true
	}
	return f.Outcome == record.Copied && !isPartial(f.Record)
}

// after returns the entry that the key has after its next record.
func (e entry) after(f found) entry {
	r := f.Record
	switch {
	case f.merged:
		return mergedEntry(f)
	case r.Outcome == record.Copied:
		return e.afterCopy(f)
	case r.Outcome == record.Failed || r.Outcome == record.Changed:
		return entry{lost: e.lossesAfter(r)}
	case !isUnchanged(r): // The object has left the source.
		return entry{}
	}
	e.lost = e.lossesAfter(r)
	if r.StoredAt.IsZero() {
		return e
	}
	if !e.describes(r) {
		e = entry{lost: e.lost}
	}
	e.seen, e.md5 = r, cmp.Or(r.Sums["md5"], e.md5)
	if r.Evidence != nil {
		e.evidence, e.incarnation = r.Evidence, f.incarnation
	}
	if provesContent(r.Sent) {
		e.compared = record.Proof{By: r.Sent, At: cmp.Or(r.CheckedAt, r.At)}
	}
	return e
}

func (e entry) afterCopy(f found) entry {
	r := f.Record
	switch {
	case r.Recovered && r.Sent == "" && r.Size > 0:
		// Only its time suggests that the job wrote the object, and another program may have.
		return entry{lost: e.lossesAfter(r)}
	case f.change && e.evidence != nil && e.isNewerThan(r):
		return e
	}
	next := entry{seen: r, evidence: record.EvidenceOf(r, f.pass), incarnation: f.incarnation, lost: r.Lost}
	if isPartial(r) {
		next.lost = e.lossesAfter(r)
	}
	return next
}

// mergedEntry converts an entry of fsm.Ledger.Merged.
func mergedEntry(f found) entry {
	r, evidence := f.Record, cmp.Or(f.Evidence, &record.Evidence{})
	if r.Outcome == record.Moved {
		return entry{}
	}
	// An entry that only holds losses has the size -1, and so describes nothing.
	e := entry{seen: r, incarnation: f.incarnation, md5: r.Sums["md5"], lost: evidence.Lost}
	r.Sums, r.ETag, r.At = evidence.Sums, evidence.ETag, evidence.At
	if evidence.How != howHashed && r.Size >= 0 {
		e.evidence = evidence
	}
	return e
}

// lossesAfter returns the losses that remain after a pass that did not replace the whole copy.
func (e entry) lossesAfter(r *record.Record) []string {
	if len(e.lost) == 0 {
		return r.Lost
	}
	kept := slices.DeleteFunc(slices.Clone(e.lost), func(line string) bool {
		return slices.Contains(r.Refreshed, record.LossKind(line))
	})
	if len(kept) == 0 {
		return r.Lost
	}
	return record.MergeLosses(kept, r.Lost)
}

// isNewerThan reports whether e describes a later copy than r. It prefers the destination's clock,
// because the two copies may come from different nodes.
func (e entry) isNewerThan(r *record.Record) bool {
	if at := e.seen.StoredAt; !at.IsZero() && !r.StoredAt.IsZero() && !record.SameTime(at, r.StoredAt) {
		return at.After(r.StoredAt)
	}
	return e.evidence.At.After(r.At)
}

// provesContent reports whether a value of Record.Sent names a comparison of content.
func provesContent(sent string) bool {
	check, _ := record.ParseCheck(sent)
	return check >= record.CheckContent
}

// proof returns the latest check of the content, if there has been one. A file is hashed as it is
// written, and has no check after that.
func (e entry) proof() (record.Proof, bool) {
	if v := e.evidence; e.compared.By == "" && v != nil {
		return record.Proof{By: v.Sent, Sums: v.Sums, At: v.At}, provesContent(v.Sent) || v.Sent == "" && len(v.Sums) > 0
	}
	return e.compared, e.compared.By != ""
}

// describes reports whether the two versions in a later record are those of e.
func (e entry) describes(now *record.Record) bool {
	was := e.seen
	switch {
	case was == nil || now.StoredAt.IsZero(): // One of the records names no copy.
		return false
	case !sameContent(was, now):
		return false
	case was.Size == 0 && strings.HasSuffix(was.Key, "/"):
		return true // The times of a directory change with its entries.
	}
	return sameSource(was, now) && sameCopy(was, now)
}

// sameContent reports whether two records agree on the size, the source's version and URL, the checksums
// that both have, and the copy's ETag if the earlier record has one.
func sameContent(was, now *record.Record) bool {
	if was.Size != now.Size || was.Version != now.Version || !sameURL(was, now.Origin, now.Version) {
		return false
	}
	for name, sum := range now.Sums {
		if old, known := was.Sums[name]; known && old != sum {
			return false
		}
	}
	etag := was.ETag
	if isUnchanged(was) { // Such a record omits an ETag that both objects have.
		etag = cmp.Or(etag, was.Version)
	}
	return etag == "" || etag == cmp.Or(now.ETag, now.Version)
}

// knowsHeaders reports whether the headers of the two versions in a later record have been copied or compared.
func (e entry) knowsHeaders(now *record.Record) bool {
	if !e.describes(now) || !sameSource(e.seen, now) || !sameCopy(e.seen, now) {
		return false
	}
	return e.seen.Outcome == record.Copied || e.evidenceCoversHeaders() || e.seen.HasEqualHeaders()
}

// evidenceCoversHeaders reports whether e has evidence that any write would have ended. That of a folder
// object outlasts a write.
func (e entry) evidenceCoversHeaders() bool {
	isFolderObject := e.seen.IsFolder() && e.seen.Version != ""
	return e.evidence != nil && !isFolderObject
}

// sameSource reports whether two records name the same source object. A file whose ctime was not
// recorded, as in release 0.5.0, looks like any other with the same size and mtime.
func sameSource(was, now *record.Record) bool {
	switch {
	case was.Version == "" && was.ModTime.IsZero(), !record.SameTime(was.ModTime, now.ModTime):
		return false
	case was.SourceCtime.IsZero() && was.Size == 0:
		return true // There is no content, except for a link's target, whose checksum has matched.
	}
	return was.SourceCtime.Equal(now.SourceCtime) && was.SourceInode == now.SourceInode
}

// etagMargin allows for the store's clock if a copy has an ETag but no record of when it was stored,
// as with verify: none. The time that the store lists must then be no later than that of the record.
const etagMargin = time.Minute

// sameCopy reports whether two records name the same destination object. That requires a recorded
// time or ETag.
func sameCopy(was, now *record.Record) bool {
	if !was.StoredAt.IsZero() {
		return record.SameTime(was.StoredAt, now.StoredAt)
	}
	return was.ETag != "" && now.StoredAt.Before(was.At.Add(etagMargin))
}

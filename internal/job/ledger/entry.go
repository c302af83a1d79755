package ledger

import (
	"bytes"
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// entry is one line of a ledger. The line consists of the job's incarnation at the time of the
// copy, a space, and a record with the object's key, its versions and the evidence.
type entry struct {
	line        []byte
	incarnation uint64
	*record.Record
}

// versionsOf returns a record with only the fields of r that identify the versions of its object.
func versionsOf(r *record.Record) record.Record {
	return record.Record{
		Size: r.Size, ModTime: r.ModTime, Version: r.Version,
		SourceCtime: r.SourceCtime, SourceInode: r.SourceInode, StoredAt: r.StoredAt,
	}
}

// appendEntry appends the entry for an object that pass p copied.
func appendEntry(b []byte, r *record.Record, p *fsm.PassRecords) ([]byte, error) {
	e := versionsOf(r)
	e.Key, e.KeyBase64, e.Evidence = r.Key, r.KeyBase64, record.EvidenceOf(r, p.Pass)
	if h := r.History; h != nil && h.Written < h.Versions+h.Markers || r.Recovered {
		// The pass has not seen all of the object's losses; see entry.isPartial.
		e.Recovered, e.Refreshed = true, r.Refreshed
	}
	return record.Append(append(strconv.AppendUint(b, p.Incarnation, 10), ' '), &e)
}

// parseEntry parses a line without its newline. The entry refers to line.
func parseEntry(line []byte) (*entry, error) {
	number, text, _ := bytes.Cut(line, []byte(" "))
	incarnation, err := strconv.ParseUint(string(number), 10, 64)
	if err != nil {
		return nil, fmt.Errorf("invalid ledger entry: %w", err)
	}
	r, err := record.Decode(text)
	if err != nil {
		return nil, err
	}
	if r.Evidence == nil {
		return nil, fmt.Errorf("the ledger entry of %q has no evidence", r.Key)
	}
	return &entry{line, incarnation, r}, nil
}

// evidence returns the JSON of the entry's evidence, for a record of the given incarnation.
func (e *entry) evidence(incarnation uint64) []byte {
	_, text, _ := bytes.Cut(e.line[:len(e.line)-len("}")], []byte(record.EvidenceMark))
	if incarnation == e.incarnation {
		return text
	}
	return append(bytes.Clone(text[:len(text)-len("}")]), `,"before_restart":true}`...)
}

// olderThan reports whether e describes an earlier copy than other. It prefers the destination's
// clock, because the two copies may come from different nodes.
func (e *entry) olderThan(other *entry) bool {
	if e.StoredAt.IsZero() || other.StoredAt.IsZero() || record.SameTime(e.StoredAt, other.StoredAt) {
		return e.Evidence.At.Before(other.Evidence.At)
	}
	return e.StoredAt.Before(other.StoredAt)
}

// etagMargin allows for the store's clock if a copy has an ETag but no record of when it was stored,
// as with verify: none. The time that the store lists must then be no later than that of the record.
const etagMargin = time.Minute

// describes reports whether the versions that a later pass saw are the ones that were copied.
func (e *entry) describes(now *record.Record) bool {
	if e.Size != now.Size || e.Version != now.Version {
		return false
	}
	for name, sum := range now.Sums {
		if was, known := e.Evidence.Sums[name]; known && was != sum {
			return false
		}
	}
	if etag := e.Evidence.ETag; etag != "" && etag != cmp.Or(now.ETag, now.Version) {
		return false
	}
	if e.Size == 0 && strings.HasSuffix(e.Key, "/") {
		return true // A directory has no content, and its times change with its entries.
	}
	return e.sameSource(now) && e.sameCopy(now)
}

// sameSource reports whether the source object is the one that was copied. A file whose ctime was
// not recorded, as in release 0.5.0, cannot be told from another with the same size and mtime.
func (e *entry) sameSource(now *record.Record) bool {
	switch {
	case e.Version == "" && e.ModTime.IsZero(), !record.SameTime(e.ModTime, now.ModTime):
		return false
	case e.SourceCtime.IsZero() && e.Size == 0:
		return true // There is no content, except for a link's target, whose checksum has matched.
	}
	return e.SourceCtime.Equal(now.SourceCtime) && e.SourceInode == now.SourceInode
}

// sameCopy reports whether the destination object is the one that was written. That requires a
// recorded time or ETag.
func (e *entry) sameCopy(now *record.Record) bool {
	switch {
	case !e.StoredAt.IsZero():
		return record.SameTime(e.StoredAt, now.StoredAt)
	case e.Evidence.ETag != "":
		return now.StoredAt.Before(e.Evidence.At.Add(etagMargin))
	}
	return false
}

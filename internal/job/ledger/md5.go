package ledger

import (
	"strconv"

	"github.com/bucketbrigade/brigade/transfer/record"
)

// A job with record_md5 reads an unchanged object for its MD5 only once. If the evidence of a copy
// does not have that MD5, the entry keeps it in its own Sums.

// howHashed is the Evidence.How of an entry that holds only the versions and the MD5 of an object
// that the job did not copy. Its evidence is never added to a record.
const howHashed = "hashed"

// withMD5 returns the entry of a sort key with the MD5 of an eventUnchanged, if that has a new one.
// e is the result of applying the event, and may be nil.
func withMD5(key string, e *entry, event []byte) (*entry, error) {
	now, err := record.Decode(event[1:])
	if err != nil {
		return nil, err
	}
	sum := now.Sums["md5"]
	if sum == "" || e.isMoved() || e.hasEvidence() && (e.Evidence.Sums["md5"] == sum || e.Sums["md5"] == sum) {
		return e, nil
	}
	next := &entry{}
	r := versionsOf(now)
	if e.hasEvidence() {
		r, next.incarnation = *e.Record, e.incarnation
	} else {
		r.SetKey(objectKey(key))
		r.Evidence = &record.Evidence{ETag: now.ETag, How: howHashed, Lost: e.losses()}
	}
	r.Sums, next.Record = map[string]string{"md5": sum}, &r
	next.line, err = record.Append(append(strconv.AppendUint(nil, next.incarnation, 10), ' '), &r)
	return next, err
}

// addMD5 returns the record in line with the given hexadecimal MD5, unless it has one.
func addMD5(line, sum []byte) ([]byte, error) {
	r, err := record.Decode(line)
	if err != nil || r.Sums["md5"] != "" {
		return line, err
	}
	if r.Sums == nil {
		r.Sums = map[string]string{}
	}
	r.Sums["md5"] = string(sum)
	return record.Append(nil, r)
}

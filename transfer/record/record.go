// Package record defines the audit [Record] of an object, its encoding as a line of JSON, and the
// compressed segments in which a [Spool] stores such lines. A task collects its records in a
// [Buffer].
//
// This package is not a supported API; only api/client is.
package record

import (
	"bytes"
	"iter"
	"time"
	"unicode/utf8"
)

// Record is the audit record of one object. Segments of failed keys also consist of Records.
type Record struct {
	Key       string    `json:"key"`
	KeyBase64 []byte    `json:"key_base64,omitempty"` // the exact bytes if the key is not valid UTF-8
	Outcome   Outcome   `json:"outcome"`
	Size      int64     `json:"size"`
	ModTime   time.Time `json:"mtime,omitzero"`
	Version   string    `json:"version,omitempty"` // the source's version or ETag
	// Sums holds the checksums of the data read or, for a skipped object, those that the source
	// reported.
	Sums      map[string]string `json:"sums,omitempty"`
	ETag      string            `json:"etag,omitempty"` // the ETag at the destination
	Source    string            `json:"source_checked,omitempty"`
	Sent      string            `json:"sent_checked,omitempty"`
	Listed    bool              `json:"listed,omitempty"` // found in the destination's listing afterwards
	Recovered bool              `json:"recovered,omitempty"`
	How       string            `json:"how,omitempty"`
	Class     string            `json:"class,omitempty"`
	Reason    string            `json:"reason,omitempty"`
	Nonce     string            `json:"nonce,omitempty"`
	Task      uint64            `json:"task,omitempty"`
	Epoch     uint64            `json:"epoch,omitempty"`
	Node      string            `json:"node,omitempty"`
	At        time.Time         `json:"at,omitzero"`
	Attempts  int               `json:"attempts,omitempty"`
	Grew      bool              `json:"grew,omitempty"`      // the source grew; Size is the length copied
	Lost      []string          `json:"lost,omitempty"`      // properties that the destination could not store
	Origin    string            `json:"origin,omitempty"`    // the source URL, if it is not the key
	WantSize  *int64            `json:"want_size,omitempty"` // the size given in the job's key list
	WantMD5   []byte            `json:"want_md5,omitempty"`

	// SourceCtime is the ctime of a source file. It is zero for other sources.
	SourceCtime time.Time `json:"source_ctime,omitzero"`
	// SourceInode is the inode number of the file that SourceCtime describes, or 0 if it is unknown.
	SourceInode uint64 `json:"source_inode,omitempty"`
	// StoredAt is when the destination object was last written, according to the destination. For a
	// file it is the ctime. It is zero if the pass did not see the object there.
	StoredAt time.Time `json:"stored_at,omitzero"`
	// CheckedAt is set if an earlier pass made the check in Sent, and neither object has changed since.
	CheckedAt time.Time `json:"checked_at,omitzero"`
	// Created is set if a move wrote the object to a key that had none.
	Created bool `json:"created,omitempty"`
	// OwnCopy is set if an object that is marked for deletion is a migration's own unchanged copy.
	OwnCopy bool `json:"own_copy,omitempty"`
	// Former is set if an earlier pass copied the key or found it equal, and no other field shows that.
	Former Former `json:"former,omitempty"`
	// LastCopy may be set with Former. The destination object may have changed since.
	LastCopy *Copy `json:"last_copy,omitempty"`
	// Fingerprint is set if a move wrote the object and verified it. It identifies the properties that
	// the source object had.
	Fingerprint string `json:"fingerprint,omitempty"`
	// Sighting is set if the record shows what has become of a moved object. MovedAt is then the At of
	// the move's record.
	Sighting Sighting  `json:"sighting,omitempty"`
	MovedAt  time.Time `json:"moved_at,omitzero"`
	// History is set in the record of a key whose whole history was copied or compared.
	History *History `json:"history,omitempty"`
	// Entry is set if Outcome is Version.
	Entry *Entry `json:"entry,omitempty"`
	// Refreshed names the kinds of properties, as LossKind does, that the pass compared for the whole
	// object or history. Earlier losses of those kinds no longer apply.
	Refreshed []string `json:"refreshed,omitempty"`
	// Evidence is set if an earlier pass copied this skipped or filtered object.
	Evidence *Evidence `json:"evidence,omitempty"`
}

// ValidTime returns t, or the zero time if JSON cannot represent t. Some file systems have times
// after the year 9999.
func ValidTime(t time.Time) time.Time {
	if sec := t.Unix(); sec >= 0 && sec < 1<<37 { // from 1970 to 6325; cheaper than finding the year
		return t
	}
	if year := t.Year(); year < 0 || year > 9999 {
		return time.Time{}
	}
	return t
}

// SetKey stores a key so that its exact bytes survive JSON.
func (r *Record) SetKey(key string) {
	r.Key, r.KeyBase64 = key, nil
	if !utf8.ValidString(key) {
		r.KeyBase64 = []byte(key)
	}
}

// RawKey returns the key's exact bytes.
func (r *Record) RawKey() string {
	if r.KeyBase64 != nil {
		return string(r.KeyBase64)
	}
	return r.Key
}

// Encode returns a compressed segment that contains records.
func Encode(records []Record) ([]byte, error) {
	var lines Buffer
	for i := range records {
		if err := lines.Add(&records[i]); err != nil {
			return nil, err
		}
	}
	return Compress(lines.text)
}

// Lines decompresses a segment and yields its lines without their newlines. Each is the JSON
// encoding of a Record, and is valid only until the next iteration.
func Lines(data []byte) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		text, err := Decompress(data)
		if err != nil {
			yield(nil, err)
			return
		}
		for line := range bytes.Lines(text) {
			if !yield(bytes.TrimSuffix(line, []byte("\n")), nil) {
				return
			}
		}
	}
}

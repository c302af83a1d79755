package record

import (
	"slices"
	"strconv"
	"time"
)

// Evidence describes the copy of an object that an earlier pass made. A record has it only if both
// the source object and the copy are still the versions that the earlier pass saw.
//
// Readers recognize some fields of a Record by searching its JSON, so Evidence must not have fields
// named "outcome", "lost", "size" or "reason".
type Evidence struct {
	Pass uint64 `json:"pass"` // the pass that copied the object
	// At is when the copy was verified, by the clock of the node that made it.
	At        time.Time         `json:"at,omitzero"`
	Node      string            `json:"node,omitempty"`
	Sums      map[string]string `json:"sums,omitempty"` // the checksums of the data that was read
	ETag      string            `json:"etag,omitempty"` // the ETag of the copy
	Source    string            `json:"source_checked,omitempty"`
	Sent      string            `json:"sent_checked,omitempty"`
	Listed    bool              `json:"listed,omitempty"`
	Recovered bool              `json:"recovered,omitempty"`
	How       string            `json:"how,omitempty"`
	Lost      []string          `json:"metadata_lost,omitempty"`
	// ETagMismatch is set if the data did not match the source's multipart ETag.
	ETagMismatch bool `json:"etag_mismatch,omitempty"`
	// BeforeRestart is set if the job has been restarted from scratch since the copy, which resets
	// the numbering of passes.
	BeforeRestart bool `json:"before_restart,omitempty"`
}

// Proof describes a check which showed that a copy has the content of its source.
type Proof struct {
	By   string            // as in Record.Sent; "" if the data was only hashed as it was written to a disk
	Sums map[string]string // the checksums of the data; nil if they were not recorded
	At   time.Time
}

// EvidenceMark precedes the evidence in the JSON of a record. The evidence is the last field.
const EvidenceMark = `,"evidence":`

// EvidenceOf returns the evidence in r, the record of an object that the given pass copied.
func EvidenceOf(r *Record, pass uint64) *Evidence {
	return &Evidence{
		Pass: pass, At: r.At, Node: r.Node, Sums: r.Sums, ETag: r.ETag, Source: r.Source, Sent: r.Sent,
		Listed: r.Listed, Recovered: r.Recovered, How: r.How, Lost: r.Lost, ETagMismatch: r.HasETagMismatch(),
	}
}

// Unverified reports whether r has the evidence of a copy whose content was neither hashed nor
// checked against a checksum, as with verify: none or size.
func (r *Record) Unverified() bool {
	e := r.Evidence
	if e == nil || r.Size <= 0 || len(e.Sums) > 0 {
		return false
	}
	check, _ := ParseCheck(e.Sent)
	return check == CheckNone || check == CheckSize
}

// AsCopied returns the record that the pass in r.Evidence made of the object. If r has no evidence,
// it returns r.
func (r *Record) AsCopied() *Record {
	e := r.Evidence
	if e == nil {
		return r
	}
	copied := &Record{
		Key: r.Key, KeyBase64: r.KeyBase64, Outcome: Copied, Size: r.Size, ModTime: r.ModTime, Version: r.Version,
		At: e.At, Node: e.Node, Sums: e.Sums, ETag: e.ETag, Source: e.Source, Sent: e.Sent,
		Listed: e.Listed, Recovered: e.Recovered, How: e.How, Lost: e.Lost,
	}
	if len(e.Sums) == 0 { // no data passed through a node, but the stores may have reported checksums
		copied.Sums = r.Sums
	}
	return copied
}

// evidence appends the field for e, unless that is nil.
func (w *recordWriter) evidence(e *Evidence) {
	if e == nil {
		return
	}
	w.b = strconv.AppendUint(append(w.b, EvidenceMark+`{"pass":`...), e.Pass, 10)
	w.time(`,"at":`, e.At)
	w.field(`,"node":`, e.Node)
	w.sums(e.Sums)
	w.field(`,"etag":`, e.ETag)
	w.field(`,"source_checked":`, e.Source)
	w.field(`,"sent_checked":`, e.Sent)
	w.flag(`,"listed":true`, e.Listed)
	w.flag(`,"recovered":true`, e.Recovered)
	w.field(`,"how":`, e.How)
	w.list(`,"metadata_lost":`, e.Lost)
	w.flag(`,"etag_mismatch":true`, e.ETagMismatch)
	w.flag(`,"before_restart":true`, e.BeforeRestart)
	w.b = append(w.b, '}')
}

// SameTime reports whether two times are equal. If one is a whole second, the other may have a
// fraction, because object stores list times more precisely than they report them for one object.
func SameTime(a, b time.Time) bool {
	return a.Equal(b) || (a.Nanosecond() == 0 || b.Nanosecond() == 0) && a.Sub(b).Abs() < time.Second
}

// allHeaders is in Record.Refreshed if the headers and the user metadata need no further comparison. It is
// not a kind of loss.
const allHeaders = "all headers"

// NoteEqualHeaders records that the headers and the user metadata of the two objects have been compared.
func (r *Record) NoteEqualHeaders() {
	if !r.HasEqualHeaders() {
		r.Refreshed = append(slices.Clip(r.Refreshed), allHeaders)
	}
}

// HasEqualHeaders reports whether NoteEqualHeaders has been called.
func (r *Record) HasEqualHeaders() bool { return slices.Contains(r.Refreshed, allHeaders) }

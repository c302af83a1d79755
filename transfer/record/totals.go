package record

import (
	"encoding/json"
	"fmt"
	"math/bits"
	"strconv"
	"strings"
	"time"
)

// The totals of a segment count its records by kind and size. They are stored beside the segment's
// name, so that a summary need not read the segment. A segment without totals is read instead.

const (
	minTallied = 64  // a segment with fewer records is cheap to read, and gets no totals
	maxKinds   = 12  // nor does a segment with more kinds of records
	maxTotals  = 900 // nor one whose totals have more bytes, because 4096 must fit in a manifest
)

// kind holds the properties of a record that summaries depend on, apart from its key and size.
type kind struct {
	Outcome Outcome `json:"o"`
	Reason  string  `json:"r,omitempty"`
	How     string  `json:"h,omitempty"`
	Source  string  `json:"s,omitempty"`
	Sent    string  `json:"t,omitempty"`
	Lost    string  `json:"x,omitempty"` // the LossKind of each loss, followed by a colon
	Flags   uint16  `json:"f,omitempty"`

	EvidenceSent string `json:"e,omitempty"`
}

// The bits of kind.Flags. They are stored, so their values must not change.
const (
	flagHashed = 1 << iota
	flagListed
	flagGrew
	flagURL // the record may contain a URL
	flagEvidence
	flagEvidenceHashed
	flagEvidenceLossy
	flagEvidenceMismatch
	flagUnsized // keeps negative sizes apart from empty objects
	flagEarlier
	flagDeadLink
)

func (k *kind) set(flag uint16, on bool) {
	if on {
		k.Flags |= flag
	}
}

func kindOf(r *Record) kind {
	k := kind{Outcome: r.Outcome, How: r.How, Source: r.Source, Sent: r.Sent}
	if r.Reason != "" {
		k.Reason = r.CountedReason()
	}
	for _, line := range r.Lost {
		k.Lost += LossKind(line) + ":"
	}
	k.set(flagHashed, len(r.Sums) > 0)
	k.set(flagListed, r.Listed)
	k.set(flagGrew, r.Grew)
	k.set(flagEarlier, !r.CheckedAt.IsZero())
	k.set(flagDeadLink, r.IsDeadLink())
	k.set(flagUnsized, r.Size < 0)
	k.set(flagURL, r.Origin != "" || strings.IndexByte(r.Key, '?') >= 0)
	if e := r.Evidence; e != nil {
		k.EvidenceSent = e.Sent
		k.set(flagEvidence, true)
		k.set(flagEvidenceHashed, len(e.Sums) > 0)
		k.set(flagEvidenceLossy, len(e.Lost) > 0)
		k.set(flagEvidenceMismatch, e.ETagMismatch)
	}
	return k
}

// CountedReason returns the part of the reason that summaries count. It omits the key, so that equal
// errors are grouped, and is empty if no summary depends on the reason.
func (r *Record) CountedReason() string {
	switch r.Outcome {
	case Failed:
		return ""
	case Filtered:
		return r.Reason
	case Extra, Kept, Unmoved:
		if strings.IndexByte(r.Reason, '"') < 0 {
			return r.Reason
		}
		return strings.ReplaceAll(r.Reason, " "+strconv.Quote(r.RawKey()), "")
	}
	switch {
	case r.Has(CodeListed), r.Has(codeDenied), r.Has(CodeETagMismatch), r.Has(CodeSaved), r.WholeGET() != "":
		return r.Reason
	}
	return ""
}

// sample returns a record of kind k without a key.
func (k *kind) sample(size int64) *Record {
	has := func(flag uint16) bool { return k.Flags&flag != 0 }
	sums := map[string]string{"": ""}
	r := &Record{
		Outcome: k.Outcome, Size: size, Reason: k.Reason, How: k.How, Source: k.Source, Sent: k.Sent,
		Listed: has(flagListed), Grew: has(flagGrew),
	}
	if lost := strings.SplitAfter(k.Lost, ":"); len(lost) > 1 {
		r.Lost = lost[:len(lost)-1]
	}
	if has(flagDeadLink) {
		r.Class = ClassDeadLink
	}
	if has(flagEarlier) {
		r.CheckedAt = time.Unix(0, 0)
	}
	if has(flagHashed) {
		r.Sums = sums
	}
	if has(flagEvidence) {
		r.Evidence = &Evidence{Sent: k.EvidenceSent, ETagMismatch: has(flagEvidenceMismatch)}
		if has(flagEvidenceHashed) {
			r.Evidence.Sums = sums
		}
		if has(flagEvidenceLossy) {
			r.Evidence.Lost = []string{""}
		}
	}
	return r
}

// sizeClass returns 0 for an empty object, 1 below 4 KiB, and one more for each factor of 16. The last
// class begins at 4 GiB.
func sizeClass(size int64) int {
	if size <= 0 {
		return 0
	}
	return min(max(1, (bits.Len64(uint64(size))+3)/4-2), 7)
}

// kindTotals holds the totals of the records of one kind.
type kindTotals struct {
	kind
	Counts   []int64 `json:"n"` // the number of records in each sizeClass
	Bytes    []int64 `json:"b"`
	Versions int64   `json:"v,omitempty"`
}

// Tally computes the totals of a segment. The zero value is empty.
type Tally struct {
	kinds   []kindTotals
	records int64
}

func (r *Record) versions() int64 {
	if r.History == nil {
		return 0
	}
	return r.History.Versions
}

func (t *Tally) add(k kind, size, versions int64) {
	t.records++
	i := 0
	for i < len(t.kinds) && t.kinds[i].kind != k {
		i++
	}
	if i > maxKinds {
		return
	}
	if i == len(t.kinds) {
		t.kinds = append(t.kinds, kindTotals{kind: k})
	}
	to, class := &t.kinds[i], sizeClass(size)
	for len(to.Counts) <= class {
		to.Counts, to.Bytes = append(to.Counts, 0), append(to.Bytes, 0)
	}
	to.Counts[class]++
	to.Bytes[class] += size
	to.Versions += versions
}

// Encode returns the value for Segment.Totals, which is "" if the records are too few or too varied.
func (t *Tally) Encode() string {
	if t.records < minTallied || len(t.kinds) > maxKinds {
		return ""
	}
	text, err := json.Marshal(t.kinds)
	if err != nil || len(text) > maxTotals {
		return ""
	}
	return string(text)
}

// Group stands for records that every summary counts alike.
type Group struct {
	// Record is one of the records. In the result of DecodeTotals it has no key, and only the fields
	// that summaries depend on.
	*Record
	Count, Bytes int64
	Versions     int64 // the total of History.Versions
	HasURL       bool  // set by DecodeTotals if a record may contain a URL
}

// GroupOf returns the group that consists of r.
func GroupOf(r *Record) Group {
	return Group{Record: r, Count: 1, Bytes: r.Size, Versions: r.versions()}
}

// DecodeTotals decodes the Totals of a segment that has the given number of records.
func DecodeTotals(totals string, records int64) (groups []Group, err error) {
	var kinds []kindTotals
	if err := json.Unmarshal([]byte(totals), &kinds); err != nil {
		return nil, fmt.Errorf("decode the totals of a segment: %w", err)
	}
	for _, k := range kinds {
		for class, n := range k.Counts[:min(len(k.Counts), len(k.Bytes))] {
			if n > 0 {
				groups = append(groups, Group{k.sample(k.Bytes[class] / n), n, k.Bytes[class], k.Versions, k.Flags&flagURL != 0})
				records -= n
				k.Versions = 0
			}
		}
	}
	if records != 0 {
		return nil, fmt.Errorf("the totals of a segment are off by %d records", records)
	}
	return groups, nil
}

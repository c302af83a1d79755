package report

import (
	"maps"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/leaf/clip"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/record"
)

const (
	maxClasses  = 100 // distinct error classes or outcomes that are counted separately
	maxExamples = 100 // failed objects listed in a statement
	maxUnproven = 5   // unproven objects named in a statement
	maxSpecial  = 5   // symbolic links and special files named in a statement
	spans       = 48  // intervals that the pass's duration is divided into
	maxText     = 500 // characters of a key or reason in a statement
)

// Sums holds the totals of a set of records. They do not depend on the order in which the records
// are added.
type Sums struct {
	Outcomes map[string]Amount `json:"outcomes"`
	Failures map[string]int64  `json:"failures"` // number of failed objects by error class
	Checked  Checked           `json:"checked"`
	Sizes    []SizeClass       `json:"sizes"`  // size histogram of all objects
	Over     []Amount          `json:"over"`   // amount copied in each of the pass's equal time intervals
	Failed   []Example         `json:"failed"` // the first failed objects in key order
}

// DeletedAmong returns how many of the objects with an outcome were then deleted. A deleted object has
// a record as an extra object too.
func (s *Sums) DeletedAmong(outcome string) int64 {
	if outcome != string(record.Extra) {
		return 0
	}
	return min(s.Outcomes[outcome].Objects, s.Outcomes[string(record.Deleted)].Objects)
}

// Amount is a number of objects and their total size.
type Amount struct {
	Objects int64 `json:"objects"`
	Bytes   int64 `json:"bytes"`
}

func (a *Amount) add(g record.Group) { a.Objects += g.Count; a.Bytes += g.Bytes }

// Checked counts the copied objects that passed each kind of verification.
type Checked struct {
	Source int64 `json:"source"` // the data read matches the source's checksum
	Sent   int64 `json:"sent"`   // the destination's checksum, or the data read back, matches the data sent
	Hashed int64 `json:"hashed"` // a checksum was computed during the copy
	Listed int64 `json:"listed"` // found in the destination's listing after the copy
	Lossy  int64 `json:"lossy"`  // some metadata was not preserved
}

// SizeClass counts the objects that are smaller than Below and too large for the previous class.
type SizeClass struct {
	Below int64 `json:"below"` // in bytes; 0 means no upper limit
	Amount
}

// Example describes one failed object.
type Example struct {
	Key    string `json:"key"` // encoded as in a key list
	Class  string `json:"class"`
	Reason string `json:"reason"`
}

// sizeBounds holds the exclusive upper limits of the size classes, in bytes. The final 0 means no
// limit.
var sizeBounds = []int64{1, 4 << 10, 64 << 10, 1 << 20, 16 << 20, 256 << 20, 4 << 30, 0}

// aggregator accumulates records into Sums.
type aggregator struct {
	Sums
	start, end time.Time
	unchanged  client.Unchanged
	compared   client.Compared
	denied     client.Denied
	wholeGET   client.WholeGET
	conflicts  Conflicts
	proof      Proof
	urls       URLs

	etagMismatches int64
	firstUnproven  []string
	firstSpecial   []string // see Statement.firstSpecial
}

func newAggregator(start, end time.Time) *aggregator {
	s := &aggregator{start: start, end: end, Sums: Sums{Outcomes: map[string]Amount{}, Failures: map[string]int64{}, Over: []Amount{}, Failed: []Example{}}}
	for _, bound := range sizeBounds {
		s.Sizes = append(s.Sizes, SizeClass{Below: bound})
	}
	if end.After(start) {
		s.Over = make([]Amount, spans)
	}
	return s
}

func (s *aggregator) addRecord(r *record.Record) { s.add(record.GroupOf(r)) }

func (s *aggregator) add(r record.Group) {
	if r.Outcome == audit.OutcomeBucket {
		return
	}
	outcome := nameOf(s.Outcomes, clip.Runes(string(r.Outcome), maxText), func(a, b Amount) Amount { return Amount{a.Objects + b.Objects, a.Bytes + b.Bytes} })
	a := s.Outcomes[outcome]
	a.add(r)
	s.Outcomes[outcome] = a
	if r.Outcome == record.Version || r.Outcome.IsMove() {
		return // The record of its key counts as the object.
	}
	at := slices.IndexFunc(s.Sizes, func(c SizeClass) bool { return r.Size < c.Below || c.Below == 0 })
	s.Sizes[at].add(r)
	audit.CountMatch(r, &s.unchanged, &s.compared)
	audit.CountDenied(r, &s.denied)
	audit.CountWholeGET(r, &s.wholeGET)
	s.addConflict(r)
	s.urls.add(r.Record)
	unproven := s.proof.unproven()
	s.proof.add(r)
	if s.proof.unproven() > unproven {
		s.firstUnproven = withFirstKey(s.firstUnproven, r, maxUnproven)
	}
	if isLeftOutSpecial(r) && r.RawKey() != "" { // A group that comes from totals has no key.
		s.firstSpecial = append(s.firstSpecial, clip.Runes(keylist.EncodeKey(r.RawKey()), maxText)+" ("+r.Reason+")")
		slices.Sort(s.firstSpecial)
		s.firstSpecial = s.firstSpecial[:min(len(s.firstSpecial), maxSpecial)]
	}
	if r.HasETagMismatch() {
		s.etagMismatches += r.Count
	}
	switch r.Outcome {
	case record.Copied:
		s.copied(r)
	case record.Failed:
		s.failed(r.Record)
	}
}

// isLeftOutSpecial reports whether g has symbolic links or special files that Proof counts as left out.
func isLeftOutSpecial(g record.Group) bool { return audit.IsSpecial(g) && g.Evidence == nil }

// needsKey reports whether the statement would name a record of g as an example.
func (s *aggregator) needsKey(g record.Group) bool {
	if namesMissingURL(g) {
		return true
	}
	if isLeftOutSpecial(g) {
		return len(s.firstSpecial) < maxSpecial
	}
	var p Proof
	p.add(g)
	return p.unproven() > 0 && len(s.firstUnproven) < maxUnproven || g.IsConflict() && len(s.conflicts.First) < maxExamples
}

func (s *aggregator) copied(r record.Group) {
	for _, c := range []struct {
		n  *int64
		is bool
	}{
		{&s.Checked.Source, r.Source != ""}, {&s.Checked.Sent, r.Sent != ""}, {&s.Checked.Hashed, len(r.Sums) > 0}, {&s.Checked.Listed, r.Listed},
		{&s.Checked.Lossy, len(r.Lost) > 0},
	} {
		if c.is {
			*c.n += r.Count
		}
	}
	if len(s.Over) > 0 {
		span := int64(r.At.Sub(s.start)) / max(1, int64(s.end.Sub(s.start))/spans)
		s.Over[max(0, min(span, spans-1))].add(r)
	}
}

func (s *aggregator) failed(r *record.Record) {
	e := exampleOf(r)
	s.Failures[nameOf(s.Failures, e.Class, func(a, b int64) int64 { return a + b })]++
	at, _ := slices.BinarySearchFunc(s.Failed, e, Example.compare)
	if at < maxExamples {
		s.Failed = slices.Insert(s.Failed, at, e)
		s.Failed = s.Failed[:min(len(s.Failed), maxExamples)]
	}
}

// others is the name under which all names beyond the first maxClasses are counted.
const others = "others"

// nameOf returns the key in counts under which to count name. To keep the result independent of the
// input order, the maxClasses names that sort first get their own entries. If name displaces an
// entry, nameOf merges that entry into others.
func nameOf[V any](counts map[string]V, name string, add func(a, b V) V) string {
	_, known := counts[name]
	own := len(counts)
	if _, more := counts[others]; more {
		own--
	}
	if known || name == others || own < maxClasses {
		return name
	}
	last := ""
	for have := range counts {
		if have != others {
			last = max(last, have)
		}
	}
	if name > last {
		return others
	}
	counts[others] = add(counts[others], counts[last])
	delete(counts, last)
	return name
}

func (e Example) compare(f Example) int {
	return slices.Compare([]string{e.Key, e.Class, e.Reason}, []string{f.Key, f.Class, f.Reason})
}

// foundOutcomes holds the outcomes of source objects, each of which has exactly one such record.
var foundOutcomes = []record.Outcome{record.Copied, record.Skipped, record.Filtered, record.Vanished, record.Changed, record.Failed}

// found returns the number of source objects that have a record.
func (s *Sums) found() (n int64) {
	for _, o := range foundOutcomes {
		n += s.Outcomes[string(o)].Objects
	}
	return n
}

// Names returns the names of all outcomes, sorted.
func (s *Sums) Names() []string { return slices.Sorted(maps.Keys(s.Outcomes)) }

package record

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"strings"
	"time"
	"unicode/utf8"
)

// Head holds the fields of a record that a listing displays.
type Head struct {
	Key     string // the key's exact bytes
	Outcome Outcome
	Size    int64
}

// DecodeHead decodes only as much of a segment's line as it needs to return the Head.
func DecodeHead(line []byte) (Head, error) {
	end := bytes.Index(line, []byte(`,"size":`)) + len(`,"size":9223372036854775807,`)
	s := newScanner(string(line[:min(end, len(line))]))
	if head := s.head(); s.ok {
		return head, nil
	}
	r, err := Decode(line)
	if err != nil {
		return Head{}, err
	}
	return Head{r.RawKey(), r.Outcome, r.Size}, nil
}

// Decode decodes one line of a segment.
func Decode(line []byte) (*Record, error) {
	r, err := new(Decoder).Decode(line)
	if err == nil {
		r.Key = strings.Clone(r.Key) // Many callers keep only the key, which must not pin the line.
	}
	return r, err
}

// Decoder decodes lines into the same memory. The zero value is ready to use.
type Decoder struct{ record Record }

// Decode decodes one line of a segment. The next call overwrites the result, with its checksums and evidence.
func (d *Decoder) Decode(line []byte) (*Record, error) {
	r, s := &d.record, newScanner(string(line))
	s.spareSums, s.spareEvidence = r.Sums, r.Evidence
	if r.Evidence != nil && r.Sums == nil {
		s.spareSums = r.Evidence.Sums
	}
	*r = Record{}
	if s.record(r) {
		return r, nil
	}
	*r = Record{}
	if err := json.Unmarshal(line, r); err != nil {
		return nil, fmt.Errorf("decode record: %w", err)
	}
	return r, nil
}

// recordScanner parses the common fields of a line, in the order in which a Buffer writes them. The
// strings that it returns are parts of the line.
type recordScanner struct {
	left       string
	ok         bool // false if the caller must use encoding/json instead
	hasEscapes bool // the line has a backslash

	spareSums     map[string]string // memory for the next checksums; may be nil
	spareEvidence *Evidence         // memory for the evidence; may be nil
}

func newScanner(line string) recordScanner {
	return recordScanner{left: line, ok: utf8.ValidString(line), hasEscapes: strings.Contains(line, `\`)}
}

// head parses the first three fields.
func (s *recordScanner) head() (h Head) {
	s.expect(`{"key":"`)
	h.Key = s.text()
	s.expect(`,"outcome":"`)
	h.Outcome = Outcome(s.text())
	s.expect(`,"size":`)
	h.Size = int64(s.digits())
	return h
}

// record parses a whole line into r, which must be zero. It returns s.ok.
func (s *recordScanner) record(r *Record) bool {
	head := s.head()
	r.Key, r.Outcome, r.Size = head.Key, head.Outcome, head.Size
	s.time(`,"mtime":"`, &r.ModTime)
	s.field(`,"version":"`, &r.Version)
	r.Sums = s.sums()
	s.field(`,"etag":"`, &r.ETag)
	s.field(`,"source_checked":"`, &r.Source)
	s.field(`,"sent_checked":"`, &r.Sent)
	r.Listed = s.skip(`,"listed":true`)
	r.Recovered = s.skip(`,"recovered":true`)
	s.field(`,"how":"`, &r.How)
	s.field(`,"class":"`, &r.Class)
	s.field(`,"reason":"`, &r.Reason)
	s.field(`,"nonce":"`, &r.Nonce)
	r.Task = s.number(`,"task":`)
	r.Epoch = s.number(`,"epoch":`)
	s.field(`,"node":"`, &r.Node)
	s.time(`,"at":"`, &r.At)
	r.Attempts = int(s.number(`,"attempts":`))
	r.Lost = s.list(`,"lost":["`)
	s.field(`,"origin":"`, &r.Origin)
	s.time(`,"source_ctime":"`, &r.SourceCtime)
	r.SourceInode = s.number(`,"source_inode":`)
	s.time(`,"stored_at":"`, &r.StoredAt)
	s.time(`,"checked_at":"`, &r.CheckedAt)
	r.Created = s.skip(`,"created":true`)
	r.OwnCopy = s.skip(`,"own_copy":true`)
	s.field(`,"former":"`, (*string)(&r.Former))
	if s.skip(`,"last_copy":{"size":`) {
		r.LastCopy = s.lastCopy()
	}
	s.field(`,"fingerprint":"`, &r.Fingerprint)
	s.field(`,"sighting":"`, (*string)(&r.Sighting))
	s.time(`,"moved_at":"`, &r.MovedAt)
	r.Refreshed = s.list(`,"refreshed":["`)
	if s.skip(EvidenceMark) {
		r.Evidence = s.evidence()
	}
	if s.skip(`,"listed":true`) { // See Line.appendMarks.
		r.Listed = true
		s.time(`,"stored_at":"`, &r.StoredAt)
	}
	return s.ok && s.left == "}"
}

func (s *recordScanner) lastCopy() *Copy {
	c := &Copy{Size: int64(s.digits())}
	s.time(`,"mtime":"`, &c.ModTime)
	s.field(`,"etag":"`, &c.ETag)
	s.time(`,"stored_at":"`, &c.StoredAt)
	s.expect("}")
	return c
}

func (s *recordScanner) evidence() *Evidence {
	s.expect(`{"pass":`)
	e := s.spareEvidence
	if e == nil {
		e = new(Evidence)
	}
	*e = Evidence{Pass: s.digits()}
	s.time(`,"at":"`, &e.At)
	s.field(`,"node":"`, &e.Node)
	e.Sums = s.sums()
	s.field(`,"etag":"`, &e.ETag)
	s.field(`,"source_checked":"`, &e.Source)
	s.field(`,"sent_checked":"`, &e.Sent)
	e.Listed = s.skip(`,"listed":true`)
	e.Recovered = s.skip(`,"recovered":true`)
	s.field(`,"how":"`, &e.How)
	e.Lost = s.list(`,"metadata_lost":["`)
	e.ETagMismatch = s.skip(`,"etag_mismatch":true`)
	e.BeforeRestart = s.skip(`,"before_restart":true`)
	s.expect("}")
	return e
}

// skip consumes text if the rest of the line begins with it, and reports whether it does.
func (s *recordScanner) skip(text string) bool {
	if len(s.left) < len(text) || s.left[:len(text)] != text {
		return false
	}
	s.left = s.left[len(text):]
	return true
}

func (s *recordScanner) expect(text string) { s.ok = s.skip(text) && s.ok }

// text parses the rest of a string whose opening quote has been consumed.
func (s *recordScanner) text() string {
	end := strings.IndexByte(s.left, '"')
	if end < 0 {
		s.ok = false
		return ""
	}
	text := s.left[:end]
	s.left = s.left[end+1:]
	if s.hasEscapes && strings.Contains(text, `\`) {
		s.ok = false
	}
	return text
}

// textWithQuotes is like text, but the string may have escaped quotation marks, as most losses do. The
// result is a copy.
func (s *recordScanner) textWithQuotes() string {
	text := make([]byte, 0, 128)
	for {
		part, left, closed := strings.Cut(s.left, `"`)
		part, escaped := strings.CutSuffix(part, `\`)
		if !closed || strings.Contains(part, `\`) {
			s.ok = false
			return ""
		}
		text, s.left = append(text, part...), left
		if !escaped {
			return string(text)
		}
		text = append(text, '"')
	}
}

// digits parses a non-negative integer that is small enough for any numeric field of a Record.
func (s *recordScanner) digits() (n uint64) {
	count := 0
	for ; count < len(s.left) && '0' <= s.left[count] && s.left[count] <= '9'; count++ {
		n = n*10 + uint64(s.left[count]-'0')
	}
	s.ok = s.ok && count > 0 && count <= 19 && n <= math.MaxInt && (count == 1 || s.left[0] != '0')
	s.left = s.left[count:]
	return n
}

// The remaining methods parse a field if it comes next. The argument name is the text before its value.

func (s *recordScanner) field(name string, to *string) {
	if s.skip(name) {
		*to = s.text()
	}
}

func (s *recordScanner) number(name string) uint64 {
	if !s.skip(name) {
		return 0
	}
	return s.digits()
}

func (s *recordScanner) time(name string, to *time.Time) {
	if s.skip(name) {
		t, err := time.Parse(time.RFC3339, s.text())
		*to, s.ok = t, s.ok && err == nil
	}
}

func (s *recordScanner) list(name string) (texts []string) {
	if !s.skip(name) {
		return nil
	}
	for more := true; more; more = s.skip(`,"`) {
		texts = append(texts, s.textWithQuotes())
	}
	s.expect("]")
	return texts
}

func (s *recordScanner) sums() map[string]string {
	if !s.skip(`,"sums":{"`) {
		return nil
	}
	sums := s.spareSums
	s.spareSums = nil
	clear(sums)
	if sums == nil {
		sums = map[string]string{}
	}
	for more := true; more; more = s.skip(`,"`) {
		name := s.text()
		s.expect(`:"`)
		sums[name] = s.text()
	}
	s.expect("}")
	return sums
}

package report

import (
	"bufio"
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"reflect"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/clip"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/record"
)

const (
	maxProblems = 100     // problems listed in a verdict; any others are only counted
	tailBytes   = 8 << 20 // bytes at the end of a file that are searched for the signed statement
	readBuffer  = 1 << 20
)

// Verdict is the result of verifying a report.
type Verdict struct {
	File        string     `json:"file"`
	OK          bool       `json:"ok"` // the report is intact, and Destination, if set, is fully verified
	Fingerprint string     `json:"fingerprint,omitempty"`
	Statement   *Statement `json:"statement,omitempty"` // nil if the signature is missing or invalid
	Records     int64      `json:"records"`             // number of records in the file
	Page        bool       `json:"page,omitempty"`      // the report is HTML, so it has totals but no records
	Lacks       []string   `json:"lacks,omitempty"`     // see Statement.Lacks
	Problems    []string   `json:"problems,omitempty"`
	More        int64      `json:"more_problems,omitempty"`

	// set if a destination was compared with the records
	Destination *Rechecked `json:"destination,omitempty"`
}

func (v *Verdict) problem(format string, args ...any) {
	if len(v.Problems) >= maxProblems {
		v.More++
		return
	}
	v.Problems = append(v.Problems, fmt.Sprintf(format, args...))
}

// rows iterates over a report's records in file order. Its next method returns io.EOF when it
// reaches the signed statement.
type rows interface{ next() (*row, error) }

// openedReport is a report that is open for reading.
type openedReport struct {
	rows
	seal *Seal // nil if the report has no signed statement
}

// open detects a report's format from its content and reads the signed statement at its end.
func open(f *os.File) (*openedReport, error) {
	info, err := f.Stat()
	if err != nil {
		return nil, fmt.Errorf("read report: %w", err)
	}
	if !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file", f.Name())
	}
	start := make([]byte, 512)
	n, err := f.ReadAt(start, 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("read report: %w", err)
	}
	start = start[:n]
	if string(start[:min(n, len(parquetMagic))]) == parquetMagic {
		return openParquet(f, info.Size())
	}
	in := bufio.NewReaderSize(io.NewSectionReader(f, 0, info.Size()), readBuffer)
	from := max(0, info.Size()-tailBytes)
	tail := make([]byte, info.Size()-from)
	if _, err := f.ReadAt(tail, from); err != nil && !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("read report: %w", err)
	}
	o := &openedReport{}
	switch {
	case bytes.HasPrefix(start, []byte(lineStart)), bytes.HasPrefix(start, []byte(sealStart)):
		o.rows = &lineRows{in}
		o.seal = sealOfLines(tail)
	case bytes.HasPrefix(bytes.TrimPrefix(start, []byte(byteOrderMark)), []byte(strings.Join(headOf(columns())[:3], ","))):
		if o.rows, err = newCSVRows(in); err == nil {
			o.seal = sealOfCSV(tail)
		}
	default:
		return nil, errors.New("not a report written by brigade ctl report -o")
	}
	return o, err
}

// lastLine returns the last line in tail that begins with start.
func lastLine(tail []byte, start string) (line []byte, ok bool) {
	at := bytes.LastIndex(tail, []byte("\n"+start)) + 1
	if at == 0 && !bytes.HasPrefix(tail, []byte(start)) {
		return nil, false
	}
	line, _, _ = bytes.Cut(tail[at:], []byte("\n"))
	return line, true
}

func sealOfLines(tail []byte) *Seal {
	line, ok := lastLine(tail, sealStart)
	if !ok {
		return nil
	}
	var sealed struct {
		Signed *Seal `json:"signed"`
	}
	// If the line does not parse, the file is truncated.
	if json.Unmarshal(line, &sealed) == nil {
		return sealed.Signed
	}
	return nil
}

func sealOfCSV(tail []byte) *Seal {
	line, ok := lastLine(tail, sealedRow+",")
	if !ok {
		return nil
	}
	text := strings.ReplaceAll(strings.Trim(strings.TrimLeft(strings.TrimPrefix(string(line), sealedRow), ","), "\"\r"), `""`, `"`)
	var s Seal
	if json.Unmarshal([]byte(text), &s) == nil {
		return &s
	}
	return nil
}

// span returns the start and end times of the pass, or zero times if there is no valid statement.
func (v *Verdict) span() (start, end time.Time) {
	if v.Statement != nil {
		start, end = v.Statement.Started, v.Statement.Finished
	}
	return start, end
}

// Verify checks the named report against its signature, without contacting a cluster. If key is not
// empty, it is the fingerprint of the key that must have signed the report. Verification failures
// are reported in the Verdict; an error means that the file could not be read.
func Verify(name, key string) (*Verdict, error) {
	f, err := fsutil.AwaitFile(name, os.Open)
	if err != nil {
		return nil, fmt.Errorf("read report: %w", err)
	}
	defer func() { _ = f.Close() }() // the file is read-only
	v := &Verdict{File: name}
	if text, ok := pageIn(f); ok {
		verifyPage(v, text)
		v.signedBy(key)
		return v, nil
	}
	o, err := open(f)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	v.readSeal(o)
	v.signedBy(key)
	c := &checker{verdict: v, tree: NewTree(), sums: newAggregator(v.span())}
	if err := c.readAll(o); err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	if v.Statement != nil {
		v.Lacks = v.Statement.Lacks()
		if err := c.compare(f); err != nil {
			return nil, fmt.Errorf("read %s: %w", name, err)
		}
	}
	v.OK = len(v.Problems) == 0
	return v, nil
}

// signedBy records a problem if key is not empty and differs from the signing key's fingerprint. It
// then updates v.OK.
func (v *Verdict) signedBy(key string) {
	if key != "" && v.Fingerprint != "" && v.Fingerprint != key {
		v.problem("signed with the key %s, not %s: either someone else created the report, or the cluster key has been rotated", v.Fingerprint, key)
	}
	v.OK = len(v.Problems) == 0
}

func (v *Verdict) readSeal(o *openedReport) {
	if o.seal == nil {
		v.problem("the signed summary at the end of the file is missing: the file is truncated or still being written")
		return
	}
	v.Fingerprint = o.seal.Fingerprint()
	var err error
	if v.Statement, err = o.seal.Open(); err != nil {
		v.problem("%v", err)
	}
}

// checker verifies the records of a report one by one.
type checker struct {
	verdict *Verdict
	tree    *Tree
	sums    *aggregator
	number  int64 // number of the previous record
	key     string
	text    []byte
}

func (c *checker) readAll(o *openedReport) error {
	rows := batches{work: c.decode}
	for {
		r, err := o.next()
		if err == nil {
			_ = rows.add(*r) // The checker records problems instead of returning errors.
			continue
		}
		_ = rows.flush()
		switch {
		case errors.Is(err, io.EOF), errors.Is(err, errTrailingData):
			c.verdict.Records = c.tree.leaves
			if errors.Is(err, errTrailingData) {
				c.verdict.problem("%v", err)
			}
			return nil
		case errors.Is(err, errNoRecord):
			c.verdict.problem("the line after record %d (%s) %v", c.number, c.key, err)
		default:
			return err
		}
	}
}

// decode implements batches.work.
func (c *checker) decode(rows []row) func() error {
	records := make([]*record.Record, len(rows))
	for i := range rows {
		rows[i].leaf = leafHash(rows[i].text)
		records[i], _ = record.Decode(rows[i].text) // check reports a nil record
	}
	return func() error {
		for i := range rows {
			c.check(&rows[i], records[i])
		}
		return nil
	}
}

// check verifies one record and its position relative to the previous one.
func (c *checker) check(r *row, record *record.Record) {
	leaf := r.leaf
	c.tree.Add(leaf)
	if record == nil {
		c.verdict.problem("record %d cannot be parsed, so it was modified", r.n)
		c.number = r.n
		return
	}
	key := displayKey(record)
	switch {
	case r.n == c.number || bytes.Equal(r.text, c.text):
		c.verdict.problem("record %d (%s) appears twice", r.n, key)
	case r.n > c.number+1:
		c.verdict.problem("%s missing between %s and %s", span(c.number+1, r.n-1), named(c.key, "the start"), key)
	case r.n < c.number:
		c.verdict.problem("record %d (%s) is out of order: it follows record %d", r.n, key, c.number)
	}
	if r.hash != hex.EncodeToString(leaf[:shortHash]) {
		c.verdict.problem("record %d (%s) was modified", r.n, key)
	}
	if r.disagrees != "" {
		c.verdict.problem("record %d (%s): the column %s was modified and does not match the record", r.n, key, r.disagrees)
	}
	c.sums.addRecord(record)
	c.number, c.key, c.text = r.n, key, append(c.text[:0], r.text...)
}

// span formats a range of record numbers as the start of a sentence, such as "records 3 to 5 are".
func span(first, last int64) string {
	if first == last {
		return fmt.Sprintf("record %d is", first)
	}
	return fmt.Sprintf("records %d to %d are", first, last)
}

func displayKey(r *record.Record) string {
	return display.EscapeControls(clip.Runes(keylist.EncodeKey(r.RawKey()), maxText))
}

func named(key, otherwise string) string {
	if key == "" {
		return otherwise
	}
	return key
}

// compare checks the records that were read against the signed statement.
func (c *checker) compare(f *os.File) error {
	v, s := c.verdict, c.verdict.Statement
	if c.number < s.Records && c.tree.leaves < s.Records {
		v.problem("%s missing after %s", span(c.number+1, s.Records), named(c.key, "the start"))
	}
	if c.tree.Root() == s.Root && c.tree.leaves == s.Records {
		if !sameSums(&c.sums.Sums, &s.Sums) || !s.hasMatchesOf(c.sums) || !s.Conflicts.equal(c.sums.conflicts) {
			v.problem("the signed totals do not match the records")
		}
		return nil
	}
	if len(v.Problems) > 0 {
		return nil // the problems found so far explain the mismatch
	}
	first, last, ok := s.Blocks.differing(c.tree)
	if !ok {
		v.problem("the records do not match the signature (signed: %d, in the file: %d)", s.Records, c.tree.leaves)
		return nil
	}
	from, to, err := keysAt(f, first, min(last, c.tree.leaves))
	if err != nil {
		return err
	}
	if first == last {
		v.problem("record %d (%s) does not match the signature: it was forged, or a record is missing at this position", first, from)
		return nil
	}
	v.problem("records %d to %d (%s to %s) do not match the signature: one of them is missing, or was forged along with its hash", first, last, from, to)
	return nil
}

// keysAt rereads the file and returns the keys of the records at positions first and last, counted
// from 1.
func keysAt(f *os.File, first, last int64) (from, to string, err error) {
	o, err := open(f)
	if err != nil {
		return "", "", err
	}
	for n := int64(1); n <= last; n++ {
		r, err := o.next()
		if err != nil {
			break // the file has fewer records
		}
		if n != first && n != last {
			continue
		}
		if record, err := record.Decode(r.text); err == nil {
			to = displayKey(record)
		}
		if n == first {
			from = to
		}
	}
	return named(from, "the end"), named(to, "the end"), nil
}

// sameSums reports whether a and b have equivalent JSON encodings.
func sameSums(a, b *Sums) bool {
	x, errA := asJSON(a)
	y, errB := asJSON(b)
	if err := errors.Join(errA, errB); err != nil {
		return false
	}
	return reflect.DeepEqual(x, y)
}

// asJSON returns the maps and slices to which the JSON encoding of s decodes.
func asJSON(s *Sums) (decoded any, err error) {
	text, err := json.Marshal(s)
	if err != nil {
		return nil, err
	}
	err = json.Unmarshal(text, &decoded)
	return decoded, err
}

package report

import (
	"encoding/csv"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// byteOrderMark makes spreadsheets read the file as UTF-8.
const byteOrderMark = "\ufeff"

// sealedRow is the first cell of the last row, which holds the signed statement instead of a
// record.
const sealedRow = "signed"

// column is a CSV column that shows one field of a record, for people and spreadsheets.
type column struct {
	name string
	of   func(*record.Record) string
}

func columns() []column {
	return []column{
		{"key", func(r *record.Record) string { return keylist.EncodeKey(r.RawKey()) }},
		{"outcome", func(r *record.Record) string { return string(r.Outcome) }},
		{"size", func(r *record.Record) string { return strconv.FormatInt(r.Size, 10) }},
		{"modified", func(r *record.Record) string { return timeText(r.ModTime) }},
		{"class", func(r *record.Record) string { return r.Class }},
		{"reason", func(r *record.Record) string { return r.Reason }},
		{"how", func(r *record.Record) string { return r.How }},
		{"source_checked", func(r *record.Record) string { return r.Source }},
		{"sent_checked", func(r *record.Record) string { return r.Sent }},
		{"lost", func(r *record.Record) string { return strings.Join(r.Lost, "; ") }},
		{"node", func(r *record.Record) string { return r.Node }},
		{"at", func(r *record.Record) string { return timeText(r.At) }},
	}
}

// columnsOf returns the columns of a report in the given statement format.
func columnsOf(format string) []column {
	if format != Format2 {
		return columns()
	}
	entry := func(name string, of func(*record.Entry) string) column {
		return column{name, func(r *record.Record) string {
			if r.Entry == nil {
				return ""
			}
			return of(r.Entry)
		}}
	}
	return append(columns(),
		entry("version_state", func(e *record.Entry) string { return string(e.State) }),
		entry("delete_marker", func(e *record.Entry) string { return strconv.FormatBool(e.Marker) }),
		entry("source_version", func(e *record.Entry) string { return e.SourceID }),
		entry("source_time", func(e *record.Entry) string { return timeText(e.SourceTime) }),
		entry("destination_version", func(e *record.Entry) string { return e.DestinationID }),
		entry("destination_time", func(e *record.Entry) string { return timeText(e.DestinationTime) }),
		entry("lock", func(e *record.Entry) string { return audit.LockText(e.Lock) }),
	)
}

func timeText(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339Nano)
}

// csvEncoder writes a report as CSV.
type csvEncoder struct {
	out     io.Writer
	columns []column
}

func headOf(columns []column) []string {
	head := []string{"n", "hash"}
	for _, c := range columns {
		head = append(head, c.name)
	}
	return append(head, "record")
}

func newCSVEncoder(out io.Writer, columns []column) (*csvEncoder, error) {
	if _, err := io.WriteString(out, byteOrderMark); err != nil {
		return nil, err
	}
	return &csvEncoder{out, columns}, writing(out, appendCells(nil, headOf(columns)))()
}

// appendCells appends a row. Unlike csv.Writer, it also quotes cells that contain a semicolon or a tab.
func appendCells(row []byte, cells []string) []byte {
	for i, text := range cells {
		if i > 0 {
			row = append(row, ',')
		}
		if strings.ContainsAny(text, ",;\t\"\r\n") || strings.HasPrefix(text, " ") {
			text = `"` + strings.ReplaceAll(text, `"`, `""`) + `"`
		}
		row = append(row, text...)
	}
	return append(row, '\n')
}

func (s *csvEncoder) encode(rows []row) func() error {
	text := make([]byte, 0, 2*batchText)
	var cells []string
	for _, line := range rows {
		r, err := record.Decode(line.text)
		if err != nil {
			return failed(err)
		}
		cells = append(cells[:0], strconv.FormatInt(line.n, 10), hex.EncodeToString(line.leaf[:shortHash]))
		for _, c := range s.columns {
			cells = append(cells, textCell(c.of(r)))
		}
		cells = append(cells, jsonCell(string(line.text)))
		text = appendCells(text, cells)
	}
	return writing(s.out, text)
}

func (s *csvEncoder) end(seal *Seal) error {
	text, err := json.Marshal(seal)
	if err != nil {
		return fmt.Errorf("encode seal: %w", err)
	}
	cells := make([]string, len(headOf(s.columns)))
	cells[0], cells[len(cells)-1] = sealedRow, jsonCell(string(text))
	return writing(s.out, appendCells(nil, cells))()
}

// csvRows reads a CSV report.
type csvRows struct {
	in      *csv.Reader
	bound   *boundedReader
	columns []column
}

// boundedReader returns errTooLong after a set number of bytes. Without it, an unclosed quote would
// make the CSV reader load the rest of the file as one row.
type boundedReader struct {
	in   io.Reader
	left int
}

// Read implements io.Reader.
func (b *boundedReader) Read(p []byte) (int, error) {
	if b.left <= 0 {
		return 0, errTooLong
	}
	n, err := b.in.Read(p[:min(len(p), b.left)])
	b.left -= n
	return n, err
}

// maxRowSize is the maximum size of a row, in bytes. A row that consists only of commas takes 24
// times its size in memory.
const maxRowSize = 2 << 20

// read reads one row of at most maxRowSize bytes.
func (c *csvRows) read() ([]string, error) {
	c.bound.left = maxRowSize
	return c.in.Read()
}

func newCSVRows(in io.Reader) (*csvRows, error) {
	b := &boundedReader{in, maxRowSize}
	c := &csvRows{in: csv.NewReader(b), bound: b}
	c.in.ReuseRecord = true
	c.in.FieldsPerRecord = -1
	head, err := c.in.Read()
	for _, format := range []string{Format, Format2} {
		c.columns = columnsOf(format)
		if err == nil && strings.TrimPrefix(strings.Join(head, ","), byteOrderMark) == strings.Join(headOf(c.columns), ",") {
			return c, nil
		}
	}
	return nil, errors.New("the file does not start with the header row of a report")
}

func (c *csvRows) next() (*row, error) {
	cells, err := c.read()
	if _, ok := errors.AsType[*csv.ParseError](err); ok {
		return nil, errNoRecord
	}
	if err != nil {
		return nil, err
	}
	if cells[0] == sealedRow {
		if _, err := c.read(); !errors.Is(err, io.EOF) {
			return nil, errTrailingData
		}
		return nil, io.EOF
	}
	if len(cells) != len(c.columns)+3 {
		return nil, errNoRecord
	}
	n, err := strconv.ParseInt(cells[0], 10, 64)
	if err != nil {
		return nil, errNoRecord
	}
	found := &row{n: n, hash: cells[1], text: []byte(jsonOfCell(cells[len(cells)-1]))}
	r, err := record.Decode(found.text)
	if err != nil {
		return found, nil //nolint:nilerr // the checker reports the malformed record, with its number
	}
	for i, c := range c.columns {
		if !isCellOf(cells[i+2], c.of(r)) {
			found.disagrees = c.name
			break
		}
	}
	return found, nil
}

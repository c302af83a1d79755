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
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/cmd/internal/job"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/transfer"
)

// byteOrderMark has spreadsheets read the text as UTF-8.
const byteOrderMark = "\ufeff"

// sealedRow begins the last row, which has the seal in the place of a record.
const sealedRow = "signed"

// column is one of the columns that a record is spread over, for people and spreadsheets.
type column struct {
	name string
	of   func(*transfer.Record) string
}

func columns() []column {
	return []column{
		{"key", func(r *transfer.Record) string { return transfer.EncodeKey(r.ExactKey()) }},
		{"outcome", func(r *transfer.Record) string { return string(r.Outcome) }},
		{"size", func(r *transfer.Record) string { return strconv.FormatInt(r.Size, 10) }},
		{"modified", func(r *transfer.Record) string { return timeText(r.ModTime) }},
		{"class", func(r *transfer.Record) string { return r.Class }},
		{"reason", func(r *transfer.Record) string { return r.Reason }},
		{"how", func(r *transfer.Record) string { return r.How }},
		{"source_checked", func(r *transfer.Record) string { return r.Source }},
		{"sent_checked", func(r *transfer.Record) string { return r.Sent }},
		{"lost", func(r *transfer.Record) string { return strings.Join(r.Lost, "; ") }},
		{"node", func(r *transfer.Record) string { return r.Node }},
		{"at", func(r *transfer.Record) string { return timeText(r.At) }},
	}
}

func timeText(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339Nano)
}

// cell is a text that every spreadsheet shows as it is. What begins like a formula gets an apostrophe before it.
func cell(text string) string {
	text = term.EscapeControls(text)
	if first, _ := utf8.DecodeRuneInString(text); strings.ContainsRune("=+-@＝＋－＠", first) {
		return "'" + text
	}
	return text
}

// cellsOf spreads a record over the columns.
func cellsOf(r *transfer.Record) (cells []string) {
	for _, c := range columns() {
		cells = append(cells, cell(c.of(r)))
	}
	return cells
}

// csvSheet writes comma-separated values.
type csvSheet struct{ out *csv.Writer }

func headOf() []string {
	head := []string{"n", "hash"}
	for _, c := range columns() {
		head = append(head, c.name)
	}
	return append(head, "record")
}

func newCSVSheet(out io.Writer) (*csvSheet, error) {
	if _, err := io.WriteString(out, byteOrderMark); err != nil {
		return nil, err
	}
	s := &csvSheet{csv.NewWriter(out)}
	return s, s.out.Write(headOf())
}

func (s *csvSheet) add(n int64, leaf hash, text []byte) error {
	r, err := job.DecodeRecord(text)
	if err != nil {
		return err
	}
	cells := append([]string{strconv.FormatInt(n, 10), hex.EncodeToString(leaf[:shortHash])}, cellsOf(r)...)
	return s.out.Write(append(cells, string(text)))
}

func (s *csvSheet) end(seal *Seal) error {
	text, err := json.Marshal(seal)
	if err != nil {
		return fmt.Errorf("encode seal: %w", err)
	}
	cells := make([]string, len(headOf()))
	cells[0], cells[len(cells)-1] = sealedRow, string(text)
	if err := s.out.Write(cells); err != nil {
		return err
	}
	s.out.Flush()
	return s.out.Error()
}

// csvRows reads comma-separated values.
type csvRows struct {
	in    *csv.Reader
	bound *bounded
}

// bounded reads so many bytes and no more: a quote that nobody closes makes one row of all that follows.
type bounded struct {
	in   io.Reader
	left int
}

// Read implements io.Reader.
func (b *bounded) Read(p []byte) (int, error) {
	if b.left <= 0 {
		return 0, errTooLong
	}
	n, err := b.in.Read(p[:min(len(p), b.left)])
	b.left -= n
	return n, err
}

// longestRow bounds a row: one of commas alone takes 24 times as much memory.
const longestRow = 2 << 20

// read reads a row.
func (c *csvRows) read() ([]string, error) {
	c.bound.left = longestRow
	return c.in.Read()
}

func newCSVRows(in io.Reader) (*csvRows, error) {
	b := &bounded{in, longestRow}
	c := &csvRows{csv.NewReader(b), b}
	c.in.ReuseRecord = true
	c.in.FieldsPerRecord = -1
	head, err := c.in.Read()
	if err != nil || strings.TrimPrefix(strings.Join(head, ","), byteOrderMark) != strings.Join(headOf(), ",") {
		return nil, errors.New("it does not begin with the columns of a report")
	}
	return c, nil
}

func (c *csvRows) next() (*row, error) {
	cells, err := c.read()
	var malformed *csv.ParseError
	if errors.As(err, &malformed) {
		return nil, errNoRecord
	}
	if err != nil {
		return nil, err
	}
	if cells[0] == sealedRow {
		if _, err := c.read(); !errors.Is(err, io.EOF) {
			return nil, errBehind
		}
		return nil, io.EOF
	}
	if len(cells) != len(headOf()) {
		return nil, errNoRecord
	}
	n, err := strconv.ParseInt(cells[0], 10, 64)
	if err != nil {
		return nil, errNoRecord
	}
	found := &row{n: n, hash: cells[1], text: []byte(cells[len(cells)-1])}
	r, err := job.DecodeRecord(found.text)
	if err != nil {
		return found, nil //nolint:nilerr // whoever reads the text says so, with its number
	}
	for i, want := range cellsOf(r) {
		if cells[i+2] != want {
			found.disagrees = columns()[i].name
			break
		}
	}
	return found, nil
}

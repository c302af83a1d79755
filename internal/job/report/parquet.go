package report

import (
	"cmp"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/format"

	"github.com/bucketbrigade/brigade/internal/leaf/parquetfooter"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/record"
)

const (
	parquetSeal  = "brigade.report" // the file metadata key that holds the signed statement
	parquetMagic = "PAR1"
	rowBatchSize = 1000
	rowsPerGroup = 50_000 // a row group is buffered in memory until it is written
)

// parquetRow is one record in a Parquet report. All columns use the plain encoding, so that a
// page's declared size bounds its size in memory.
type parquetRow struct {
	N             int64      `parquet:"n,plain"`
	Hash          string     `parquet:"hash,plain"`
	Key           string     `parquet:"key,plain"`
	Outcome       string     `parquet:"outcome,plain"`
	Size          int64      `parquet:"size,plain"`
	Modified      *time.Time `parquet:"modified,optional,plain,timestamp(nanosecond)"`
	Class         string     `parquet:"class,plain"`
	Reason        string     `parquet:"reason,plain"`
	How           string     `parquet:"how,plain"`
	SourceChecked string     `parquet:"source_checked,plain"`
	SentChecked   string     `parquet:"sent_checked,plain"`
	Lost          string     `parquet:"lost,plain"`
	Node          string     `parquet:"node,plain"`
	At            *time.Time `parquet:"at,optional,plain,timestamp(nanosecond)"`
	Record        string     `parquet:"record,plain"`
}

// spread fills the columns that are derived from the record.
func (p *parquetRow) spread(r *record.Record) {
	p.Key, p.Outcome, p.Size, p.Class, p.Reason, p.How = keylist.EncodeKey(r.RawKey()), string(r.Outcome), r.Size, r.Class, r.Reason, r.How
	p.SourceChecked, p.SentChecked, p.Lost, p.Node = r.Source, r.Sent, strings.Join(r.Lost, "; "), r.Node
	p.Modified, p.At = instant(r.ModTime), instant(r.At)
}

// instant returns t in UTC, or nil if t is zero or does not fit in a 64-bit nanosecond timestamp.
func instant(t time.Time) *time.Time {
	if t.IsZero() || t.Year() < 1678 || t.Year() > 2261 {
		return nil
	}
	t = t.UTC()
	return &t
}

// parquetEncoder writes a report as Parquet.
type parquetEncoder struct {
	out  *parquet.GenericWriter[parquetRow]
	rows []parquetRow
}

func newParquetEncoder(out io.Writer) *parquetEncoder {
	return &parquetEncoder{out: parquet.NewGenericWriter[parquetRow](out, parquet.Compression(&parquet.Zstd), parquet.MaxRowsPerRowGroup(rowsPerGroup),
		parquet.SkipPageBounds("record"), parquet.SkipPageBounds("reason"), parquet.SkipPageBounds("lost"))}
}

func (s *parquetEncoder) encode(rows []row) func() error {
	if rows[len(rows)-1].n > parquetfooter.MaxRowGroups*rowsPerGroup {
		return failed(fmt.Errorf("a Parquet report is limited to %d records; use jsonl or csv, which have no limit", parquetfooter.MaxRowGroups*rowsPerGroup))
	}
	lines := make([]parquetRow, len(rows))
	for i, line := range rows {
		r, err := record.Decode(line.text)
		if err != nil {
			return failed(err)
		}
		lines[i] = parquetRow{N: line.n, Hash: hex.EncodeToString(line.leaf[:shortHash]), Record: string(line.text)}
		lines[i].spread(r)
	}
	return func() (err error) {
		for i := 0; i < len(lines) && err == nil; i++ {
			s.rows = append(s.rows, lines[i])
			if len(s.rows) == rowBatchSize {
				err = s.flush()
			}
		}
		return err
	}
}

func (s *parquetEncoder) flush() error {
	if _, err := s.out.Write(s.rows); err != nil {
		return fmt.Errorf("write rows: %w", err)
	}
	s.rows = s.rows[:0]
	return nil
}

func (s *parquetEncoder) end(seal *Seal) error {
	text, err := json.Marshal(seal)
	if err != nil {
		return fmt.Errorf("encode seal: %w", err)
	}
	s.out.SetKeyValueMetadata(parquetSeal, string(text))
	return errors.Join(s.flush(), s.out.Close())
}

// parquetRows reads a Parquet report.
type parquetRows struct {
	in  *parquet.GenericReader[parquetRow]
	row [1]parquetRow // read one at a time, because a forged row can be as large as a page
	end error

	bounds groupBounds
}

// openParquet opens a Parquet report and reads the signed statement from its metadata.
func openParquet(f *os.File, size int64) (o *openedReport, err error) {
	defer catchPanic(&err)
	if err := checkFooter(f, size); err != nil {
		return nil, fmt.Errorf("the Parquet file is corrupt or truncated: %w", err)
	}
	codec, err := newSmallPages()
	if err != nil {
		return nil, err
	}
	in, err := parquet.OpenFile(f, size, parquet.SkipPageIndex(true), parquet.SkipBloomFilters(true), parquet.FileCompressionCodecs(codec))
	if err != nil {
		return nil, fmt.Errorf("the Parquet file is corrupt or truncated: %w", err)
	}
	if err := checkPages(f, in.Metadata()); err != nil {
		return nil, fmt.Errorf("the Parquet file is corrupt: %w", err)
	}
	schema := parquet.SchemaOf(parquetRow{})
	// Reject any other schema, because readers would assume that the signature covers an added
	// column.
	if !parquet.EqualNodes(schema, in.Schema()) {
		return nil, fmt.Errorf("the Parquet file is corrupt: %w", errForeignFile)
	}
	o = &openedReport{}
	if text, ok := in.Lookup(parquetSeal); ok {
		o.seal, _ = decodeSeal(text) // a nil seal is reported as a missing signature
	}
	o.rows = &parquetRows{in: parquet.NewGenericReader[parquetRow](in), bounds: groupBounds{schema: schema, groups: in.Metadata().RowGroups}}
	return o, nil
}

// catchPanic converts a panic into an error. The Parquet library panics on some malformed files.
func catchPanic(err *error) {
	if p := recover(); p != nil {
		*err = fmt.Errorf("the Parquet file is corrupt: %v", p)
	}
}

func (p *parquetRows) next() (_ *row, err error) {
	defer catchPanic(&err)
	if p.end != nil {
		return nil, p.end
	}
	var n int
	if n, p.end = p.in.Read(p.row[:]); n == 0 {
		return nil, cmp.Or(p.end, io.ErrNoProgress)
	}
	line := &p.row[0]
	found := &row{n: line.N, hash: line.Hash, text: []byte(line.Record), disagrees: p.bounds.excluding(line)}
	r, err := record.Decode(found.text)
	if err != nil {
		return found, nil //nolint:nilerr // the checker reports the malformed record, with its number
	}
	want := parquetRow{N: line.N, Hash: line.Hash, Record: line.Record}
	want.spread(r)
	found.disagrees = cmp.Or(line.differing(&want), found.disagrees)
	return found, nil
}

// differing returns the name of the first column in which p and q differ, or "" if they match.
func (p *parquetRow) differing(q *parquetRow) string {
	same := func(a, b *time.Time) bool { return a == nil && b == nil || a != nil && b != nil && a.Equal(*b) }
	for _, c := range []struct {
		name string
		same bool
	}{
		{"key", p.Key == q.Key}, {"outcome", p.Outcome == q.Outcome}, {"size", p.Size == q.Size}, {"modified", same(p.Modified, q.Modified)},
		{"class", p.Class == q.Class}, {"reason", p.Reason == q.Reason}, {"how", p.How == q.How}, {"source_checked", p.SourceChecked == q.SourceChecked},
		{"sent_checked", p.SentChecked == q.SentChecked}, {"lost", p.Lost == q.Lost}, {"node", p.Node == q.Node}, {"at", same(p.At, q.At)},
	} {
		if !c.same {
			return c.name
		}
	}
	return ""
}

// groupBounds checks rows against the minimum and maximum values that the footer declares for their
// row group. Query engines use these statistics to skip groups, so forging them could hide records,
// such as all failures, without modifying any.
type groupBounds struct {
	schema *parquet.Schema
	groups []format.RowGroup // the current group and those after it
	read   int64             // rows read from the current group
	values parquet.Row
}

// excluding must be called for each row in order. It returns the name of the first column whose
// statistics exclude the row, or "".
func (g *groupBounds) excluding(row *parquetRow) string {
	for g.read >= g.groups[0].NumRows {
		g.groups, g.read = g.groups[1:], 0
	}
	g.read++
	g.values = g.schema.Deconstruct(g.values[:0], row)
	for i, field := range g.schema.Fields() {
		value, stated := g.values[i], &g.groups[0].Columns[i].MetaData.Statistics
		if value.IsNull() {
			continue
		}
		compare := func(bound []byte) int {
			if bound == nil {
				return 0
			}
			return field.Type().Compare(value, value.Kind().Value(bound))
		}
		allNull := stated.NullCount >= g.groups[0].NumRows
		if allNull || compare(stated.MinValue) < 0 || compare(stated.MaxValue) > 0 || compare(stated.Min) < 0 || compare(stated.Max) > 0 {
			return field.Name()
		}
	}
	return ""
}

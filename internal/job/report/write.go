package report

import (
	"bufio"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
)

// The report formats.
const (
	JSONLines = "jsonl"
	CSV       = "csv"
	Parquet   = "parquet"
	HTML      = "html" // totals and charts for people to read, without the records
)

// Formats returns the names of all report formats.
func Formats() []string { return []string{JSONLines, CSV, Parquet, HTML} }

// IsFormat reports whether format is the name of a report format.
func IsFormat(format string) bool { return slices.Contains(Formats(), format) }

// FormatOf returns the format that matches a file name's extension, or "" if none does.
func FormatOf(name string) string {
	for _, f := range Formats() {
		if strings.HasSuffix(strings.ToLower(name), "."+f) {
			return f
		}
	}
	return ""
}

// encoder writes a report in one format.
type encoder interface {
	encode(rows []row) (write func() error) // implements batches.work
	end(seal *Seal) error
}

func newEncoder(format string, s *Statement, out io.Writer) (encoder, error) {
	switch format {
	case JSONLines:
		return &lineEncoder{out}, nil
	case CSV:
		return newCSVEncoder(out, columnsOf(s.Format))
	case Parquet:
		return newParquetEncoder(out), nil
	case HTML:
		return &pageEncoder{out}, nil
	}
	return nil, fmt.Errorf("unknown format %q", format)
}

// ErrMoved means that the records changed between signing the statement and writing the report.
var ErrMoved = errors.New("the records changed after they were signed, because the job made progress or a node went down; try again")

// Write atomically writes the collected records and their signed statement to the named file. It
// returns ErrMoved if the records do not match the statement.
func (c *Collector) Write(ctx context.Context, name, format string, seal *Seal) error {
	s, err := seal.Open()
	if err != nil {
		return err
	}
	return c.write(ctx, name, format, s, func(t *Tree) (*Seal, error) {
		if t.Root() != s.Root {
			return nil, ErrMoved
		}
		return seal, nil
	})
}

// write implements Write. It calls sign once it has written the records.
func (c *Collector) write(ctx context.Context, name, format string, s *Statement, sign func(*Tree) (*Seal, error)) error {
	return fsutil.WriteStream(name, func(out io.Writer) error {
		w, err := newEncoder(format, s, out)
		if err != nil {
			return err
		}
		rows := batches{work: w.encode}
		t, err := c.each(ctx, func(r row) error {
			c.report("writing", r.n)
			return rows.add(r)
		})
		if err == nil {
			err = rows.flush()
		}
		if err != nil {
			return err
		}
		seal, err := sign(t)
		if err != nil {
			return err
		}
		return w.end(seal)
	})
}

// writing returns a result of batches.work that writes text to out.
func writing(out io.Writer, text []byte) func() error {
	return func() error {
		_, err := out.Write(text)
		return err
	}
}

// Fixed parts of a JSONL report, which has one line per record followed by a line with the signed
// statement.
const (
	lineStart  = `{"n":`
	lineHash   = `,"hash":"`
	lineRecord = `","record":`
	sealStart  = `{"signed":`
)

// lineEncoder writes a report as JSONL.
type lineEncoder struct{ out io.Writer }

func (l *lineEncoder) encode(rows []row) func() error {
	text := make([]byte, 0, batchText+64*len(rows))
	for _, r := range rows {
		text = strconv.AppendInt(append(text, lineStart...), r.n, 10)
		text = hex.AppendEncode(append(text, lineHash...), r.leaf[:shortHash])
		text = append(append(append(text, lineRecord...), r.text...), "}\n"...)
	}
	return writing(l.out, text)
}

func (l *lineEncoder) end(seal *Seal) error {
	return display.NewJSONEncoder(l.out).Encode(struct {
		Signed *Seal `json:"signed"`
	}{seal})
}

// row is a record in a report.
type row struct {
	n    int64
	leaf hash
	hash string // the truncated leaf hash that was read, in hex
	text []byte
	// disagrees is the name of a column that does not match the record, or "".
	disagrees string
}

// lineRows reads a JSONL report.
type lineRows struct{ in *bufio.Reader }

func (l *lineRows) next() (*row, error) {
	line, err := readLine(l.in)
	if err != nil {
		return nil, err
	}
	if strings.HasPrefix(line, sealStart) {
		return nil, l.end()
	}
	rest, ok := strings.CutPrefix(line, lineStart)
	n, rest, ok2 := strings.Cut(rest, lineHash)
	short, rest, ok3 := strings.Cut(rest, lineRecord)
	text, ok4 := strings.CutSuffix(rest, "}")
	number, err := strconv.ParseInt(n, 10, 64)
	if !ok || !ok2 || !ok3 || !ok4 || err != nil {
		return nil, errNoRecord
	}
	return &row{n: number, hash: short, text: []byte(text)}, nil
}

// end checks that the signed statement is the last line, because anything after it would be
// unsigned.
func (l *lineRows) end() error {
	for {
		line, err := readLine(l.in)
		if err != nil {
			return err
		}
		if strings.TrimSpace(line) != "" {
			return errTrailingData
		}
	}
}

// errTrailingData means that a report has data after its signed statement.
var errTrailingData = errors.New("data was appended after the signed summary")

// errNoRecord means that a line is not a valid record.
var errNoRecord = errors.New("is not a valid record")

// maxLineSize is the maximum length of a line in a report, in bytes.
const maxLineSize = tailBytes

var errTooLong = errors.New("a line is too long for a valid report")

// readLine reads one line and strips its line ending.
func readLine(in *bufio.Reader) (string, error) {
	var line []byte
	for {
		part, err := in.ReadSlice('\n')
		line = append(line, part...)
		if errors.Is(err, bufio.ErrBufferFull) {
			if len(line) >= maxLineSize {
				return "", errTooLong
			}
			continue
		}
		if errors.Is(err, io.EOF) && len(line) > 0 {
			err = nil
		}
		return strings.TrimRight(string(line), "\r\n"), err
	}
}

func decodeSeal(text string) (*Seal, error) {
	var s Seal
	if err := json.Unmarshal([]byte(text), &s); err != nil {
		return nil, fmt.Errorf("cannot read the signed summary: %w", err)
	}
	return &s, nil
}

// WriteImportIn writes the report of a local job in one of the Languages, signed with the job's own key.
// progress may be nil.
func WriteImportIn(
	ctx context.Context, state job.ImportState, spec fsm.Spec, file, format, lang string, progress Progress,
) (*Seal, error) {
	check, err := localCheck(state)
	if err != nil {
		return nil, err
	}
	sealer, err := job.LoadSealer(state.KeyFile)
	if err != nil {
		return nil, err
	}
	about := About(state.Job, spec)
	records := NewSummary(&about)
	defer records.Close()
	records.Progress, records.texts = progress, format != HTML
	if format == HTML && audit.IsLarge(state.Job) {
		records.skipRoot()
	}
	missing, err := records.read(ctx, &about, state.Pass())
	if err != nil {
		return nil, err
	}
	about.AddMissing(&missing)
	var seal *Seal
	sign := func(t *Tree) (_ *Seal, err error) {
		if err := records.complete(&about, t); err != nil {
			return nil, err
		}
		about.AddMigration(state.Job, spec, state.Buckets, check, job.LocalFlags(state.StateDir)...)
		seal, err = Sign(&about, sealer)
		return seal, err
	}
	if format != HTML {
		err := records.write(ctx, file, format, &about, sign)
		return seal, err
	}
	t, err := records.each(ctx, func(row) error { return nil })
	if err == nil {
		_, err = sign(t)
	}
	if err != nil {
		return nil, err
	}
	return seal, seal.WritePageIn(file, lang)
}

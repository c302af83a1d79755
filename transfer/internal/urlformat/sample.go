package urlformat

import (
	"encoding/csv"
	"errors"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/listformat"
)

// Limits on the sample from which the form is chosen.
const (
	sampleLines = 500 // without comments and blank lines
	sampleBytes = 1 << 20
)

// sampleOf returns the first lines that are not blank, comments or options of aria2.
func sampleOf(lines *lineSource) (sample []line) {
	const lineCost = 16 // bounds the number of empty lines
	for i, size := 0, 0; len(sample) < sampleLines && size < sampleBytes; i++ {
		l, ok := lines.peek(i)
		if !ok {
			break
		}
		size += len(l.text) + lineCost
		_, _, isOption := cutAria2Option(l.text)
		if l.problem == nil && !isOption && kindOf(l) == listformat.Entry {
			sample = append(sample, l)
		}
	}
	return sample
}

// sampleRow is a line of the sample, split into cells.
type sampleRow struct {
	line
	cells []string
}

// grid is the sample as it appears with one separator.
type grid struct {
	separator string
	rows      []sampleRow // those with a URL in some cell
	above     []sampleRow // those that may be the header or a title
	header    sampleRow   // the zero value if there is none
	width     int         // the number of cells in the header, or in most rows
}

func newGrid(sample []line, separator string, o *Options) *grid {
	const maxTitleLines = 20
	g := &grid{separator: separator}
	for i, row := range splitSample(sample, separator) {
		cells := row.cells
		switch {
		case slices.ContainsFunc(cells, isURL):
			g.rows = append(g.rows, row)
		case !slices.ContainsFunc(cells, isFilled):
		case len(g.rows) == 0 && i <= maxTitleLines:
			g.above = append(g.above, row)
		}
	}
	widths := map[int]int{}
	for _, row := range g.rows {
		n := len(row.cells)
		widths[n]++
		if widths[n] > widths[g.width] || widths[n] == widths[g.width] && n < g.width {
			g.width = n
		}
	}
	g.header = g.findHeader(o)
	if g.hasHeader() {
		g.width = len(g.header.cells)
	}
	return g
}

func splitSample(sample []line, separator string) (rows []sampleRow) {
	s := newSplitter(separator)
	peek := func(i int) (line, bool) {
		if i >= len(sample) {
			return line{}, false
		}
		return sample[i], true
	}
	for len(sample) > 0 {
		l := sample[0]
		sample = sample[1:]
		cells, err := s.split(l.text)
		if errors.Is(err, csv.ErrQuote) {
			row, further := s.joinLines(l.text, peek, func(text string) bool { return strings.Contains(text, "://") })
			sample = sample[further:]
			cells, _ = s.split(row)
		}
		rows = append(rows, sampleRow{l, slices.Clone(cells)})
	}
	return rows
}

// hasHeadings reports whether the separator divides the header.
func (g *grid) hasHeadings() bool { return g.hasHeader() && g.width > 1 }

func (g *grid) hasHeader() bool { return g.header.number > 0 }

// findHeader returns the row above the URLs that has the most known headings. If none has any, the
// last row is the header if it looks like one.
func (g *grid) findHeader(o *Options) (header sampleRow) {
	columns := g.urlColumns()
	if len(columns) == 0 || len(g.above) == 0 {
		return header
	}
	most := 1
	for _, row := range g.above {
		known := count(row.cells, o.isKnownHeading)
		if known >= most && len(row.cells) > columns[0] {
			header, most = row, known
		}
	}
	last := g.above[len(g.above)-1]
	switch {
	case header.number > 0:
		return header
	case len(last.cells) != g.width, count(last.cells, mayBeHeading) < g.width:
		return sampleRow{}
	case !isFilled(cellAt(last.cells, columns[0])):
		return sampleRow{}
	case g.width == 1 && countWords(last.text) > 1: // It is more likely to be a bad line.
		return sampleRow{}
	}
	return last
}

// values returns the cells of a column that are not empty.
func (g *grid) values(column int) (values []string) {
	for _, row := range g.rows {
		if cell := cellAt(row.cells, column); isFilled(cell) {
			values = append(values, cell)
		}
	}
	return values
}

// urlColumns returns the columns that hold URLs.
func (g *grid) urlColumns() (columns []int) {
	for column := range g.width {
		if mostly(g.values(column), isURL) {
			columns = append(columns, column)
		}
	}
	return columns
}

// filledColumns returns the columns that have a value in some row.
func (g *grid) filledColumns() (columns []int) {
	for column := range g.width {
		if len(g.values(column)) > 0 {
			columns = append(columns, column)
		}
	}
	return columns
}

// startsWithURLs reports whether most rows have a URL as their first filled cell.
func (g *grid) startsWithURLs() bool {
	return mostly(g.rows, func(row sampleRow) bool { return isURL(row.cells[slices.IndexFunc(row.cells, isFilled)]) })
}

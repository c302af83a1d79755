package urlformat

import (
	"encoding/csv"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/listformat"
)

// tableForm reads rows whose columns are known.
type tableForm struct {
	*splitter
	columns [roles]int // the 0-based column for each role, or -1
	width   int        // the number of cells in the header, or in most rows
	header  line       // the zero value if there is none
}

func (t *tableForm) read(c *converter) error {
	for l := range c.lines.all() {
		cells, err := t.split(l.text)
		further := 0
		if errors.Is(err, csv.ErrQuote) {
			l.text, further = t.joinLines(l.text, c.lines.peek, t.resemblesRow)
			cells, _ = t.split(l.text)
		}
		e := entry{number: l.number, kind: t.kindOf(l, cells), problem: l.problem}
		if e.isUsable() {
			t.parse(&e, l.text, cells)
		}
		if err := c.emit(&e); err != nil {
			return err
		}
		for range further {
			next, _ := c.lines.take()
			if err := c.emit(&entry{number: next.number, kind: listformat.Continued}); err != nil {
				return err
			}
		}
	}
	return nil
}

// resemblesRow reports whether a line has a URL where a row would, if its quotes are ordinary text.
func (t *tableForm) resemblesRow(text string) bool {
	cells := t.splitLiterally(text)
	if len(cells) < max(t.columns[roleURL]+1, min(2, t.width)) {
		return false
	}
	// Separators within quotes may shift the column.
	return slices.ContainsFunc(cells[t.columns[roleURL]:], func(cell string) bool { return isURL(strings.TrimLeft(cell, `" `)) })
}

func (t *tableForm) kindOf(l line, cells []string) listformat.Kind {
	switch {
	case l.problem != nil:
		return listformat.Entry
	case !slices.ContainsFunc(cells, isFilled):
		return listformat.Blank
	case l.text == t.header.text: // Concatenated files repeat the header.
		return listformat.Header
	case kindOf(l) == listformat.Comment && l.number < t.header.number:
		return listformat.Comment
	case isURL(cellAt(cells, t.columns[roleURL])): // A caption may start with "#".
		return listformat.Entry
	case kindOf(l) == listformat.Comment && !isFormulaError(cellAt(cells, 0)):
		return listformat.Comment
	case l.number < t.header.number: // It is a title.
		return listformat.Header
	}
	return listformat.Entry
}

// isFormulaError reports whether a cell is what a spreadsheet exports for a formula that failed.
func isFormulaError(cell string) bool {
	return slices.Contains([]string{"#N/A", "#REF!", "#VALUE!", "#NAME?", "#DIV/0!", "#NUM!", "#NULL!"}, cell)
}

func (t *tableForm) parse(e *entry, row string, cells []string) {
	at := t.columns[roleURL]
	e.url, e.key = cellAt(cells, at), cellAt(cells, t.columns[roleKey])
	e.size, e.digest = cellAt(cells, t.columns[roleSize]), cellAt(cells, t.columns[roleDigest])
	if key := trimKey(e.key, e.url); key != e.key && !strings.Contains(row, `"`+e.key+`"`) {
		e.key = key
	}
	if strings.ContainsAny(bare(e.url), "\t\n") {
		e.url, e.problem = "", errors.New("the URL contains a tab or line break; check the row's quotes")
	}
	if t.separator == "\t" || len(cells) <= t.width || !slices.ContainsFunc(cells[t.width:], isFilled) {
		return
	}
	// A cell contains the separator, but has no quotes.
	switch {
	case at == t.width-1 && !strings.Contains(row, `"`):
		e.url = strings.Join(cells[at:], t.separator)
	case namesFile(e.url) && !strings.Contains(e.url, "?") && slices.Max(t.columns[:]) == at:
		// The URL is complete, and the cells after it are not used.
	default:
		e.url = ""
		e.problem = fmt.Errorf("the row has more than %d cells; put a cell that contains %q in double quotes", t.width, t.separator)
	}
}

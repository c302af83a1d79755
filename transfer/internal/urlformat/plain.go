package urlformat

import (
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/listformat"
)

// plainColumns is the number of columns in Brigade's own format: URL, key, size and digest.
const plainColumns = 4

// maxHeld is the number of lines after a URL within which its options must end.
const maxHeld = 1000

// plainForm reads lines that start with a URL. It may be followed by Brigade's columns or by mirrors,
// separated by tabs, and by aria2's options on the next lines. They are one form, because a list may
// have its first key or option anywhere.
type plainForm struct {
	verbatim bool // the list starts with "# keys"

	held    []entry // the last URL and the lines after it, which wait for further options
	cells   []string
	mirrors int64 // the number of lines with mirrors
	aria2   aria2Options
}

func (f *plainForm) read(c *converter) error {
	for l := range c.lines.all() {
		e := f.parse(l)
		// A damaged line among the options does not separate the later ones from their URL.
		isIndented := strings.IndexAny(l.text, blanks) == 0
		startsEntry := e.kind == listformat.Entry && (!isIndented || isURL(e.url))
		if startsEntry || len(f.held) == maxHeld {
			if err := f.release(c); err != nil {
				return err
			}
		}
		f.held = append(f.held, e)
	}
	if f.mirrors > 0 {
		c.warnf("only the first URL of a line is used; lines with mirrors: %d", f.mirrors)
	}
	f.aria2.warn(c)
	return f.release(c)
}

func (f *plainForm) release(c *converter) error {
	for i := range f.held {
		if err := c.emit(&f.held[i]); err != nil {
			return err
		}
	}
	f.held = f.held[:0]
	return nil
}

// parse returns the entry for a line. If the line is an option, parse applies it to the held URL.
func (f *plainForm) parse(l line) entry {
	e := entry{number: l.number, kind: kindOf(l), problem: l.problem}
	if !e.isUsable() {
		return e
	}
	name, value, isOption := cutAria2Option(l.text)
	switch {
	case !isOption:
		f.parseCells(&e, strings.TrimLeft(l.text, blanks))
	case len(f.held) == 0 || f.held[0].kind != listformat.Entry:
		e.problem = errors.New("the option does not follow a URL; put it below the URL that it belongs to")
	default:
		e.kind = listformat.Continued
		f.aria2.apply(&f.held[0], name, value)
	}
	return e
}

func (f *plainForm) parseCells(e *entry, text string) {
	f.cells = slices.AppendSeq(f.cells[:0], strings.SplitSeq(text, "\t"))
	// Only programs write empty columns at the end, as Brigade does for a repair, and they mean every
	// character of a key.
	literal := f.verbatim || len(f.cells) == plainColumns && f.cells[2] == strings.TrimSpace(f.cells[2])
	for len(f.cells) < plainColumns {
		f.cells = append(f.cells, "")
	}
	cells := f.cells
	e.url, _ = unquote(cells[0])
	if !isURL(e.url) && startsWithHost(e.url) {
		e.url = "http://" + e.url // as wget does
	}
	key, quoted := unquote(cells[1])
	if isURL(key) && !f.verbatim {
		f.mirrors++
		if i := slices.IndexFunc(cells, isWebURL); i > 0 && !isWebURL(e.url) {
			e.url = cells[i]
		}
		return
	}
	if slices.ContainsFunc(cells[plainColumns:], isFilled) {
		e.problem = fmt.Errorf("too many columns (%d); expected URL, KEY, SIZE and MD5, separated by tabs", len(cells))
	}
	e.size, _ = unquote(cells[2])
	e.digest, _ = unquote(cells[3])
	encoded, isEncoded := strings.CutPrefix(cells[1], `\b64:`)
	switch {
	case isEncoded:
		raw, err := base64.StdEncoding.DecodeString(encoded)
		if err != nil {
			e.problem = fmt.Errorf("invalid base64 after \\b64: %w", err)
		}
		e.key, e.rawKey = string(raw), true
	case f.verbatim:
		e.key = cells[1]
	case quoted, literal:
		e.key = key
	default:
		e.key = trimKey(key, e.url)
	}
}

func isFilled(cell string) bool { return strings.TrimSpace(cell) != "" }

// unquote returns the text of a cell that a spreadsheet may have put in quotes.
func unquote(cell string) (text string, quoted bool) {
	inner := strings.Trim(cell, " ")
	if len(inner) < 2 || inner[0] != '"' || inner[len(inner)-1] != '"' {
		return cell, false
	}
	inner = inner[1 : len(inner)-1]
	if strings.Contains(strings.ReplaceAll(inner, `""`, ""), `"`) {
		return cell, false
	}
	return strings.ReplaceAll(inner, `""`, `"`), true
}

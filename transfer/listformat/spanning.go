package listformat

import (
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// Two stray quotes in different rows form a valid quoted cell, which swallows the rows between
// them. A cell with line breaks has the same syntax, so this file uses the content to distinguish
// the two cases.

// spanVerdict classifies a row that spans several lines.
type spanVerdict int

const (
	oneRow      spanVerdict = iota // no other row can be hidden in the row
	maybeRows                      // the row is accepted with a warning
	severalRows                    // the row is rejected
)

// fileName matches text that has an extension or a directory.
var fileName = lazyre.New(`\S\.[A-Za-z]\w{0,7}$|^\S+/`)

// judgeSpan classifies the row that was split into cells from the given lines.
func (t *table) judgeSpan(cells []cell, lines []string) spanVerdict {
	spansWith := func(text string) bool {
		return slices.ContainsFunc(cells, func(c cell) bool {
			return strings.Contains(c.text, "\n") && strings.Contains(c.text, text)
		})
	}
	switch {
	case !spansWith(t.separator) && len(cells) <= len(t.names):
		return oneRow
	case spansWith(`"`): // The writer doubled the inner quotes, so the quoting is deliberate.
		return maybeRows
	}
	// Tabs are rare within a cell and commas are not, so TSV needs less evidence.
	tabs := t.separator == "\t"
	complete, named := 0, 0
	for _, line := range lines {
		isComplete, isNamed := t.resemblesRow(line)
		if isComplete {
			complete++
		}
		if isNamed && (isComplete || tabs) {
			named++
		}
	}
	if named > 1 || complete > 1 && (tabs || named == 0) {
		return severalRows
	}
	return maybeRows
}

// resemblesRow reads line as if its quotes were ordinary text. The result complete is true if its
// cells fit the header. The result named is true if it has a file name where the header
// expects one.
func (t *table) resemblesRow(line string) (complete, named bool) {
	cells := strings.Split(line, t.separator)
	first := t.columns["key"]
	if len(cells) < 2 || first >= len(cells) {
		return false, false
	}
	text := func(i int) string { return strings.Trim(cells[i], `" `) }
	isSize := func(i int) bool { return i < len(cells) && text(i) != "" && strings.Trim(text(i), "0123456789") == "" }
	size, sized := t.columns["size"]
	extra := len(cells) - len(t.names)
	named = fileName.MatchString(text(first))
	switch {
	case text(first) == "":
	case t.separator != "\t" && strings.HasPrefix(cells[1], " ") && !strings.HasPrefix(t.names[1].text, " "):
		// a comma followed by a space suggests prose
	case sized && (isSize(size) || extra > 0 && isSize(size+extra)):
		complete = true
	case extra == 0:
		complete = !sized || text(size) == "" || t.separator == "\t" || named
	}
	return complete, named
}

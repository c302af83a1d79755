package urlformat

import (
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/listformat"
)

// googleHeader is the first line of a list for Google's Storage Transfer Service
// (https://cloud.google.com/storage-transfer/docs/create-url-list).
const googleHeader = "TsvHttpData-1.0"

// detect chooses the list's form.
func (c *converter) detect() (form, error) {
	sample := sampleOf(c.lines)
	first, _ := c.lines.peek(0)
	switch {
	case strings.Contains(first.text, "\x00"), len(sample) > 0 && mostly(sample, hasNUL):
		return nil, refuse(1, "the list has NUL bytes, so it is not plain UTF-8 text; "+
			"for UTF-16 without a byte order mark, add the option list_encoding=utf-16le")
	case c.options.cut != cutForm{}:
		return c.options.cut, nil
	case listformat.IsVerbatim(first.text):
		return &plainForm{verbatim: true}, nil
	case len(sample) == 0, c.options.columns[roleURL] == wholeLine:
		return &plainForm{}, nil
	case strings.TrimSpace(sample[0].text) == googleHeader:
		columns := [roles]int{roleURL: 0, roleKey: -1, roleSize: 1, roleDigest: 2}
		return &tableForm{splitter: newSplitter("\t"), columns: columns, width: 3, header: sample[0]}, nil
	}
	g, err := c.findTable(sample)
	if g == nil || err != nil {
		return &plainForm{}, err
	}
	return c.chooseColumns(g)
}

func hasNUL(l line) bool { return strings.Contains(l.text, "\x00") }

// findTable returns the sample as a table, or nil if the list has the plain form.
func (c *converter) findTable(sample []line) (*grid, error) {
	tabs := newGrid(sample, "\t", &c.options)
	separated := []*grid{newGrid(sample, ",", &c.options), newGrid(sample, ";", &c.options)}
	if separated[1].score() > separated[0].score() {
		slices.Reverse(separated)
	}
	switch {
	case tabs.hasHeadings():
		return tabs, nil
	case separated[0].hasHeadings():
		return separated[0], nil
	case len(tabs.filledColumns()) > 1:
		return c.tabTable(tabs)
	}
	for _, g := range separated {
		if g.width > 1 && c.separates(g, tabs) {
			return g, nil
		}
	}
	// These are more common within URLs than between columns.
	for _, separator := range []string{"|", " "} {
		g := newGrid(sample, separator, &c.options)
		requested := c.options.choosesColumns() && !tabs.hasHeader()
		if g.width > 1 && (requested || hasURLsInside(g, tabs)) {
			return g, nil
		}
	}
	for _, g := range separated {
		if mayHaveSecondColumn(g) && !tabs.hasHeader() {
			c.warnf("every %q is read as part of a URL; if it separates columns, add the option url_column=1, "+
				"and otherwise url_column=line", g.separator)
		}
	}
	if tabs.hasHeader() || c.options.choosesColumns() && len(tabs.rows) > 0 {
		return tabs, nil
	}
	return nil, nil
}

// score is higher for the separator that is more likely to be the table's.
func (g *grid) score() int {
	n := count(g.rows, func(row sampleRow) bool { return len(row.cells) > 1 })
	if g.hasHeadings() {
		n += sampleLines
	}
	return n
}

// separates reports whether the comma or semicolon of g separates columns. It may also be part of
// the URLs in a plain list, which is whole.
func (c *converter) separates(g, whole *grid) bool {
	switch {
	case whole.hasHeader():
		return false
	case c.options.choosesColumns(), hasURLsInside(g, whole), mostly(g.rows, endsAfterFirstCell):
		return true
	case mostly(g.rows, hasNameAfterQuery):
		c.warnf("the text after %q is read as another column; if it is part of the URL, add the option url_column=line",
			g.separator)
		return true
	}
	return false
}

// hasURLsInside reports whether most of the lines in which g finds a URL do not start with it.
func hasURLsInside(g, whole *grid) bool { return 2*len(whole.rows) < len(g.rows) }

// endsAfterFirstCell reports whether the URL in a row's first cell is clearly complete.
func endsAfterFirstCell(row sampleRow) bool {
	switch {
	case len(row.cells) < 2:
		return false
	case strings.HasPrefix(row.text, `"`), strings.HasSuffix(row.text, `"`):
		return true
	case strings.Contains(row.cells[0], "?"):
		return strings.Contains(strings.TrimSpace(row.text[len(row.cells[0]):]), " ")
	}
	return namesFile(row.cells[0]) && !strings.Contains(row.cells[1], "=") // as in a.jpg;jsessionid=1
}

// hasNameAfterQuery reports whether a row is a URL with a query, and then a file name.
func hasNameAfterQuery(row sampleRow) bool {
	name := cellAt(row.cells, 1)
	return strings.Contains(row.cells[0], "?") && isFileName(name) && !strings.ContainsAny(name, "=&")
}

// mayHaveSecondColumn reports whether every line ends in a separator and a value of its own.
func mayHaveSecondColumn(g *grid) bool {
	values := g.values(1)
	inURL := func(cell string) bool { return strings.ContainsAny(cell, "/=&?") }
	if g.width != 2 || len(values) < len(g.rows) || slices.ContainsFunc(values, inURL) {
		return false
	}
	return len(values) > 1 && countDistinct(values) == len(values)
}

func countDistinct(values []string) int {
	return len(slices.Compact(slices.Sorted(slices.Values(values))))
}

// tabTable returns g, or nil if its rows have Brigade's own columns or mirrors.
func (c *converter) tabTable(g *grid) (*grid, error) {
	if g.hasHeader() || c.options.choosesColumns() || !g.startsWithURLs() {
		return g, nil
	}
	second := g.values(1)
	allHold := func(column int, like func(string) bool) bool {
		values := g.values(column)
		return len(values) == 0 || mostly(values, like)
	}
	switch {
	case mostly(second, isURL):
		return nil, nil
	case len(g.values(plainColumns)) > len(g.rows)/2, !allHold(2, isSize), !allHold(3, isDigest):
		return g, nil
	case g.width == plainColumns, c.options.columns[roleKey] == noColumn:
		return nil, nil
	case mostly(second, isProse), areLabels(second):
		return g, nil
	case g.width == 2:
		return nil, checkSecondColumn(g)
	}
	return nil, nil
}

// isProse reports whether a cell looks like a caption.
func isProse(cell string) bool {
	words := strings.Fields(cell)
	switch {
	case isFileName(cell), len(words) == 0:
		return false
	case strings.ContainsAny(cell, "，。"): // Chinese has no spaces.
		return true
	}
	return len(words) > 1 && !strings.Contains(words[0], "/")
}

// areLabels reports whether the values repeat too often to be names.
func areLabels(values []string) bool {
	const enough = 4
	return len(values) >= enough && 2*countDistinct(values) <= len(values) && !mostly(values, isFileName)
}

// checkSecondColumn refuses a list of two columns if the second is as likely to be a size or an MD5
// as a key.
func checkSecondColumn(g *grid) error {
	all := func(like func(address, value string) bool) bool {
		return !slices.ContainsFunc(g.rows, func(row sampleRow) bool {
			address, value := row.cells[0], cellAt(row.cells, 1)
			// If the URL has no file name, or contains the value, the value may well be meant as the key.
			return !namesFile(address) || !like(address, value)
		})
	}
	isMD5 := func(address, value string) bool {
		return len(value) == 32 && isDigest(value) && !strings.Contains(address, value)
	}
	// Applications often name uploads with a version 4 UUID. One MD5 in 64 looks like one.
	isUUID := func(_, value string) bool { return value[12] == '4' && strings.ContainsAny(value[16:17], "89abAB") }
	switch {
	case all(isMD5) && !all(isUUID):
		return refuse(g.rows[0].number, "the second column may be an MD5 or a key; add the option md5_column=2 or key_column=2")
	case all(func(_, value string) bool { return isNumber(value) && len(value) < 20 }):
		return refuse(g.rows[0].number, "the second column may be a size or a key; "+
			"add the option size_column=2 or key_column=2, or key_column=none to ignore it")
	}
	return nil
}

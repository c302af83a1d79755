package urlformat

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/transfer/listformat"
)

// chooseColumns gives each role a column of the table, and warns about the others.
func (c *converter) chooseColumns(g *grid) (*tableForm, error) {
	if !utf8.ValidString(g.header.text) { // It may have a heading that is known in another encoding.
		return nil, listformat.EncodingError(g.header.number)
	}
	t := &tableForm{splitter: newSplitter(g.separator), width: g.width, header: g.header.line}
	for r := range roles {
		column, err := g.chosenColumn(r, c.options.columns[r])
		if err != nil {
			return nil, err
		}
		t.columns[r] = column
	}
	main := g.mainURLColumn()
	if t.columns[roleURL] < 0 {
		t.columns[roleURL] = main
	}
	if t.columns[roleURL] < 0 {
		return nil, refuse(g.rows[0].number, "cannot tell which column has the URLs to download: %s; "+
			"choose one with the option url_column=HEADING or url_column=NUMBER", g.describe(g.urlColumns()))
	}
	unused := func() []int {
		return slices.DeleteFunc(g.filledColumns(), func(column int) bool { return slices.Contains(t.columns[:], column) })
	}
	for _, r := range []role{roleKey, roleSize, roleDigest} {
		// With several URLs in a row, the size and the checksum describe only one of them.
		applies := r == roleKey || t.columns[roleURL] == main
		if c.options.columns[r] == "" && applies {
			t.columns[r] = g.knownColumn(r, unused())
		}
	}
	mayFindKey := c.options.columns[roleKey] == "" && t.columns[roleKey] < 0 && len(g.filledColumns()) == 2
	if other := unused(); mayFindKey && len(other) == 1 && mostly(g.values(other[0]), isFileName) {
		t.columns[roleKey] = other[0]
	}
	c.warnOfUnused(g, unused(), t.columns[roleKey] >= 0)
	return t, nil
}

func (c *converter) warnOfUnused(g *grid, unused []int, hasKey bool) {
	if g.hasHeader() && !slices.ContainsFunc(g.header.cells, c.options.isKnownHeading) {
		c.warnf("line %d is read as the header", g.header.number)
	}
	switch {
	case len(unused) == 0, c.options.columns[roleKey] != "": // The user has looked at the columns.
	case hasKey:
		c.warnf("columns that are not used: %s", g.describe(unused))
	default:
		c.warnf("columns that are not used: %s; to name the copies after one, add the option key_column=HEADING "+
			"or key_column=NUMBER", g.describe(unused))
	}
}

// chosenColumn returns the column that an option names, or -1 if it names none.
func (g *grid) chosenColumn(r role, choice string) (int, error) {
	if choice == "" || choice == noColumn {
		return -1, nil
	}
	if number, err := strconv.Atoi(choice); err == nil && number >= 1 && number <= g.width {
		return number - 1, nil
	}
	column := slices.Index(g.header.cells, choice)
	if column < 0 {
		column = g.columnOf(simplify(choice))
	}
	if column < 0 {
		all := make([]int, g.width)
		for i := range all {
			all[i] = i
		}
		return -1, refuse(0, "the option %s names the column %.100q, but the list has these: %s", r.option(), choice, g.describe(all))
	}
	return column, nil
}

// columnOf returns the first column with a simplified heading, or -1.
func (g *grid) columnOf(heading string) int {
	return slices.IndexFunc(g.header.cells, func(cell string) bool { return simplify(cell) == heading })
}

// mainURLColumn returns the column that has the URLs to download, or -1 if that is not clear.
func (g *grid) mainURLColumn() int {
	columns := g.urlColumns()
	if known := g.knownColumn(roleURL, columns); known >= 0 {
		return known
	}
	// The other URLs may be those of a license, an author or a bucket.
	for _, like := range []func(string) bool{isWebURL, namesFile} {
		if len(columns) > 1 {
			columns = slices.DeleteFunc(columns, func(column int) bool { return !mostly(g.values(column), like) })
		}
	}
	if len(columns) != 1 {
		return -1
	}
	return columns[0]
}

// knownColumn returns the candidate that has a heading of the role and values that suit it, or -1.
// A column without values in the sample is a candidate too.
func (g *grid) knownColumn(r role, candidates []int) int {
	for _, heading := range headings[r] {
		column := g.columnOf(heading)
		values := g.values(column)
		switch {
		case column < 0:
		case len(values) == 0:
			if r != roleURL {
				return column
			}
		case slices.Contains(candidates, column) && suits(r, heading, values):
			return column
		}
	}
	return -1
}

// suits reports whether a column's values can have the role that its heading suggests. A size may
// also be "large", for example.
func suits(r role, heading string, values []string) bool {
	switch r {
	case roleKey:
		isLabel := slices.Contains(vagueKeyHeadings, heading) && mostly(values, isNumber)
		return !isLabel && !mostly(values, isWebURL)
	case roleSize:
		return 2*count(values, isSize) >= len(values)
	case roleDigest:
		return 2*count(values, isDigest) >= len(values)
	}
	return true
}

// describe names columns by their numbers and headings.
func (g *grid) describe(columns []int) string {
	const maxNamed = 30
	var names []string
	for _, column := range columns[:min(len(columns), maxNamed)] {
		name := strconv.Itoa(column + 1)
		if heading := strings.TrimSpace(cellAt(g.header.cells, column)); heading != "" {
			name += fmt.Sprintf(" %.40q", heading)
		}
		names = append(names, name)
	}
	if len(columns) > maxNamed {
		names = append(names, "...")
	}
	return strings.Join(names, ", ")
}

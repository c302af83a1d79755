package render

import (
	"cmp"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"
)

// Table dimensions, in terminal columns.
const (
	TableWidth     = 80 // the width that tables are fitted to
	minColumnWidth = 8  // columns do not shrink below this width
	columnGap      = 2
)

// Table is a borderless table that is fitted to a width.
type Table struct {
	Header []string
	Right  []int // right-aligned columns, numbered from 1
	Shrink []int // columns that may shrink if the table is too wide, numbered from 1
	Wrap   []int // columns in Shrink that wrap at word boundaries
	// Spare is a column in Shrink that shrinks as far as it can before any other does; 0 for none.
	Spare int
	Width int // 0 means TableWidth
	rows  [][]string
}

// Add adds a row.
func (g *Table) Add(cells ...string) { g.rows = append(g.rows, cells) }

// String renders the table.
func (g *Table) String() string {
	t := table.NewWriter()
	t.SetStyle(table.StyleLight)
	t.Style().Options = table.OptionsNoBordersAndSeparators
	t.Style().Format.Header = text.FormatUpper
	t.Style().Box.PaddingLeft = ""
	t.Style().Box.PaddingRight = strings.Repeat(" ", columnGap)
	t.AppendHeader(tableRow(g.Header))
	for _, r := range g.rows {
		t.AppendRow(tableRow(r))
	}
	configs := make([]table.ColumnConfig, len(g.Header))
	for i, width := range g.widths() {
		configs[i] = table.ColumnConfig{Number: i + 1, WidthMax: width, WidthMaxEnforcer: text.WrapHard}
	}
	for _, n := range g.Right {
		configs[n-1].Align, configs[n-1].AlignHeader = text.AlignRight, text.AlignRight
	}
	for _, n := range g.Wrap {
		configs[n-1].WidthMaxEnforcer = text.WrapSoft
	}
	t.SetColumnConfigs(configs)
	return trimLines(t.Render())
}

// widths returns the width of each column. Columns are as wide as their widest cell. If the table
// is then too wide, the widest of the Shrink columns are narrowed.
func (g *Table) widths() []int {
	widths := make([]int, len(g.Header))
	total := columnGap * (len(g.Header) - 1)
	for i := range widths {
		widths[i] = text.StringWidthWithoutEscSequences(g.Header[i])
		for _, r := range g.rows {
			widths[i] = max(widths[i], text.StringWidthWithoutEscSequences(r[i]))
		}
		total += widths[i]
	}
	for ; total > cmp.Or(g.Width, TableWidth); total-- {
		widest := -1
		for _, n := range g.Shrink {
			if i := n - 1; widths[i] > minColumnWidth && (widest < 0 || widths[i] > widths[widest]) {
				widest = i
			}
		}
		if g.Spare > 0 && widths[g.Spare-1] > minColumnWidth {
			widest = g.Spare - 1
		}
		if widest < 0 {
			break // no column can shrink any further
		}
		widths[widest]--
	}
	return widths
}

func tableRow(cells []string) table.Row {
	row := make(table.Row, len(cells))
	for i, c := range cells {
		row[i] = c
	}
	return row
}

// trimLines removes trailing spaces from each line.
func trimLines(s string) string {
	lines := strings.Split(s, "\n")
	for i, line := range lines {
		lines[i] = strings.TrimRight(line, " ")
	}
	return strings.Join(lines, "\n")
}

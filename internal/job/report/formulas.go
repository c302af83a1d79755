package report

import (
	"strings"
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/internal/leaf/display"
)

// Spreadsheets evaluate any cell that starts like a formula. In many locales they split rows at
// semicolons instead of commas, and then ignore the CSV quotes, which are no longer at the start of
// a cell. The text after each semicolon must therefore be guarded too. Tabs are always escaped.

// formulaStarts contains the characters that can start a formula.
const formulaStarts = "=+-@＝＋－＠"

// escapedSemicolon is the JSON escape sequence for a semicolon.
const escapedSemicolon = `\u003b`

// startsFormula reports whether text begins like a formula.
func startsFormula(text string) bool {
	first, _ := utf8.DecodeRuneInString(text)
	return strings.ContainsRune(formulaStarts, first)
}

// guardSemicolons replaces each semicolon that is followed by a formula with guard. It looks past
// spaces and quotes, because spreadsheets may strip them.
func guardSemicolons(text, guard string) string {
	if !strings.Contains(text, ";") {
		return text
	}
	var b strings.Builder
	for i, piece := range strings.Split(text, ";") {
		switch {
		case i == 0:
		case startsFormula(strings.TrimLeft(piece, ` "`)):
			b.WriteString(guard)
		default:
			b.WriteByte(';')
		}
		b.WriteString(piece)
	}
	return b.String()
}

// textCell returns text with an apostrophe before everything that a spreadsheet might evaluate.
func textCell(text string) string { return guardSemicolons(guardStart(text), ";'") }

// guardStart escapes control characters, and prefixes an apostrophe if text starts with a formula.
// It looks past leading spaces, because spreadsheets may trim them.
func guardStart(text string) string {
	text = display.EscapeControls(text)
	if startsFormula(strings.TrimSpace(text)) {
		return "'" + text
	}
	return text
}

// isCellOf reports whether cell is a valid encoding of text. It also accepts the encoding of
// release 0.5.0, which guarded a formula only in the first character of a cell.
func isCellOf(cell, text string) bool {
	if cell == textCell(text) {
		return true
	}
	text = display.EscapeControls(text)
	if startsFormula(text) {
		text = "'" + text
	}
	return cell == text
}

// jsonCell returns equivalent JSON in which no formula follows a semicolon.
func jsonCell(text string) string { return guardSemicolons(text, escapedSemicolon) }

// jsonOfCell reverses jsonCell, returning the text that was signed. This is unambiguous, because
// the record encoder never escapes semicolons.
func jsonOfCell(cell string) string {
	if !strings.Contains(cell, escapedSemicolon) {
		return cell
	}
	return strings.NewReplacer(`\\`, `\\`, escapedSemicolon, ";").Replace(cell)
}

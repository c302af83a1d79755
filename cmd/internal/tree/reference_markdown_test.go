package tree_test

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

// page builds Markdown in one language.
type page struct {
	strings.Builder
	translate func(string) string
}

// text translates plain text and escapes the characters that Markdown would interpret. Spans in
// backquotes are kept as code.
func (p *page) text(english string) string {
	if english == "" {
		return ""
	}
	escape := strings.NewReplacer(`\`, `\\`, "*", `\*`, "<", `\<`, "$", `\$`, "~", `\~`)
	spans := strings.Split(p.translate(english), "`")
	for i := 0; i < len(spans); i += 2 {
		spans[i] = escape.Replace(spans[i])
	}
	return strings.Join(spans, "`")
}

func (p *page) heading(title string) { fmt.Fprintf(p, "## %s\n\n", title) }

func (p *page) codeBlock(text string) { fmt.Fprintf(p, "```\n%s\n```\n\n", text) }

// helpText writes paragraphs of command help. Those with indented lines keep their layout.
func (p *page) helpText(text string) {
	for paragraph := range strings.SplitSeq(text, "\n\n") {
		if strings.HasPrefix(paragraph, " ") || strings.Contains(paragraph, "\n ") {
			p.codeBlock(p.translate(paragraph))
		} else {
			p.paragraph(p.text(strings.ReplaceAll(paragraph, "\n", " ")))
		}
	}
}

// paragraph wraps text at 100 columns. It breaks only before ASCII letters, because a line that
// starts with another character can turn into a list, and a break in Chinese shows as a space.
func (p *page) paragraph(text string) {
	width := 0
	for word := range strings.FieldsSeq(text) {
		first := word[0] | 0x20
		length := utf8.RuneCountInString(word)
		if width > 0 && width+length >= 100 && 'a' <= first && first <= 'z' {
			p.WriteString("\n")
			width = 0
		} else if width > 0 {
			p.WriteString(" ")
			width++
		}
		p.WriteString(word)
		width += length
	}
	p.WriteString("\n\n")
}

// table writes rows of Markdown under English column titles. It writes nothing without rows.
func (p *page) table(rows [][]string, titles ...string) {
	if len(rows) == 0 {
		return
	}
	for _, title := range titles {
		fmt.Fprintf(p, "| %s ", p.text(title))
	}
	fmt.Fprintf(p, "|\n%s|\n", strings.Repeat("|---", len(titles)))
	for _, row := range rows {
		for _, cell := range row {
			fmt.Fprintf(p, "| %s ", strings.ReplaceAll(cell, "|", `\|`))
		}
		p.WriteString("|\n")
	}
	p.WriteString("\n")
}

// code formats each nonempty text as code, and separates them with commas.
func code(texts ...string) string {
	var spans []string
	for _, text := range texts {
		if text != "" {
			spans = append(spans, "`"+text+"`")
		}
	}
	return strings.Join(spans, ", ")
}

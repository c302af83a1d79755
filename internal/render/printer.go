package render

import (
	"fmt"
	"io"
	"strings"

	"github.com/dustin/go-humanize"
)

// Printer prints lines and keeps the first write error in Err, so that callers need to check only
// once.
type Printer struct {
	W   io.Writer
	Err error
	// NoFlags omits advice on command-line flags, for text that is shown elsewhere.
	NoFlags bool
	// Brief selects the output for a terminal: the result, what needs attention and the next step. It
	// omits details and empty lines.
	Brief bool
}

// FlagAdvice returns text, or "" if NoFlags is set.
func (p *Printer) FlagAdvice(text string) string {
	if p.NoFlags {
		return ""
	}
	return text
}

// Line formats and prints one line. It does nothing after an error.
func (p *Printer) Line(format string, args ...any) {
	if p.Brief {
		format = strings.TrimPrefix(format, "\n")
	}
	if p.Err == nil && (format != "" || !p.Brief) {
		_, p.Err = fmt.Fprintf(p.W, format+"\n", args...)
	}
}

// Detail is like Line, but prints nothing if Brief is set. The line must not need attention.
func (p *Printer) Detail(format string, args ...any) {
	if !p.Brief {
		p.Line(format, args...)
	}
}

// Count is a number and the words that follow it.
type Count struct {
	N    int64
	What string
}

// Counts joins counts with commas. If Brief is set, it omits those that are zero.
func (p *Printer) Counts(counts ...Count) string {
	figures := make([]figure, len(counts))
	for i, c := range counts {
		figures[i] = figure{c.N > 0, humanize.Comma(c.N) + " " + c.What}
	}
	return p.join(figures...)
}

// NonZero joins the counts that are not zero with commas.
func NonZero(counts ...Count) string { return (&Printer{Brief: true}).Counts(counts...) }

// figure is a formatted count, size or rate.
type figure struct {
	nonZero bool
	text    string
}

// join is like Counts, for figures of any kind.
func (p *Printer) join(figures ...figure) string {
	var parts []string
	for _, f := range figures {
		if f.nonZero || !p.Brief {
			parts = append(parts, f.text)
		}
	}
	return strings.Join(parts, ", ")
}

// Heading prints the first line of a command's output. Unless Brief is set, it starts with the job's ID.
func (p *Printer) Heading(id, text string) {
	if !p.Brief {
		text = id + ": " + text
	}
	p.Line("%s", text)
}

// PrintMore prints a line saying that n items were omitted, if n is positive.
func PrintMore(p *Printer, n int64) {
	if n > 0 {
		p.Line("  … and %s more", humanize.Comma(n))
	}
}

package render

import (
	"fmt"
	"io"

	"github.com/dustin/go-humanize"
)

// Printer prints lines and keeps the first write error in Err, so that callers need to check only
// once.
type Printer struct {
	W   io.Writer
	Err error
	// NoFlags omits advice on command-line flags, for text that is shown elsewhere.
	NoFlags bool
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
	if p.Err == nil {
		_, p.Err = fmt.Fprintf(p.W, format+"\n", args...)
	}
}

// PrintMore prints a line saying that n items were omitted, if n is positive.
func PrintMore(p *Printer, n int64) {
	if n > 0 {
		p.Line("  … and %s more", humanize.Comma(n))
	}
}

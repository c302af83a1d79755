package report

import (
	"bytes"
	_ "embed" // for page_legacy.html
	"fmt"
	"html/template"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/display"
)

// An HTML report is verified by rendering its signed statement again and comparing the bytes. This
// file keeps the wording of release 0.5.0 so that its reports still verify. Never edit that wording.
// Some later builds used the same wording and added the "worked on by" row, which the template
// omits if the statement names no nodes.

//go:embed page_legacy.html
var legacyPageText string

// isLegacyPage reports whether text is the page that release 0.5.0 renders for seal.
func isLegacyPage(text []byte, seal *Seal) bool {
	t, err := template.New("page").Funcs(pageFuncs).Parse(legacyPageText)
	var want bytes.Buffer
	return err == nil && renderPage(&want, seal, t, legacyLacks) == nil && bytes.Equal(want.Bytes(), text)
}

// legacyLacks is Statement.Lacks as release 0.5.0 worded it.
func legacyLacks(s *Statement) (lacks []string) {
	if s.Unread > 0 {
		text := display.Plural(s.Unread, "record could not be read and is", "records could not be read and are") + " missing"
		if len(s.NodesAway) > 0 {
			text += fmt.Sprintf(" (away: %v)", s.NodesAway)
		}
		lacks = append(lacks, text)
	}
	if n := s.Settled - s.Sums.found() - s.Unread; n > 0 {
		lacks = append(lacks, display.Plural(n, "object", "objects")+" that the job counted without a record")
	}
	if s.GivenUp > 0 {
		lacks = append(lacks, display.Plural(s.GivenUp, "range of keys was", "ranges of keys were")+" given up, whose objects have no records")
	}
	if s.State != fsm.Succeeded && s.State != fsm.Failed && s.State != fsm.Waiting {
		lacks = append(lacks, fmt.Sprintf("the job is %s: objects that were not settled have no records", s.State))
	}
	return lacks
}

// TimeChart returns the legacy page's chart of bytes per interval, or nil if no bytes were copied.
func (p *pageData) TimeChart() *chart {
	const width, tall, top = 800, 110, 20
	most := int64(0)
	for _, a := range p.Sums.Over {
		most = max(most, a.Bytes)
	}
	if most == 0 {
		return nil
	}
	one := p.Finished.Sub(p.Started) / time.Duration(len(p.Sums.Over))
	c := &chart{Title: "bytes copied over time", From: p.Started.Format("01-02 15:04:05"), To: p.Finished.Format("01-02 15:04:05"),
		Most: display.Bytes(most) + " in " + one.Round(time.Millisecond).String()}
	step := int64(width / len(p.Sums.Over))
	for i, a := range p.Sums.Over {
		high := int64(float64(a.Bytes) / float64(most) * tall)
		c.Bars = append(c.Bars, bar{
			Value: fmt.Sprintf("%s: %s, %s", p.Started.Add(time.Duration(i)*one).Format("15:04:05"), display.Plural(a.Objects, "object", "objects"), display.Bytes(a.Bytes)),
			X:     int64(i) * step, Y: top + tall - high, Width: step - 2, Tall: high,
		})
	}
	return c
}

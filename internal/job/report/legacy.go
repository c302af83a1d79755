package report

import (
	"bytes"
	"embed"
	"fmt"
	"html/template"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
)

// Releases up to 0.7.0 signed only the statement of an HTML report, so their pages are verified by
// rendering them again. The directory legacy, the files legacy*.go and catalog.Legacy hold that rendering.
// Never change its output, which the pages in testdata record. During an upgrade, it also serves a ctl
// and a node of which only one signs pages.

//go:embed legacy
var legacyTemplates embed.FS

// migrationLayout is the Statement.Layout for which release 0.7.0 describes a whole migration.
const migrationLayout = 2

// legacyPages returns the pages that earlier releases render for a statement, without their seal. The
// first is that of release 0.7.0.
func legacyPages(s *Statement, lang, fingerprint string) (pages [][]byte, err error) {
	add := func(name string, data any) {
		var page bytes.Buffer
		if err == nil {
			err = template.Must(template.New(name).Funcs(pageFuncs).ParseFS(legacyTemplates, "legacy/"+name)).Execute(&page, data)
		}
		pages = append(pages, page.Bytes())
	}
	if s.Layout >= migrationLayout && s.Migration != nil {
		add("migration.html", &legacyView{s, s.Migration, lang, fingerprint})
	}
	add("pass.html", newPageData(s, fingerprint, s.Lacks()))
	add("0.5.0.html", newPageData(s, fingerprint, legacyLacks(s)))
	return pages, err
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

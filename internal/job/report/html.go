package report

import (
	"bytes"
	_ "embed" // for page.html
	"encoding/base64"
	"encoding/json"
	"fmt"
	"html/template"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/bucketbrigade/brigade/internal/atomicfile"
	"github.com/bucketbrigade/brigade/internal/buildinfo"
	"github.com/bucketbrigade/brigade/internal/display"
)

//go:embed page.html
var pageText string

// page is the template of the HTML report of one pass, which verify and list jobs get, and which copy
// jobs got before migrationPage. Pages are self-contained and load no external resources. Verification
// renders them again and compares the bytes, so any change to the output makes existing reports fail
// to verify. See html_legacy.go.
var page = template.Must(template.New("page").Funcs(pageFuncs).Parse(pageText))

var pageFuncs = template.FuncMap{
	"count": humanize.Comma, "bytes": display.Bytes, "plain": display.EscapeControls, "time": func(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 MST") },
}

// An HTML report starts with a comment that holds the signed statement (a Seal) in base64. The rest
// of the page is generated from that statement.
const (
	pageStart = "<!doctype html>\n<!-- brigade-report "
	sealEnd   = " -->\n"
)

// bar is a single bar in a chart.
type bar struct {
	Name, Value                    string
	X, Y, Width, Tall, Text, After int64
}

// chart is a bar chart that is rendered as SVG.
type chart struct {
	Title          string
	Height         int64
	Bars           []bar
	From, To, Most string
}

// bars returns a horizontal bar chart in which each bar's length is proportional to its number of
// objects.
func bars(title string, names []string, amounts []Amount) *chart {
	const step, longest = 24, 480
	c := &chart{Title: title, Height: int64(len(names)*step + 4)}
	most := int64(1)
	for _, a := range amounts {
		most = max(most, a.Objects)
	}
	for i, a := range amounts {
		width := int64(float64(a.Objects) / float64(most) * longest)
		if a.Objects > 0 {
			width = max(width, 1)
		}
		y := int64(i*step + 4)
		c.Bars = append(c.Bars, bar{
			Name: names[i], Value: humanize.Comma(a.Objects) + " (" + display.Bytes(a.Bytes) + ")", Y: y, Text: y + 12, Width: width, After: 160 + width + 8,
		})
	}
	return c
}

// pageData is the input of the page template.
type pageData struct {
	*Statement
	Lacks                   []string // shadows Statement.Lacks
	Fingerprint             string
	OutcomeChart, SizeChart *chart
	MoreFailed              int64
}

func (p *pageData) draw() {
	var amounts []Amount
	for _, name := range p.Sums.Names() {
		amounts = append(amounts, p.Sums.Outcomes[name])
	}
	p.OutcomeChart = bars("objects by outcome", p.Sums.Names(), amounts)
	names, amounts := []string{}, []Amount{}
	for i, class := range p.Sums.Sizes {
		name := "under " + humanize.IBytes(uint64(class.Below)) //nolint:gosec // never negative
		switch {
		case class.Below == 1:
			name = "empty"
		case class.Below == 0 && i > 0:
			name = humanize.IBytes(uint64(p.Sums.Sizes[i-1].Below)) + " and more" //nolint:gosec // never negative
		}
		names, amounts = append(names, name), append(amounts, class.Amount)
	}
	p.SizeChart = bars("objects by size", names, amounts)
	for _, n := range p.Sums.Failures {
		p.MoreFailed += n
	}
	p.MoreFailed -= int64(len(p.Sums.Failed))
}

// pageEncoder writes an HTML report, which contains no records.
type pageEncoder struct{ out io.Writer }

func (*pageEncoder) encode([]row) func() error { return func() error { return nil } }

func (s *pageEncoder) end(seal *Seal) error { return writePage(s.out, seal, English) }

// WritePage writes the English HTML report for s to the named file. It does not need the records.
func (s *Seal) WritePage(name string) error { return s.WritePageIn(name, English) }

// WritePageIn is like WritePage for one of the Languages.
func (s *Seal) WritePageIn(name, lang string) error {
	return atomicfile.Write(name, func(out io.Writer) error { return writePage(out, s, lang) })
}

// writePage writes the HTML report for seal. The output depends only on the seal and the language,
// so a verifier can detect changes by rendering it again.
func writePage(out io.Writer, seal *Seal, lang string) error {
	if !slices.Contains(Languages(), lang) {
		return fmt.Errorf("unknown language %q; allowed: %s", lang, strings.Join(Languages(), ", "))
	}
	s, err := seal.Open()
	if err != nil {
		return err
	}
	if s.Layout < migrationLayout || s.Migration == nil {
		return renderPage(out, seal, page, (*Statement).Lacks)
	}
	if err := writeSeal(out, seal); err != nil {
		return err
	}
	return migrationPage.Execute(out, &migrationView{s, s.Migration, lang, seal.Fingerprint()})
}

// writeSeal writes the start of a page.
func writeSeal(out io.Writer, seal *Seal) error {
	text, err := json.Marshal(seal)
	if err != nil {
		return fmt.Errorf("encode seal: %w", err)
	}
	_, err = io.WriteString(out, pageStart+base64.StdEncoding.EncodeToString(text)+sealEnd)
	return err
}

// renderPage writes the seal, followed by the template executed on the seal's statement. lacks
// returns the warnings to show about an incomplete report.
func renderPage(out io.Writer, seal *Seal, t *template.Template, lacks func(*Statement) []string) error {
	s, err := seal.Open()
	if err != nil {
		return err
	}
	if err := writeSeal(out, seal); err != nil {
		return err
	}
	p := &pageData{Statement: s, Fingerprint: seal.Fingerprint(), Lacks: lacks(s)}
	p.draw()
	return t.Execute(out, p)
}

// pageIn returns the contents of f if it is an HTML report.
func pageIn(f *os.File) (text []byte, ok bool) {
	start := make([]byte, len(pageStart))
	if _, err := f.ReadAt(start, 0); err != nil || string(start) != pageStart {
		return nil, false
	}
	text, err := io.ReadAll(io.NewSectionReader(f, 0, maxLineSize))
	return text, err == nil
}

// verifyPage checks that an HTML report matches the page rendered from its seal, and records any
// problems in v.
func verifyPage(v *Verdict, text []byte) {
	encoded, _, ok := strings.Cut(strings.TrimPrefix(string(text), pageStart), sealEnd)
	data, err := base64.StdEncoding.DecodeString(encoded)
	var seal *Seal
	if ok && err == nil {
		seal, err = decodeSeal(string(data))
	}
	if !ok || err != nil {
		seal = nil
	}
	v.Page = true
	v.readSeal(&openedReport{seal: seal})
	if v.Statement == nil {
		return
	}
	v.Lacks = v.Statement.Lacks()
	for _, lang := range Languages() {
		made, err := seal.Page(lang)
		if err != nil {
			v.problem("%v", err)
			return
		}
		if bytes.Equal(made, text) {
			return
		}
	}
	if isPassPage(text, seal) || isLegacyPage(text, seal) {
		return
	}
	if v.Statement.Program != buildinfo.Version() {
		v.problem("the HTML does not match what version %s renders from the signed data; it was modified, or it "+
			"needs to be verified with version %s, which created it", buildinfo.Version(), v.Statement.Program)
		return
	}
	v.problem("the HTML was modified: it does not match the signed data")
}

// isPassPage reports whether text is the page of one pass for seal, which an older ctl renders even if
// the statement describes a migration.
func isPassPage(text []byte, seal *Seal) bool {
	var want bytes.Buffer
	return renderPage(&want, seal, page, (*Statement).Lacks) == nil && bytes.Equal(want.Bytes(), text)
}

// Page returns the HTML report for s, exactly as WritePageIn would write it.
func (s *Seal) Page(lang string) ([]byte, error) {
	var b bytes.Buffer
	err := writePage(&b, s, lang)
	return b.Bytes(), err
}

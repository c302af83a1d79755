package report

import (
	"bytes"
	"crypto/sha256"
	_ "embed" // for page.html
	"encoding/base64"
	"encoding/json"
	"fmt"
	"html/template"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/bucketbrigade/brigade/internal/leaf/catalog"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
)

//go:embed page.html
var pageText string

// passPage returns the template of the HTML report of one pass, which verify and list jobs get. Pages
// are self-contained and load no external resources.
func passPage(lang string) *template.Template {
	view := migrationView{&legacyView{Lang: lang}}
	words := template.FuncMap{
		"t":        view.T,
		"stored":   func(text string) string { return catalog.Translate(lang, text) },
		"class":    view.ClassText,
		"language": func() string { return "en" },
		"location": display.EscapeControls,
		// label translates a value from the statement, such as a state or an outcome.
		"label": func(value any) string {
			return display.EscapeControls(catalog.Page.Text(lang, catalog.Report.Text(lang, fmt.Sprint(value))))
		},
	}
	if lang == Chinese {
		words["language"], words["location"] = func() string { return "zh-Hans" }, view.Location
	}
	return template.Must(template.New("page").Funcs(pageFuncs).Funcs(words).Parse(pageText))
}

var pageFuncs = template.FuncMap{
	"count": humanize.Comma, "bytes": display.Bytes, "plain": display.EscapeControls, "time": func(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 MST") },
}

// An HTML report starts with a comment that holds the signed statement (a Seal) in base64. The statement
// holds the hash of the rest of the page.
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

func newPageData(s *Statement, fingerprint string, lacks []string) *pageData {
	p := &pageData{Statement: s, Fingerprint: fingerprint, Lacks: lacks}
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
	return p
}

// pageEncoder writes an HTML report, which contains no records.
type pageEncoder struct{ out io.Writer }

func (*pageEncoder) encode([]row) func() error { return func() error { return nil } }

func (s *pageEncoder) end(seal *Seal) error { return writePage(s.out, seal, English) }

// WritePage writes the English HTML report for s to the named file. It does not need the records.
func (s *Seal) WritePage(name string) error { return s.WritePageIn(name, English) }

// WritePageIn is like WritePage for one of the Languages.
func (s *Seal) WritePageIn(name, lang string) error {
	return fsutil.WriteStream(name, func(out io.Writer) error { return writePage(out, s, lang) })
}

// renderPages returns the HTML report of a statement by language, without its seal.
func renderPages(s *Statement, fingerprint string) (map[string][]byte, error) {
	pages := map[string][]byte{}
	for _, lang := range Languages() {
		var out bytes.Buffer
		var err error
		if s.Migration == nil {
			err = passPage(lang).Execute(&out, newPageData(s, fingerprint, s.Lacks()))
		} else {
			err = migrationPage().Execute(&out, migrationView{&legacyView{s, s.Migration, lang, fingerprint}})
		}
		if err != nil {
			return nil, fmt.Errorf("render the HTML report: %w", err)
		}
		pages[lang] = out.Bytes()
	}
	return pages, nil
}

// pageHash returns the value of Statement.Pages for a page without its seal.
func pageHash(body []byte) string { return fmt.Sprintf("%x", sha256.Sum256(body)) }

func writePage(out io.Writer, seal *Seal, lang string) error {
	text, err := seal.Page(lang)
	if err == nil {
		_, err = out.Write(text)
	}
	return err
}

// Page returns the HTML report for s in one of the Languages.
func (s *Seal) Page(lang string) ([]byte, error) {
	if !slices.Contains(Languages(), lang) {
		return nil, fmt.Errorf("unknown language %q; allowed: %s", lang, strings.Join(Languages(), ", "))
	}
	statement, err := s.Open()
	if err != nil {
		return nil, err
	}
	if body := s.pages[lang]; pageHash(body) == statement.Pages[lang] {
		return append(s.pageHead(), body...), nil
	}
	pages, err := legacyPages(statement, lang, s.Fingerprint()) // An older node has signed no page.
	return append(s.pageHead(), pages[0]...), err
}

// pageHead returns the start of a page, up to the end of the seal.
func (s *Seal) pageHead() []byte {
	text, _ := json.Marshal(s) // A string and bytes always encode.
	return []byte(pageStart + base64.StdEncoding.EncodeToString(text) + sealEnd)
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

// verifyPage checks that an HTML report is the page that its seal covers, and records any problems in v.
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
	if body, ok := bytes.CutPrefix(text, seal.pageHead()); !ok || !v.Statement.covers(body, v.Fingerprint) {
		v.problem("the HTML was modified: it does not match the signed data")
	}
}

// covers reports whether body, which is a page without its seal, belongs to the statement.
func (s *Statement) covers(body []byte, fingerprint string) bool {
	if slices.Contains(slices.Collect(maps.Values(s.Pages)), pageHash(body)) {
		return true
	}
	return slices.ContainsFunc(Languages(), func(lang string) bool {
		pages, err := legacyPages(s, lang, fingerprint)
		return err == nil && slices.ContainsFunc(pages, func(page []byte) bool { return bytes.Equal(page, body) })
	})
}

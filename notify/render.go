package notify

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"errors"
	"fmt"
	"html"
	htmltemplate "html/template"
	"maps"
	"slices"
	"strings"
	texttemplate "text/template"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/dustin/go-humanize"
	"github.com/mattn/go-runewidth"

	"github.com/bucketbrigade/brigade/internal/leaf/catalog"
	"github.com/bucketbrigade/brigade/internal/leaf/clip"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/internal/leaf/message"
	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
)

//go:embed templates
var templates embed.FS

// Languages returns the supported message languages.
func Languages() []string { return []string{"en", "zh"} }

// Message is one or more notifications rendered for delivery.
type Message struct {
	// ID is the Message-ID without angle brackets. The same notifications always produce the same
	// ID, so recipients can detect duplicates.
	ID       string
	Severity Severity
	Subject  string
	Text     string
	HTML     string
	Charts   []Chart
	Notices  []Notice
}

// Chart is an image that the HTML body references as cid:Name.
type Chart struct {
	Name string
	PNG  []byte
}

// Renderer renders messages in one language. It is safe for concurrent use.
type Renderer struct {
	// Translate returns a reason in the given language. It affects only the subject and the bodies, so
	// Message.Notices stays in English for programs. If it is nil, Brigade's own translations are used.
	// It must be set before Render is called.
	Translate func(lang, text string, coded ...*message.Message) string

	cluster Cluster
	lang    string
	words   map[string]string
	wording map[Kind]*texttemplate.Template // see readKind
	text    *texttemplate.Template
	html    *htmltemplate.Template
}

// NewRenderer returns a Renderer for a cluster. lang must be one of Languages.
func NewRenderer(cluster Cluster, lang string) (*Renderer, error) {
	if !slices.Contains(Languages(), lang) {
		return nil, fmt.Errorf("unsupported language %q: expected one of %s", lang, strings.Join(Languages(), ", "))
	}
	r := &Renderer{cluster: cluster, lang: lang, wording: map[Kind]*texttemplate.Template{}}
	if err := r.readWords(); err != nil {
		return nil, err
	}
	for _, k := range kinds {
		if err := r.readKind(k.kind); err != nil {
			return nil, fmt.Errorf("template for %s notifications in %s: %w", k.kind, lang, err)
		}
	}
	if err := r.readKind(anyProblem); err != nil {
		return nil, fmt.Errorf("template for problems in %s: %w", lang, err)
	}
	return r, r.readLayouts()
}

// readWords loads the labels shared by all messages. The English words.txt has one name=text pair per
// line, and the catalog translates them by name.
func (r *Renderer) readWords() error {
	if r.lang == catalog.Chinese {
		r.words = maps.Collect(catalog.Mail.All())
		return nil
	}
	data, err := templates.ReadFile("templates/en/words.txt")
	if err != nil {
		return err
	}
	r.words = map[string]string{}
	for lines := bufio.NewScanner(bytes.NewReader(data)); lines.Scan(); {
		name, word, ok := strings.Cut(lines.Text(), "=")
		if !ok {
			return fmt.Errorf("invalid line in words.txt: %q", lines.Text())
		}
		r.words[name] = word
	}
	return nil
}

func (r *Renderer) readLayouts() error {
	funcs := map[string]any{
		"word": r.word, "wordOf": r.wordWith, "time": formatTime, "color": color, "code": code,
		"pad": runewidth.FillRight, "right": runewidth.FillLeft,
		"totals": r.totals, "buckets": r.buckets, "failedBuckets": r.failedBuckets, "failures": r.failures,
		"lines": oneLineEach, "leftovers": r.leftovers, "facts": r.facts, "hashes": r.hashes,
		"urlSections": r.urlSections,
	}
	var err error
	if r.html, err = htmltemplate.New("layout.html").Funcs(funcs).ParseFS(templates, "templates/layout.html"); err != nil {
		return err
	}
	r.text, err = texttemplate.New("layout.txt").Funcs(funcs).ParseFS(templates, "templates/layout.txt")
	return err
}

// Render combines notifications into one message, in the given order.
func (r *Renderer) Render(notices []Notice) (*Message, error) {
	if len(notices) == 0 {
		return nil, errors.New("no notifications to render")
	}
	m := &Message{ID: r.messageID(notices), Notices: notices}
	page := struct {
		Lang, Subject string
		Cluster       Cluster
		Items         []item
		Headline      item
	}{Lang: r.lang, Cluster: r.cluster}
	for i := range notices {
		it, err := r.item(&notices[i], i, m)
		if err != nil {
			return nil, err
		}
		m.Severity = max(m.Severity, it.Severity)
		page.Items = append(page.Items, it)
	}
	page.Headline = headline(page.Items)
	m.Subject = r.subjectOf(page.Headline, len(page.Items))
	page.Subject = m.Subject
	var text, web bytes.Buffer
	if err := r.text.Execute(&text, page); err != nil {
		return nil, fmt.Errorf("render text: %w", err)
	}
	if err := r.html.Execute(&web, page); err != nil {
		return nil, fmt.Errorf("render HTML: %w", err)
	}
	m.Text, m.HTML = text.String(), web.String()
	return m, nil
}

// translate returns a reason in the renderer's language, as far as it is known.
func (r *Renderer) translate(text string, coded ...*message.Message) string {
	if r.Translate == nil {
		return catalog.Translate(r.lang, text, coded...)
	}
	return r.Translate(r.lang, text, coded...)
}

// tolerance returns a sentence about the cluster's failure tolerance.
func (r *Renderer) tolerance(voters int) string {
	if voters == 0 {
		return r.word("no tolerance")
	}
	return r.wordWith("tolerance", count(int64(voters)))
}

// messageID derives a deterministic ID from the cluster name and the notifications.
func (r *Renderer) messageID(notices []Notice) string {
	h := sha256.New()
	fmt.Fprintf(h, "%q", r.cluster.Name)
	for i := range notices {
		fmt.Fprintf(h, " %d %s %d", notices[i].ID, notices[i].Kind, notices[i].At.UnixNano())
	}
	return hex.EncodeToString(h.Sum(nil)[:16]) + "@brigade"
}

// wordWith returns the named label with value substituted for its placeholder.
func (r *Renderer) wordWith(name, value string) string {
	return strings.ReplaceAll(r.word(name), "{{.}}", value)
}

// word returns the named label in the renderer's language, or the name itself if there is no such
// label.
func (r *Renderer) word(name string) string {
	if w, ok := r.words[name]; ok {
		return w
	}
	return name
}

func count(n int64) string { return humanize.Comma(n) }

// addsDetail reports whether a failed job's reason contains more than the number of failed objects,
// which the message already shows.
func addsDetail(reason string) bool { return reason != "" && !reasoncode.IsFailureCount(reason) }

func formatTime(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 MST") }

func color(s Severity) htmltemplate.CSS {
	return map[Severity]htmltemplate.CSS{Info: "#0b69a3", Warning: "#a15c07", Critical: "#b42318"}[s]
}

// codeSpan matches text in backquotes.
var codeSpan = lazyre.New("`([^`]*)`")

// code escapes text for HTML and formats backquoted spans as code.
func code(text string) htmltemplate.HTML {
	escaped := html.EscapeString(text)
	return htmltemplate.HTML(codeSpan.ReplaceAllString(escaped,
		`<code style="font-family:ui-monospace,Menlo,Consolas,monospace;font-size:13px;background:#f3f4f6;padding:1px 4px">$1</code>`)) //nolint:gosec // escaped above
}

// oneLine converts text to a single printable line of at most limit characters.
func oneLine(text string, limit int) string {
	text = strings.Map(func(r rune) rune {
		switch {
		case r == '\n', r == '\r', r == '\t', r == '\u2028', r == '\u2029':
			return ' '
		case unicode.IsControl(r), r == utf8.RuneError, unicode.Is(unicode.Bidi_Control, r):
			return '\uFFFD'
		}
		return r
	}, text)
	return clip.Runes(text, limit)
}

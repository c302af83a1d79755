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
	"regexp"
	"slices"
	"strings"
	texttemplate "text/template"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/dustin/go-humanize"
	"github.com/mattn/go-runewidth"

	"github.com/bucketbrigade/brigade/clip"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/internal/leaf/message"
	"github.com/bucketbrigade/brigade/internal/leaf/outcome"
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
	// Message.Notices stays in English for programs. It may be nil, and must be set before Render is called.
	Translate func(lang, text string, coded ...*message.Message) string

	cluster Cluster
	lang    string
	words   map[string]string
	subject map[Kind]*texttemplate.Template
	lead    map[Kind]*texttemplate.Template
	text    *texttemplate.Template
	html    *htmltemplate.Template
}

// anyProblem names the template of every notification that has a Job and a Problem, whatever its kind.
const anyProblem Kind = "problem"

// NewRenderer returns a Renderer for a cluster. lang must be one of Languages.
func NewRenderer(cluster Cluster, lang string) (*Renderer, error) {
	if !slices.Contains(Languages(), lang) {
		return nil, fmt.Errorf("unsupported language %q: expected one of %s", lang, strings.Join(Languages(), ", "))
	}
	r := &Renderer{cluster: cluster, lang: lang, subject: map[Kind]*texttemplate.Template{}, lead: map[Kind]*texttemplate.Template{}}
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

// readWords loads the labels shared by all messages from words.txt, which has one name=text pair
// per line.
func (r *Renderer) readWords() error {
	data, err := templates.ReadFile("templates/" + r.lang + "/words.txt")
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

// readKind loads the template for a kind. The first line is the subject, and the rest is the
// opening paragraph.
func (r *Renderer) readKind(k Kind) error {
	data, err := templates.ReadFile("templates/" + r.lang + "/" + string(k) + ".txt")
	if err != nil {
		return err
	}
	subject, lead, ok := strings.Cut(string(data), "\n")
	if !ok || strings.TrimSpace(lead) == "" {
		return errors.New("the template has no body")
	}
	funcs := texttemplate.FuncMap{
		"count": count, "plural": plural, "addsDetail": addsDetail, "command": cmdline.New, "word": r.word, "time": formatTime,
		"outcomes": r.outcomes, "join": strings.Join, "tolerance": r.tolerance, "translate": r.translate,
	}
	if r.subject[k], err = texttemplate.New("subject").Funcs(funcs).Parse(subject); err != nil {
		return err
	}
	r.lead[k], err = texttemplate.New("lead").Funcs(funcs).Parse(strings.TrimSpace(lead))
	return err
}

func (r *Renderer) readLayouts() error {
	funcs := map[string]any{
		"word": r.word, "wordOf": r.wordWith, "time": formatTime, "facts": r.facts, "totals": r.totals, "buckets": r.buckets, "count": count, "clip": clip.Runes, "color": color,
		"obstacles": obstacles, "translate": r.translate,
		"leftovers": r.leftovers, "pad": runewidth.FillRight, "right": runewidth.FillLeft, "code": code,
	}
	var err error
	if r.html, err = htmltemplate.New("layout.html").Funcs(funcs).ParseFS(templates, "templates/layout.html"); err != nil {
		return err
	}
	r.text, err = texttemplate.New("layout.txt").Funcs(funcs).ParseFS(templates, "templates/layout.txt")
	return err
}

// item is one notification, prepared for the layout templates.
type item struct {
	Notice      Notice
	Severity    Severity
	Title, Lead string
	shortTitle  string // Title with a long job ID or node name abbreviated
	Chart       string // name of its chart; empty if there is none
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
	}{Lang: r.lang, Cluster: r.cluster}
	for i := range notices {
		it, err := r.item(&notices[i], i, m)
		if err != nil {
			return nil, err
		}
		m.Severity = max(m.Severity, it.Severity)
		page.Items = append(page.Items, it)
	}
	m.Subject = r.subjectOf(page.Items)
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

func (r *Renderer) item(n *Notice, i int, m *Message) (item, error) {
	it := item{Notice: *n, Severity: SeverityOf(n.Kind)}
	if r.subject[n.Kind] == nil {
		return it, fmt.Errorf("no template for notifications of kind %q", n.Kind)
	}
	data := *n
	data.Reason = strings.TrimRight(oneLine(n.Reason, 500), ".")
	if data.Job == nil {
		data.Job = &Job{} // so that job templates can dereference it
	}
	template := n.Kind
	if n.Problem == nil {
		data.Problem = &Problem{} // so that node templates can dereference it
	} else if n.Job != nil {
		template, data.Problem = anyProblem, new(*n.Problem)
		data.Problem.Cause = strings.TrimRight(oneLine(n.Problem.Cause, 800), ".")
	}
	var title, short, lead bytes.Buffer
	if err := r.subject[template].Execute(&title, data); err != nil {
		return it, fmt.Errorf("render subject: %w", err)
	}
	if err := r.subject[template].Execute(&short, withShortNames(data)); err != nil {
		return it, fmt.Errorf("render subject: %w", err)
	}
	it.shortTitle = short.String()
	if err := r.lead[template].Execute(&lead, data); err != nil {
		return it, fmt.Errorf("render notification: %w", err)
	}
	it.Title, it.Lead = oneLine(title.String(), 200), oneLine(lead.String(), 4000)
	if n.Job != nil {
		png, err := drawRates(n.Job.Rates)
		if err != nil {
			return it, err
		}
		if png != nil {
			it.Chart = fmt.Sprintf("rates%d", i)
			m.Charts = append(m.Charts, Chart{it.Chart, png})
		}
	}
	return it, nil
}

// translate returns a reason in the renderer's language, as far as Translate knows it.
func (r *Renderer) translate(text string, coded ...*message.Message) string {
	if r.Translate == nil {
		return text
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

// row is one row of a table.
type row struct {
	Name, Value string
	Strong, Bad bool
}

// facts returns the table rows that describe a job.
func (r *Renderer) facts(j *Job) []row {
	rows := []row{{Name: r.word("job"), Value: fmt.Sprintf("%s (%s, %s %d)", j.ID, r.word(j.Type), r.word("pass"), j.Pass)}, {Name: r.word("source"), Value: j.Source}}
	if j.Destination != "" {
		rows = append(rows, row{Name: r.word("destination"), Value: j.Destination})
	}
	if j.Status != "" {
		rows = append(rows, row{Name: r.word("phase"), Value: r.word(j.Status)})
	}
	if j.Health != "" {
		rows = append(rows, row{Name: r.word("health"), Value: r.word(j.Health), Bad: true})
	}
	if j.TotalCopied > j.Counts.Copied {
		total := r.wordWith("n copied", count(j.TotalCopied)) + " (" + humanize.Bytes(nonNegative(j.TotalBytes)) + ")"
		rows = append(rows, row{Name: r.word("whole job"), Value: total})
	}
	if j.VerifiedKeys > 0 {
		rows = append(rows, row{Name: r.word("access keys"), Value: r.wordWith("n verified", count(j.VerifiedKeys))})
	}
	if !j.Started.IsZero() {
		rows = append(rows, row{Name: r.word("started"), Value: formatTime(j.Started)})
	}
	if !j.Ended.IsZero() {
		rows = append(rows, row{Name: r.word("ended"), Value: formatTime(j.Ended)}, row{Name: r.word("took"), Value: j.Ended.Sub(j.Started).Round(time.Second).String()})
	}
	if !j.Next.IsZero() {
		rows = append(rows, row{Name: r.word("next pass"), Value: formatTime(j.Next)})
	}
	if !j.Succeeded.IsZero() {
		rows = append(rows, row{Name: r.word("last success"), Value: formatTime(j.Succeeded)})
	}
	if j.Root != "" {
		rows = append(rows, row{Name: r.word("root"), Value: j.Root}, row{Name: r.word("signed by"), Value: j.SignedBy})
	}
	if j.MissingRecords > 0 {
		rows = append(rows, row{Name: r.word("report"), Value: r.wordWith("incomplete", count(j.MissingRecords)), Bad: true})
	}
	for i := range rows {
		rows[i].Value = oneLine(rows[i].Value, 500)
	}
	return rows
}

// outcomesOf returns the outcomes that objects had at the time of the notification.
func outcomesOf(j *Job) outcome.List {
	classes := map[string]int64{}
	for _, f := range j.Failures {
		classes[f.Class] = f.Count
	}
	return outcome.Of(j.Type, &j.Counts, classes).NonZero()
}

// outcomes summarizes what a successful pass did with its objects, such as "1 copied, 9 not found".
func (r *Renderer) outcomes(j *Job) string {
	c := &j.Counts
	if j.Type == "list" {
		return r.wordWith("n listed", count(c.Found()-c.Filtered))
	}
	var parts []string
	add := func(word string, n int64) {
		if n > 0 {
			parts = append(parts, r.wordWith("n "+word, count(n)))
		}
	}
	for _, o := range outcomesOf(j) {
		if !o.Kind.IsFailure() {
			add(string(o.Kind), o.Objects)
		}
	}
	add("deleted", c.Deleted)
	add("moved", c.Moved)
	if len(parts) == 0 {
		return r.word("no objects")
	}
	if r.lang == "zh" {
		return strings.Join(parts, "，")
	}
	return strings.Join(parts, ", ")
}

// totals returns the table rows for a job's counts, omitting outcomes with a count of zero.
func (r *Renderer) totals(j *Job) []row {
	c := &j.Counts
	heading, objects, size := "found", c.Found(), c.BytesFound
	if j.Ended.IsZero() { // Only the objects that have been processed count as found.
		heading, objects, size = "listed so far", c.Listed, max(c.BytesListed, c.BytesFound)
	}
	rows := []row{{Name: r.word(heading), Value: count(objects), Strong: true}}
	add := func(word string, n int64, bad bool) {
		if n > 0 {
			rows = append(rows, row{Name: r.word(word), Value: count(n), Bad: bad})
		}
	}
	for _, o := range outcomesOf(j) {
		add(string(o.Kind), o.Objects, o.Kind.IsFailure())
	}
	add("verified", c.Verified, false)
	add("deleted", c.Deleted, false)
	add("not deleted", c.ToDelete-c.Deleted, c.Undeleted > 0)
	add("moved", c.Moved, false)
	add("unmoved", c.Unmoved, true)
	if size > 0 { // Zero may mean that no size is known yet.
		rows = append(rows, row{Name: r.word("bytes"), Value: humanize.Bytes(nonNegative(size)), Strong: true})
	}
	if c.BytesCopied > 0 {
		rows = append(rows, row{Name: r.word("bytes copied"), Value: humanize.Bytes(nonNegative(c.BytesCopied))})
	}
	return rows
}

// buckets returns the table rows for a job's buckets: the counts, and then the problems.
func (r *Renderer) buckets(b *Buckets) []row {
	rows := []row{{Name: r.word("total"), Value: count(b.Total)}, {Name: r.word("succeeded"), Value: count(b.Succeeded)}}
	if b.Failed > 0 {
		rows = append(rows, row{Name: r.word("failed"), Value: count(b.Failed), Bad: true})
	}
	if b.NotCopied > 0 {
		rows = append(rows, row{Name: r.word("settings not copied"), Value: count(b.NotCopied), Bad: true})
	}
	for _, p := range b.Problems {
		if p.Setting == "" { // Settings are among the leftovers.
			reason := r.word("failed") + ": " + r.translate(p.Reason)
			rows = append(rows, row{Name: oneLine(p.Bucket, 120), Value: oneLine(reason, 200)})
		}
	}
	return rows
}

// obstacles returns one line for each obstacle of a migration.
func obstacles(j *Job) (lines []string) {
	for _, text := range j.Obstacles {
		lines = append(lines, oneLine(text, 1000))
	}
	return lines
}

// leftovers returns the table rows for the list of what a job leaves behind.
func (r *Renderer) leftovers(j *Job) (rows []row) {
	for _, l := range j.Leftovers[r.lang] {
		name, where := l.What, strings.Join(l.Buckets, ", ")
		if l.Objects > 0 {
			name += " (" + count(l.Objects) + ")"
		}
		if l.MoreBuckets > 0 {
			where += " (+" + count(l.MoreBuckets) + ")"
		}
		text := strings.TrimPrefix(where+": "+l.Reason+"; "+l.Remedy, ": ")
		rows = append(rows, row{Name: oneLine(name, 120), Value: oneLine(text, 1000)})
	}
	return rows
}

func nonNegative(n int64) uint64 { return uint64(max(n, 0)) }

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

// plural returns n followed by the matching form of a noun.
func plural(n int64, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return count(n) + " " + many
}

// addsDetail reports whether a failed job's reason contains more than the number of failed objects,
// which the message already shows.
func addsDetail(reason string) bool { return reason != "" && !reasoncode.IsFailureCount(reason) }

func formatTime(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 MST") }

func color(s Severity) htmltemplate.CSS {
	return map[Severity]htmltemplate.CSS{Info: "#0b69a3", Warning: "#a15c07", Critical: "#b42318"}[s]
}

// codeSpan matches text in backquotes.
var codeSpan = regexp.MustCompile("`([^`]*)`")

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

package notify

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"text/template"

	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
)

// maxText is the maximum length of a line of a message, in characters. It is more than the state stores
// of any cause, so that a message never shortens one.
const maxText = 8000

// anyProblem names the template of every notification that has a Job and a Problem, whatever its kind.
const anyProblem Kind = "problem"

// item is one notification, put into words for the layout templates.
type item struct {
	Notice     Notice
	Severity   Severity
	Title      string
	shortTitle string // Title with a long job ID or node name abbreviated
	Lead       string // what happened
	Cause      string // why it happened; "" if that needs no explanation
	Action     string // the one thing to do; "" if there is nothing
	Note       string // further advice, which follows the counts; may be ""
	Chart      string // name of its chart; empty if there is none
}

// wordingData is the input to the template of a kind. Its Job and Problem are never nil.
type wordingData struct {
	Notice
	Example string // a translated error of the job's failed objects or listings; "" if none is known
}

// readKind loads the template for a kind. Its first line is the title, and its second says what
// happened. Lines that begin with "cause=", "action=" and "note=" may follow; see item.
func (r *Renderer) readKind(k Kind) error {
	data, err := templates.ReadFile("templates/" + r.lang + "/" + string(k) + ".txt")
	if err != nil {
		return err
	}
	lines := strings.Split(strings.TrimSpace(string(data)), "\n")
	if len(lines) < 2 {
		return errors.New("the template has no body")
	}
	parts := map[string]string{"title": lines[0], "lead": lines[1], "cause": "", "action": "", "note": ""}
	for _, line := range lines[2:] {
		name, text, _ := strings.Cut(line, "=")
		if earlier, known := parts[name]; !known || earlier != "" {
			return fmt.Errorf("invalid line %q: expected cause=, action= or note=, each at most once", line)
		}
		parts[name] = text
	}
	r.wording[k] = template.New(string(k)).Funcs(template.FuncMap{
		"count": count, "plural": display.Plural, "addsDetail": addsDetail, "command": cmdline.New, "word": r.word,
		"time": formatTime, "outcomes": r.outcomes, "join": strings.Join, "tolerance": r.tolerance,
		"translate": r.translate, "gist": gist, "withExample": r.withExample, "isDeletionLimit": isDeletionLimit,
	})
	for name, text := range parts {
		if _, err := r.wording[k].New(name).Parse(text); err != nil {
			return err
		}
	}
	return nil
}

// item puts the notification with the index i into words, and adds its chart to m.
func (r *Renderer) item(n *Notice, i int, m *Message) (item, error) {
	it := item{Notice: *n, Severity: SeverityOf(n.Kind)}
	wording := r.wording[n.Kind]
	if wording == nil {
		return it, fmt.Errorf("no template for notifications of kind %q", n.Kind)
	}
	if n.Job != nil && n.Problem != nil {
		wording = r.wording[anyProblem]
	}
	var errs []error
	line := func(part string, data wordingData) string {
		var text strings.Builder
		errs = append(errs, wording.ExecuteTemplate(&text, part, data))
		return oneLine(text.String(), maxText)
	}
	data := r.wordingDataOf(n)
	it.Title, it.shortTitle = cutTitle(line("title", data), maxListedTitle), line("title", withShortNames(data))
	it.Lead, it.Cause, it.Action, it.Note = line("lead", data), line("cause", data), line("action", data), line("note", data)
	if err := errors.Join(errs...); err != nil {
		return it, fmt.Errorf("render notification: %w", err)
	}
	if n.Job == nil {
		return it, nil
	}
	png, err := drawRates(n.Job.Rates)
	if png != nil {
		it.Chart = fmt.Sprintf("rates%d", i)
		m.Charts = append(m.Charts, Chart{it.Chart, png})
	}
	return it, err
}

func (r *Renderer) wordingDataOf(n *Notice) wordingData {
	data := wordingData{Notice: *n}
	data.Reason = strings.TrimRight(n.Reason, ".")
	data.Job, data.Problem = cmp.Or(n.Job, &Job{}), cmp.Or(n.Problem, &Problem{})
	data.Example = r.translate(exampleOf(data.Job, data.Problem))
	return data
}

// exampleOf returns the error that best explains the failures of a job. It returns "" if the job is
// held up by something else, because the reader would take that error for the cause.
func exampleOf(j *Job, p *Problem) string {
	switch {
	case j.ReachedLimit, !slices.Contains([]string{"", "failed", "paused"}, p.Code):
		return ""
	case len(j.Failures) > 0:
		return cmp.Or(j.Failures[0].Cause, j.Abandoned)
	}
	return j.Abandoned
}

// isDeletionLimit reports whether a pass has failed only because of a deletion limit.
func isDeletionLimit(reason string) bool {
	return reasoncode.OfJob("", reason).Has(reasoncode.DeleteLimit)
}

// withExample appends an error to a cause, which may give no more than the number of failures.
func (r *Renderer) withExample(example, cause string) string {
	switch {
	case cause == "":
		return example
	case strings.Contains(cause, example):
		return cause
	}
	return cause + r.wordWith("with example", example)
}

// headline returns the item that the subject and the first lines of a message are about. It is the most
// severe one, apart from those that a later item about the same job or node has superseded.
func headline(items []item) item {
	type topic struct{ job, node string }
	var chosen item
	superseded := map[topic]bool{}
	for i := len(items) - 1; i >= 0; i-- {
		n := &items[i].Notice
		about := topic{cmp.Or(n.Job, &Job{}).ID, n.Node}
		if !superseded[about] && items[i].Severity >= chosen.Severity {
			chosen = items[i]
		}
		superseded[about] = true
	}
	return chosen
}

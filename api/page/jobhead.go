package page

import (
	"cmp"
	"encoding/json"
	"html/template"
	"net/http"
	"net/url"
	"slices"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
)

// jobLink is a button or link for an action on a job.
type jobLink struct {
	Name     string // its key in jobLinks
	Label    phrase
	Path     string // below the job's URL; empty if the action is confirmed in a popover
	Operator bool   // viewers may not use it
	Danger   bool
	Download bool
	// Target returns the ID of the job that Path belongs to, or "" if there is none. It is nil for the job itself.
	Target func(*client.Job) string
	URL    string // set by jobHead.Link
}

func jobLinks() map[string]jobLink {
	return map[string]jobLink{
		"pause":            {Label: say("Pause"), Operator: true},
		"continue":         {Label: say("Resume"), Operator: true},
		"retry":            {Label: say("Retry"), Operator: true},
		"run":              {Label: say("Run a pass now"), Path: "/run", Operator: true},
		"edit":             {Label: say("Edit the job"), Path: "/edit", Operator: true},
		"verify":           {Label: say("Verify"), Path: "/verify", Operator: true},
		"repair":           {Label: say("Resolve the differences"), Path: "/verify", Operator: true, Target: originOf},
		"verify-origin":    {Label: say("Verify"), Path: "/verify", Operator: true, Target: originOf},
		"run-origin":       {Label: say("Run a pass now"), Path: "/run", Operator: true, Target: originOf},
		"origin-cutover":   {Label: say("Continue the cutover"), Path: "/cutover", Target: originOf},
		"check":            {Label: say("Open the check"), Path: "#failures", Target: checkOf},
		"late-writes":      {Label: say("Review late writes"), Path: "/cutover"},
		"records":          {Label: say("Object records (JSONL)"), Path: "/records.jsonl", Download: true},
		"deletions":        {Label: say("Review deletions"), Path: "/deletions"},
		"limits":           {Label: say("Raise the limits"), Path: "/edit?focus=delete.max#f-delete.max", Operator: true},
		"conflicts":        {Label: say("Review conflicts"), Path: "/conflicts"},
		"unmoved":          {Label: say("See the reasons"), Path: "/unmoved"},
		"cutover":          {Label: say("Prepare the cutover"), Path: "/cutover"},
		"continue-cutover": {Label: say("Continue the cutover"), Path: "/cutover"},
		"report":           {Label: say("Download the signed report"), Path: "/" + signedReport, Download: true},
		"restart":          {Label: say("Restart from scratch"), Path: "/restart", Operator: true, Danger: true},
		"cancel":           {Label: say("Cancel the job"), Path: "/cancel", Operator: true, Danger: true},
		"remove":           {Label: say("Remove the job"), Path: "/remove", Operator: true, Danger: true},
	}
}

func originOf(j *client.Job) string { return j.DerivedFrom }

func checkOf(j *client.Job) string { return cmp.Or(j.Findings, &client.Findings{}).Check }

// description holds the parts of a job's configuration that its pages show.
type description struct {
	Type        string
	Source      struct{ URL string }
	Destination struct{ URL string }
	Buckets     struct {
		All      bool
		Settings json.RawMessage
	}
	Limits      struct{ Bandwidth, Requests string }
	MaxFailures int64 `json:"max_failures"`
	Priority    int
}

// jobHead is the data for the title and the tabs that all pages of a job share.
type jobHead struct {
	jobRow
	Spec     description
	Tab      string // the current tab; empty for the job's status
	Operates bool
}

func (p *Page) readHead(r *http.Request, who *visitor, j *client.Job) (jobHead, error) {
	h := jobHead{jobRow: newRow(j), Operates: who.Operates()}
	err := p.get(r, who, jobPath(j.ID)+"/spec", &h.Spec)
	return h, err
}

// showTab sends the named template below a job's title and tabs.
func (x *exchange) showTab(j *client.Job, tab, name, title string, data any) error {
	head, err := x.p.readHead(x.r, x.who, j)
	if err != nil {
		return err
	}
	head.Tab = tab
	body, err := x.p.render(variantOf(x.lang, head), name, data)
	if err != nil {
		return err
	}
	return x.show("job-tab", title, struct {
		jobHead
		Body template.HTML
		Live bool // the layout reports a missing leader only on static pages
	}{head, template.HTML(body), x.live}) // already escaped by html/template
}

// Controls reports whether the visitor can change the job. A child is controlled through its parent.
func (h jobHead) Controls() bool { return h.Operates && h.Parent == "" }

// IsMigration reports whether the job moves a bucket or server, and not only its objects.
func (h jobHead) IsMigration() bool {
	buckets := h.Spec.Buckets
	return h.Type == "" && h.Parent == "" && (buckets.All || len(buckets.Settings) > 0 || h.Watch.Stage() != "")
}

// Link returns the named action, or nil if there is none or the visitor cannot use it.
func (h jobHead) Link(name string) *jobLink {
	l, ok := jobLinks()[name]
	if !ok || l.Operator && !h.Controls() || h.Parent != "" && name != "deletions" && name != "unmoved" {
		return nil
	}
	id := h.ID
	if l.Target != nil {
		id = l.Target(h.Job)
		if id == "" {
			return nil
		}
	}
	l.Name = name
	if l.Path != "" {
		l.URL = "/jobs/" + url.PathEscape(id) + l.Path
	}
	return &l
}

// Offers returns the names of the actions that apply to the job's state, destructive ones last.
func (h jobHead) Offers() (names []string) {
	if h.Stale { // Every action needs a leader.
		return nil
	}
	can := jobstatus.Actions(h.Job)
	active := h.State != fsm.Paused && (can["pause"] || h.Watching() || h.NextPassAt != nil)
	offer := func(name string, applies bool) {
		if applies && h.Link(name) != nil {
			names = append(names, name)
		}
	}
	offer("pause", active)
	offer("continue", can["continue"])
	offer("retry", can["retry"])
	offer("run", h.State == fsm.Waiting || h.State == fsm.Succeeded || h.State == fsm.Failed)
	offer("deletions", h.PendingDeletions > 0 || h.Watch != nil && h.Watch.Held > 0)
	offer("edit", true)
	offer("restart", can["redo"])
	offer("cancel", active || can["continue"])
	offer("remove", h.State != fsm.Running)
	return names
}

// Offered reports whether Offers contains name.
func (h jobHead) Offered(name string) bool { return slices.Contains(h.Offers(), name) }

// Menu returns the destructive or the other actions on offer, without the one that comes next.
func (h jobHead) Menu(danger bool) (links []*jobLink) {
	for _, name := range h.Offers() {
		if l := h.Link(name); name != h.Status.Next && l.Danger == danger {
			links = append(links, l)
		}
	}
	return links
}

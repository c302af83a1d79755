package page

import (
	"crypto/rand"
	"encoding/json"
	"net/http"
	"net/url"
	"strings"

	"github.com/goccy/go-yaml"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

func jobActionScreens() []screen {
	all := []screen{
		{pattern: "/jobs/{id}/configuration", get: showConfiguration},
		{pattern: "/jobs/{id}/reports", get: showReports},
	}
	for name, a := range jobActions() {
		all = append(all, screen{pattern: "/jobs/{id}/" + name, role: fsm.Operator, get: a.ask, post: a.perform})
	}
	return all
}

// jobAction is an API verb with a confirmation page. Its texts are in English.
type jobAction struct {
	verb                        string // empty to remove the job
	title, effect, button, done string
	danger                      bool
}

func jobActions() map[string]jobAction {
	return map[string]jobAction{
		"run": {
			verb: "run", title: "Run a pass now?", button: "Run a pass now", done: "Pass requested.",
			effect: "The pass lists the whole source, and its report replaces the current one. The schedule does not change.",
		},
		"restart": {
			verb: "redo", title: "Restart this job from scratch?", button: "Restart from scratch", done: "Job restarted from scratch.",
			effect: "This clears the job's passes, report and failure list, and lists the whole source again. " +
				"The totals of the whole job are kept, and so are the copies.",
			danger: true,
		},
		"cancel": {
			verb: "cancel", title: "Cancel this job?", button: "Cancel the job", done: "Job canceled.", danger: true,
			effect: "Unfinished uploads and pending changes are lost, and the job cannot be resumed. Copied objects and their records are kept.",
		},
		"remove": {
			title: "Remove this job?", button: "Remove the job", done: "Job removed.", danger: true,
			effect: "Its configuration, records and reports are lost, so download the reports first. No objects are deleted.",
		},
	}
}

func (a jobAction) ask(x *exchange) error {
	j, err := x.job()
	if err != nil {
		return err
	}
	var warnings []string
	if a.verb == "run" || a.verb == "redo" {
		warnings, err = x.passWarnings(j)
		if err != nil {
			return err
		}
	}
	c := &confirmation{
		Title: x.t(a.title), Subject: j.ID, Lines: append([]string{x.t(a.effect)}, warnings...),
		Button: x.t(a.button), Danger: a.danger || len(warnings) > 0, Fields: boundTo(j), Back: x.jobURL(""),
	}
	if a.verb == "" {
		return askToRemove(x, j, c)
	}
	return x.confirm(c)
}

func (a jobAction) perform(x *exchange) error {
	if a.verb == "" {
		return removeJob(x, a.done)
	}
	var body any
	if a.verb == "cancel" {
		body = client.Reason{Reason: "canceled by " + x.who.Name}
		// A running job must be paused first. If that fails, the next request reports the cause.
		_ = x.call(http.MethodPost, x.instancePath("/pause"), nil, nil)
	}
	if err := x.callOnce(http.MethodPost, x.instancePath("/"+a.verb), body, nil); err != nil {
		return err
	}
	if x.r.URL.Query().Get("then") == "deletions" {
		return x.redirect(x.jobURL("/deletions"), "")
	}
	return x.redirect(x.jobURL(""), a.done)
}

// onceField is the hidden field that holds a form's idempotency key.
const onceField = "once"

// boundTo returns the hidden fields that make a form apply only once, and only to j.
func boundTo(j *client.Job) map[string]string {
	return map[string]string{"instance": j.Instance, onceField: rand.Text()}
}

// callOnce is like call, but has no further effect if the form is submitted again.
func (x *exchange) callOnce(method, path string, body, into any) error {
	_, err := x.p.call(x.r, x.who, method, path, map[string]string{client.KeyHeader: x.form.Get(onceField)}, body, into)
	return err
}

// job returns the job in the page's path, and makes t use the terms for its source.
func (x *exchange) job() (*client.Job, error) {
	j := &client.Job{}
	if err := x.get(jobPath(x.r.PathValue("id")), j); err != nil {
		return j, err
	}
	head, err := x.p.readHead(x.r, x.who, j)
	x.files = head.ReadsDirectory()
	return j, err
}

// jobURL returns the address of one of the job's pages.
func (x *exchange) jobURL(suffix string) string {
	return "/jobs/" + url.PathEscape(x.r.PathValue("id")) + suffix
}

// instancePath returns an API path for the job that the form was shown for.
func (x *exchange) instancePath(suffix string) string {
	return jobPath(x.r.PathValue("id")) + suffix + "?instance=" + url.QueryEscape(x.form.Get("instance"))
}

func showConfiguration(x *exchange) error {
	j, err := x.job()
	if err != nil {
		return err
	}
	var spec json.RawMessage
	if err := x.get(jobPath(j.ID)+"/spec", &spec); err != nil {
		return err
	}
	text, err := yaml.JSONToYAML(spec)
	if err != nil {
		return err
	}
	return x.showTab(j, "configuration", "configuration.html", "Configuration", struct {
		*client.Job
		Lines    []string
		Operates bool
	}{j, strings.Split(strings.TrimSpace(string(text)), "\n"), x.who.Operates()})
}

func showReports(x *exchange) error {
	j, err := x.job()
	if err != nil {
		return err
	}
	x.live = true
	return x.showTab(j, "reports", "reports.html", "Reports", j)
}

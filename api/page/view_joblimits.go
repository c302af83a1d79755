package page

import (
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
)

// limitsForm is the data for the form that changes a job's limits on its page. Its maps are keyed by
// the names of the fields.
type limitsForm struct {
	Stored map[string]string // the job's current values
	Values map[string]string // Stored, with the user's edits on top
	Posted bool              // the form is shown again without having been saved
}

// limitsOf returns the values that the form shows for a configuration.
func limitsOf(spec *description) map[string]string {
	text := func(n int64) string {
		if n == 0 {
			return ""
		}
		return strconv.FormatInt(n, 10)
	}
	return map[string]string{
		"bandwidth": spec.Limits.Bandwidth, "requests": spec.Limits.Requests,
		"max_failures": text(spec.MaxFailures), "priority": text(int64(spec.Priority)),
	}
}

// editedLimits returns the fields of a posted form that differ from the values that they were shown for.
func editedLimits(form url.Values) map[string]string {
	edits := map[string]string{}
	for name := range limitsOf(&description{}) {
		if value := strings.TrimSpace(form.Get(name)); value != form.Get(wasPrefix+name) {
			edits[name] = value
		}
	}
	return edits
}

// newLimitsForm returns the form for a configuration. posted is the request's form, and may be nil.
func newLimitsForm(spec *description, posted url.Values) limitsForm {
	f := limitsForm{Stored: limitsOf(spec), Values: limitsOf(spec), Posted: posted.Get("do") == "limits"}
	if f.Posted {
		maps.Copy(f.Values, editedLimits(posted))
	}
	return f
}

// changeLimits saves only the limits that the user has edited, so that other users' changes stay.
func changeLimits(p *Page, r *http.Request, who *visitor, path string) (*notice, error) {
	path += "?instance=" + url.QueryEscape(r.PostForm.Get("instance"))
	var text json.RawMessage
	header, err := p.call(r, who, http.MethodGet, path, nil, nil, &text)
	if err != nil {
		return nil, err
	}
	var current description
	var spec map[string]any
	if err := errors.Join(json.Unmarshal(text, &current), json.Unmarshal(text, &spec)); err != nil {
		return nil, err
	}
	stored, edits := limitsOf(&current), editedLimits(r.PostForm)
	for _, name := range slices.Sorted(maps.Keys(edits)) {
		if now := stored[name]; now != r.PostForm.Get(wasPrefix+name) && now != edits[name] {
			return nil, &client.Problem{Status: http.StatusConflict, Title: describeConflict(languageOf(r), name, now)}
		}
		setLimit(spec, name, edits[name])
	}
	var done client.Edited
	_, err = p.call(r, who, http.MethodPut, path, map[string]string{"If-Match": header.Get("Etag")}, spec, &done)
	if err == nil && len(done.Changed) == 0 {
		return &notice{Text: "same"}, nil
	}
	return &notice{Text: "limits"}, err
}

// setLimit puts the text of one of the form's fields into a job's configuration.
func setLimit(spec map[string]any, name, text string) {
	if name == "bandwidth" || name == "requests" {
		limits := map[string]any{}
		if old, ok := spec["limits"].(map[string]any); ok {
			limits = old
		}
		limits[name], spec["limits"] = text, limits
		if text == "" {
			delete(limits, name)
		}
		if len(limits) == 0 {
			delete(spec, "limits")
		}
		return
	}
	n, err := strconv.ParseInt(text, 10, 64)
	switch {
	case text == "" || text == "0":
		delete(spec, name)
	case err != nil:
		spec[name] = text // let the API report the error
	default:
		spec[name] = n
	}
}

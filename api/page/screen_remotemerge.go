package page

import (
	"errors"
	"maps"
	"net/http"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
)

// hasCode reports whether err is an API problem with the given code.
func hasCode(err error, code string) bool {
	problem, ok := errors.AsType[*client.Problem](err)
	return ok && problem.Code() == code
}

// baseRevision returns the revision that the posted form was shown for. A form for a new remote has
// none, which matches no revision of a stored one.
func (r *remoteForm) baseRevision() string {
	if !r.form.Has("revision") {
		return `""`
	}
	return r.form.Get("revision")
}

// isOutdated reports whether someone else has changed, removed or added the remote since the posted
// form was shown.
func (r *remoteForm) isOutdated() bool {
	return r.form.Has("name") && r.form.Get("revision") != r.revision
}

// mergeInput sets r.values to the stored settings with the user's edits on top. It marks the fields
// that someone else has edited too.
func (r *remoteForm) mergeInput() {
	posted := map[string]string{}
	for name := range r.stored {
		if r.form.Has(name) {
			posted[name] = r.input(name)
		}
	}
	r.restoreSecrets(heldRemoteField, posted)
	r.values = maps.Clone(r.stored)
	for name, value := range posted {
		was, now := r.input(wasPrefix+name), normalized(r.stored[name])
		switch {
		case !r.form.Has(name), value == now:
		case r.name == "" && value == was && strings.Contains(value, secretMask):
			r.errs[name] = r.t("This secret was removed with the remote. Enter it again.")
		case r.name == "":
			r.values[name] = value
		case value != was:
			r.values[name] = value
			if r.isOutdated() && was != now {
				r.errs[name] = describeConflict(r.lang, name, now)
			}
		}
	}
}

// explainOutdated puts a notice above a form that now shows another revision than it was posted for.
func (r *remoteForm) explainOutdated() {
	text := r.t("Someone else has removed this remote. Save the form to add it again.")
	if r.name != "" {
		text = r.t("This remote has changed since you opened it. Nothing was saved. The form now shows its current values with your edits. Check them, then save again.")
	}
	r.status, r.notice = http.StatusPreconditionFailed, &notice{Bad: true, Text: text}
}

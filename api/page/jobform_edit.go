package page

import (
	"cmp"
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
)

// baseField holds jobForm.base as JSON. It has no secrets, because the API masks them.
const baseField = "base"

func (f *jobForm) specPath() string {
	return jobPath(f.id) + "/spec?instance=" + url.QueryEscape(f.instance)
}

// stored returns the job's current configuration and its revision.
func (f *jobForm) stored() (values map[string]string, revision string, err error) {
	var spec json.RawMessage
	header, err := f.p.call(f.r, f.who, http.MethodGet, f.specPath(), nil, nil, &spec)
	if err != nil {
		return nil, "", err
	}
	c, err := f.convert(client.Draft{File: string(spec)})
	return c.Fields, header.Get("Etag"), err
}

func (f *jobForm) loadBase() (err error) {
	f.instance = f.form.Get("instance")
	switch {
	case f.id == "":
	case len(f.form) == 0:
		var j client.Job
		if err := f.get(jobPath(f.id), &j); err != nil {
			return err
		}
		f.instance = j.Instance
		f.base, _, err = f.stored()
	case json.Unmarshal([]byte(f.form.Get(baseField)), &f.base) != nil:
		err = &client.Problem{Status: http.StatusBadRequest, Title: f.t("The form is incomplete. Open it again.")}
	}
	return err
}

func (f *jobForm) encodedBase() string {
	// With one value per line, draftOf cannot mistake two of them for a URL with a password.
	text, _ := json.MarshalIndent(f.base, "", "") // A map of strings can always be encoded.
	return string(text)
}

// rebase applies the user's changes to the current configuration, and returns the keys that they
// change. A key that someone else has changed too gets an error.
func (f *jobForm) rebase(current map[string]string) (changed []string) {
	for _, k := range f.keys {
		mine, base, theirs := f.values[k.Key], f.base[k.Key], current[k.Key]
		if mine == base || mine == theirs {
			f.values[k.Key] = theirs
			continue
		}
		changed = append(changed, k.Key)
		if theirs != base {
			f.errs[k.Key] = f.t("Someone else has changed this to %s. Save again to replace their value.", cmp.Or(theirs, k.Default))
		}
	}
	f.base = current
	return changed
}

// affectsDeletions reports whether a key determines which objects a job deletes.
func affectsDeletions(key string) bool {
	section, name, _ := strings.Cut(key, ".")
	return name == "url" || slices.Contains([]string{"delete", "move", "filter", "buckets", "at", "versions", "preset"}, section)
}

// save stores the user's changes. Unless confirmed is set, it asks before changing what is deleted.
func (f *jobForm) save(confirmed bool) error {
	current, revision, err := f.stored()
	if err != nil {
		return err
	}
	changed := f.rebase(current)
	if _, err := f.uploadList(); err != nil {
		return err
	}
	c, err := f.check()
	switch {
	case err != nil:
		return err
	case len(f.errs) > 0:
		return &client.Problem{Status: http.StatusConflict}
	case !confirmed && f.moves() && slices.ContainsFunc(changed, affectsDeletions):
		return f.showStep("jobform-moving", f.hidden(), changed)
	case !confirmed && f.deletes() && slices.ContainsFunc(changed, affectsDeletions):
		return f.showStep("jobform-deleting", f.hidden(), changed)
	}
	if _, err := f.p.call(f.r, f.who, http.MethodPut, f.specPath(), map[string]string{"If-Match": revision}, c.Job, nil); err != nil {
		return err
	}
	return f.redirect("/jobs/"+url.PathEscape(f.id), "Configuration saved.")
}

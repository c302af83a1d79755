package page

import (
	"cmp"
	"crypto/rand"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
)

const (
	// maxDraftForm is the maximum size of a remote's form, and of a job's without its list, in bytes.
	maxDraftForm = 4 << 20
	// maxJobForm has room for a list that is encoded in the form, and for another that replaces it.
	maxJobForm = maxDraftForm + 3*maxListSize
	// draftField holds the ID under which form.js remembers the input for the browser's history.
	draftField = "draft"
	// postedField is present if the page responds to a form, and so has input that form.js must remember.
	postedField = "posted"
)

func jobFormScreens() []screen {
	form := func(pattern string) screen {
		return screen{
			pattern: pattern, role: fsm.Operator, maxForm: maxJobForm, get: showJobForm, post: postJobForm,
			secret: isJobSecret, scrub: maskDraft,
		}
	}
	return []screen{form("/new"), form("/jobs/{id}/edit"), {pattern: "/plans/{id}", role: fsm.Operator, get: showPlanProgress}}
}

// isJobSecret reports whether a field of the job form may have secrets that its name does not suggest.
func isJobSecret(field string) bool {
	ofList := []string{listTextField, listFileField, listFileField + fileNameSuffix, heldListField, heldHeadersField}
	return isRemoteSecret(field) || field == plannedField || slices.Contains(ofList, field)
}

// maskDraft masks a list's headers and the SSE-C keys in the draft of an expired session. If the keys were
// dropped like other secrets, the job would be valid without them, and would write unencrypted copies.
func maskDraft(draft url.Values) {
	if masked, headers := maskHeaders(draft.Get("source.url")); len(headers) > 0 {
		draft.Set("source.url", masked)
	}
	for _, key := range []string{"source.sse_c_key", "destination.sse_c_key"} {
		if strings.TrimSpace(draft.Get(key)) != "" {
			draft.Set(key, secretMask)
		}
	}
}

// jobForm is a job that is being written or edited. The form, the YAML editor, the store browser, a
// new remote and the plan are steps at one URL. Each posts all values, so nodes keep no drafts.
type jobForm struct {
	*exchange
	id     string // the job that is being edited; "" for a new job
	keys   []client.JobKey
	values map[string]string // field texts by job key, including the secrets that were typed
	base   map[string]string // the values that an edit started from
	errs   map[string]string // by field name
	preset map[string]string // the values that the job's preset gives to unset keys; set by check
	list   *formList         // nil if none was pasted or uploaded

	cluster clusterFacts

	instance  string // client.Job.Instance of the job that is being edited
	focus     string // the field to focus if none has an error
	unplanned bool   // the job is valid, but planning it failed
}

func loadJobForm(x *exchange) (*jobForm, error) {
	var table client.JobKeys
	if err := x.get("/v1/job-keys?lang="+x.lang, &table); err != nil {
		return nil, err
	}
	cluster, err := x.readCluster()
	if err != nil {
		return nil, err
	}
	f := &jobForm{
		exchange: x, id: x.r.PathValue("id"), keys: table.Keys, values: map[string]string{}, errs: map[string]string{}, cluster: cluster,
	}
	if err := f.loadBase(); err != nil {
		return nil, err
	}
	for _, k := range f.keys {
		// A secret is missing from the form after the session has expired. That does not remove it.
		f.values[k.Key] = f.base[k.Key]
		if x.form.Has(k.Key) {
			f.values[k.Key] = x.input(k.Key)
		}
	}
	x.restoreSecrets(heldField, f.values)
	f.readSides()
	f.restoreHeaders()
	f.readList()
	return f, nil
}

func showJobForm(x *exchange) error {
	f, err := loadJobForm(x)
	switch {
	case err != nil:
		return err
	case x.form.Has("file"):
		return f.showFile(maskSecrets(x.form.Get("file")), "")
	case x.form.Has(remoteForField):
		return f.remoteStep((*remoteForm).showForm)
	case f.id != "" || len(x.form) > 0:
		f.focus = x.r.URL.Query().Get("focus")
		return f.showFields()
	}
	name := x.r.URL.Query().Get("goal")
	if name == "yaml" {
		return f.showFile("", "")
	}
	for _, g := range f.goals() {
		if g.Name == name {
			maps.Copy(f.values, g.values)
			return f.showFields()
		}
	}
	return f.showGoals()
}

func postJobForm(x *exchange) error {
	f, err := loadJobForm(x)
	if err != nil {
		return err
	}
	if x.form.Has("file") {
		err := f.readFile()
		if problem, ok := errors.AsType[*client.Problem](err); ok {
			x.status = problem.Status
			masked := maskSecrets(x.form.Get("file"))
			if masked != x.form.Get("file") {
				x.notice = &notice{Bad: true, Text: x.t("The secrets in this file were discarded. Enter them again.")}
			}
			return f.showFile(masked, TranslateMessage(f.lang, problem.Error(), problem.Message))
		}
		if err != nil {
			return err
		}
	}
	err = f.step()
	if problem, ok := errors.AsType[*client.Problem](err); ok {
		return f.reject(problem)
	}
	return err
}

// step handles the button that was pressed.
func (f *jobForm) step() error {
	switch do := f.form.Get("do"); {
	case do == "form":
		f.cancelPlan()
	case f.form.Has(remoteForField):
		return f.remoteStep((*remoteForm).post)
	case f.form.Has("browse") || f.form.Has("open") || f.form.Has("continue"):
		return f.browse()
	case do == "choose":
		return f.choose()
	case do == "yaml":
		file, err := f.maskedFile()
		if err != nil {
			return err
		}
		return f.showFile(file, "")
	case f.id != "" && (do == "save" || do == "save-deleting"):
		return f.save(do == "save-deleting")
	case f.id == "" && (do == "plan" || do == "skip-plan"):
		return f.plan(do == "skip-plan")
	case f.id == "" && (do == "check-plan" || do == "stop-plan"):
		return f.resumePlan(do == "stop-plan")
	case f.id == "" && do == "start":
		return f.start()
	}
	return f.showFields()
}

func (f *jobForm) convert(d client.Draft) (*client.Converted, error) {
	c := &client.Converted{Draft: client.Draft{Fields: map[string]string{}}}
	return c, f.call(http.MethodPost, "/v1/convert", d, c)
}

// check converts the job that the form describes, and sets f.preset.
func (f *jobForm) check() (*client.Converted, error) {
	c, err := f.convert(client.Draft{Fields: f.jobValues()})
	f.preset = c.Preset
	return c, err
}

// masked returns a copy of values with the secrets masked.
func (f *jobForm) masked(values map[string]string) map[string]string {
	values, _ = f.holdHeaders(values)
	values, _ = f.holdSecrets(heldField, values, f.isSecret)
	return values
}

// maskedFile returns the job file, with its secrets masked.
func (f *jobForm) maskedFile() (string, error) {
	shown := f.masked(f.jobValues())
	c, err := f.convert(client.Draft{Fields: shown})
	return c.File, err
}

// value returns the decoded value of a key, or the one that its preset gives to it.
func (f *jobForm) value(key string) string {
	return display.DecodeField(cmp.Or(f.values[key], f.preset[key]))
}

// readFile replaces the values with those of the posted job file.
func (f *jobForm) readFile() error {
	c, err := f.convert(client.Draft{File: f.form.Get("file")})
	if err != nil {
		return err
	}
	for _, k := range f.keys {
		f.values[k.Key] = c.Fields[k.Key]
	}
	f.restoreSecrets(heldField, f.values)
	f.restoreHeaders()
	return nil
}

// isSecret reports whether a field holds a secret, or a URL with a password in it.
func (f *jobForm) isSecret(name string) bool {
	if name == "source.url" && f.hasListSource() && f.p.cfg.Lists.HasSecrets(withoutHeaders(f.value(name))) {
		return true
	}
	return maskURLs(f.values[name]) != f.values[name] ||
		slices.ContainsFunc(f.keys, func(k client.JobKey) bool { return k.Key == name && k.Secret })
}

// reject shows the form again, with a problem beside the fields that it concerns.
func (f *jobForm) reject(problem *client.Problem) error {
	text := problem.Error()
	firstWord, _, _ := strings.Cut(text, " ")
	field := cmp.Or(problem.Field, firstWord)
	if rest, ok := strings.CutPrefix(text, "prices: "); ok {
		name, _, _ := strings.Cut(rest, ":")
		f.errs[pricePrefix+name] = rest
	}
	if problem.Code() == client.CodeJobExists {
		field, text = "id", TranslateMessage(f.lang, text, problem.Message)
	}
	if at := strings.Index(text, field+": "); at >= 0 {
		text = text[at:] // The position refers to a file that the user has not seen.
	}
	for _, k := range f.keys {
		if k.Help != "" && (k.Key == field || slices.Contains(problem.Keys, k.Key)) {
			f.errs[k.Key] = text
		}
	}
	f.status, f.notice = problem.Status, f.p.errorNotice(f.r, problem)
	if len(f.errs) > 0 {
		f.notice = &notice{Bad: true, Text: f.t("Correct the marked fields.")}
	}
	if problem.Code() == client.CodeInvalidJob {
		// The problem describes only the first invalid value.
		if c, err := f.check(); err == nil {
			maps.Copy(f.errs, c.Errors)
		}
	}
	return f.showFields()
}

// hidden returns all of the form's fields, with secrets masked.
func (f *jobForm) hidden() map[string]string {
	values, heldHeaders := f.holdHeaders(f.values)
	fields, held := f.holdSecrets(heldField, values, f.isSecret)
	fields[heldField], fields[heldHeadersField], fields[baseField] = held, heldHeaders, f.encodedBase()
	fields["instance"], fields[draftField] = f.instance, cmp.Or(f.form.Get(draftField), rand.Text())
	if f.form != nil {
		fields[postedField] = "true"
	}
	f.holdList(fields)
	for name, price := range f.prices() {
		fields[pricePrefix+name] = price
	}
	return fields
}

// showStep shows a template with the data that all steps share.
func (f *jobForm) showStep(template string, hidden map[string]string, step any) error {
	title, stage := f.goal().Title, "details"
	switch template {
	case "jobgoals.html":
		title, stage = f.t("New job"), "goal"
	case "jobfile.html":
		title = f.t("New job")
	case "jobplan.html", "jobplan-running":
		stage = "plan"
	}
	if f.id != "" {
		title = f.t("Edit job %s", f.id)
	}
	return f.show(template, title, map[string]any{"Title": title, "ID": f.id, "Stage": stage, "Hidden": hidden, "Step": step})
}

func (f *jobForm) showFile(text, problem string) error {
	return f.showStep("jobfile.html", f.hidden(), &formField{
		Name: "file", Label: f.t("Job file"), Value: text, Error: problem, Lines: true, Focus: true,
		Help: f.t("The same YAML that `brigade ctl add` reads. Secrets appear as `***`. Comments are not kept."),
	})
}

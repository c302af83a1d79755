package page

import (
	"cmp"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
)

// remoteFields returns the settings of a remote other than its options, by their JSON names.
func remoteFields(d *client.RemoteDefinition) map[string]*string {
	return map[string]*string{
		"name": &d.Name, "endpoint": &d.Endpoint, "region": &d.Region,
		"access_key": &d.AccessKey, "secret_key": &d.SecretKey, "session_token": &d.SessionToken,
		"role_arn": &d.RoleARN, "role_external_id": &d.RoleExternalID, "role_session_name": &d.RoleSessionName,
		"ca": &d.CA, "fingerprint": &d.Fingerprint, "client_cert": &d.ClientCert, "client_key": &d.ClientKey, "proxy": &d.Proxy,
	}
}

func isRemoteSecret(field string) bool {
	return slices.Contains([]string{"access_key", "secret_key", "session_token", "role_external_id", "client_key", "proxy"}, field)
}

// remoteForm is a remote that is being added or edited, on its own page or as a step of a job's form.
type remoteForm struct {
	*exchange
	name   string            // the remote that is being edited; "" for a new one
	vendor vendor            // zero until one is chosen
	values map[string]string // the posted fields, on top of the stored settings
	errs   map[string]string // by field name

	revision string            // the current revision of the stored remote; "" for a new one
	stored   map[string]string // its settings by field name, with secrets masked

	job    map[string]string       // the hidden fields of the job's form; nil on the remote's own page
	saved  func(name string) error // responds once the remote is stored
	failed []client.RemoteCheck    // the checks that kept it from being stored
}

func withRemoteForm(step func(*remoteForm) error) func(*exchange) error {
	return func(x *exchange) error {
		r, err := loadRemoteForm(x)
		if err != nil {
			return err
		}
		return step(r)
	}
}

func loadRemoteForm(x *exchange) (*remoteForm, error) {
	r := &remoteForm{exchange: x, name: x.r.PathValue("name"), errs: map[string]string{}}
	r.saved = func(name string) error { return x.redirect(remotePage(name), "Remote saved.") }
	var stored client.Remote
	if r.name != "" {
		err := x.callRemote(http.MethodGet, "", nil, &stored)
		switch {
		case hasCode(err, client.CodeNoRemote) && x.form != nil:
			r.name = "" // The input survives as a new remote.
		case err != nil:
			return nil, err
		}
	}
	r.revision, r.stored = stored.Revision, remoteValues(stored.Definition)
	if r.name != "" {
		r.stored["vendor"] = cmp.Or(vendorOf(stored.Definition), vendorByID("other")).ID
	}
	r.mergeInput()
	r.vendor = vendorByID(r.values["vendor"])
	return r, nil
}

// remoteValues returns the values of the form's fields for a definition.
func remoteValues(d client.RemoteDefinition) map[string]string {
	values := map[string]string{"vendor": "", "options": ""}
	for _, name := range slices.Sorted(maps.Keys(d.Options)) {
		values["options"] += name + "=" + d.Options[name] + "\n"
	}
	for name, value := range remoteFields(&d) {
		values[name] = *value
	}
	return values
}

// post handles the button that was pressed.
func (r *remoteForm) post() error {
	if r.form.Get("do") == "vendors" && r.name == "" {
		r.vendor = vendor{}
	}
	wasRemoved := r.isOutdated() && r.name == ""
	if r.vendor.ID == "" || !r.form.Has("name") || wasRemoved {
		return r.showForm()
	}
	return r.save()
}

// showForm shows the vendors or, once one is chosen, the fields.
func (r *remoteForm) showForm() error {
	if r.isOutdated() {
		r.explainOutdated()
	}
	hidden := map[string]string{}
	maps.Copy(hidden, r.job)
	data := map[string]any{"Hidden": hidden, "InJob": r.job != nil, "New": r.name == "", "Failed": checkRows(r.lang, r.failed)}
	title := r.t("Add remote")
	switch {
	case r.name != "":
		title = r.t("Edit remote")
	case r.vendor.ID == "":
		data["Vendors"] = vendors()
	default:
		title, hidden["vendor"] = r.t("Add remote: %s", r.t(r.vendor.Name)), r.vendor.ID
	}
	data["Title"] = title
	if r.vendor.ID == "" {
		return r.show("remoteform.html", title, data)
	}
	shown, held := r.holdSecrets(heldRemoteField, r.values, func(name string) bool {
		if name == "proxy" {
			return strings.Contains(r.values[name], "@") && !strings.Contains(r.values[name], secretMask+"@")
		}
		return isRemoteSecret(name) || strings.Contains(r.values[name], "PRIVATE KEY")
	})
	hidden[heldRemoteField] = held
	if r.name != "" {
		hidden["revision"] = r.revision
		for name, value := range r.stored {
			hidden[wasPrefix+name] = value
		}
	}
	if r.notice != nil && r.notice.Bad {
		shown["endpoint"] = maskURLs(shown["endpoint"])
	}
	if r.errs["options"] != "" {
		shown["options"] = maskSecrets(shown["options"])
	}
	sections := r.sections()
	for _, s := range sections {
		for _, f := range s.Fields {
			f.Value, f.Error, f.Unsaved = shown[f.Name], r.errs[f.Name], r.name == ""
			s.Open = s.Open || f.Value != ""
		}
	}
	focusFirstError(sections)
	data["Sections"] = sections
	return r.show("remoteform.html", title, data)
}

func (r *remoteForm) sections() []*formSection {
	x, v := r.exchange, r.vendor
	main := []*formField{{
		Name: "name", Label: x.t("Name"), Required: true, ReadOnly: r.name != "",
		Help: x.t("A short name of your choice, such as `old` or `new`."),
	}}
	if r.name != "" {
		menu := &formField{Name: "vendor", Label: x.t("Vendor")}
		for _, other := range vendors() {
			menu.Menu = append(menu.Menu, formOption{Value: other.ID, Label: x.t(other.Name), Chosen: other.ID == v.ID})
		}
		main[0].Help, main = "", append(main, menu)
	}
	var rare []*formField
	endpoint := &formField{Name: "endpoint", Label: x.t("Endpoint"), Example: v.endpoint}
	if v.endpoint != "" {
		endpoint.Help = x.t("The address of the S3 API, starting with `https://` or `http://`. It is not the web console's.")
		main = append(main, endpoint)
	} else {
		endpoint.Help = x.t("Leave empty for the vendor's public service.")
		rare = append(rare, endpoint)
	}
	if region := (&formField{Name: "region", Label: x.t("Region"), Example: v.region}); v.region != "" {
		main = append(main, region)
	} else {
		rare = append(rare, region)
	}
	return []*formSection{
		{Title: x.t("Connection"), Fields: main},
		{Title: x.t("Credentials"), Help: x.t("The cluster stores them encrypted. Without them, each node uses the credentials of its machine."), Fields: []*formField{
			{Name: "access_key", Label: x.t(cmp.Or(v.accessKey, "Access key")), Secret: true},
			{Name: "secret_key", Label: x.t(cmp.Or(v.secretKey, "Secret key")), Secret: true, Lines: v.provider == "gs"},
		}},
		{Title: x.t("Temporary credentials and roles"), Folded: true, Fields: []*formField{
			{Name: "session_token", Label: x.t("Session token"), Secret: true},
			{Name: "role_arn", Label: x.t("Role to assume"), Example: "arn:aws:iam::123456789012:role/NAME"},
			{Name: "role_external_id", Label: x.t("External ID"), Secret: true},
			{Name: "role_session_name", Label: x.t("Session name")},
		}},
		{Title: x.t("TLS, proxy and options"), Folded: true, Fields: append(rare, []*formField{
			{Name: "ca", Label: x.t("CA certificates (PEM)"), Lines: true},
			{Name: "fingerprint", Label: x.t("SHA-256 fingerprint of the server's certificate")},
			{Name: "client_cert", Label: x.t("Client certificate (PEM)"), Lines: true},
			{Name: "client_key", Label: x.t("Client key (PEM)"), Lines: true, Secret: true},
			{Name: "proxy", Label: x.t("Proxy"), Example: "http://proxy.example.com:3128"},
			{Name: "options", Label: x.t("URL options"), Lines: true, Example: "path_style=true", Help: x.t("One per line.")},
		}...)},
	}
}

// definition returns the remote that the form describes.
func (r *remoteForm) definition() client.RemoteDefinition {
	d := client.RemoteDefinition{Provider: r.vendor.provider, Options: map[string]string{}}
	for name, field := range remoteFields(&d) {
		*field = r.values[name]
	}
	for line := range strings.Lines(r.values["options"]) {
		if name, value, _ := strings.Cut(strings.TrimSpace(line), "="); name != "" {
			d.Options[strings.TrimSpace(name)] = strings.TrimSpace(value)
		}
	}
	return d
}

func (r *remoteForm) save() error {
	d := r.definition()
	if r.vendor.selfHosted() {
		d.Vendor = r.vendor.ID
	}
	if r.vendor.endpoint != "" && d.Endpoint == "" { // The credentials would be sent to Amazon.
		return r.reject(http.StatusUnprocessableEntity, "endpoint", r.t("Enter the server's address."))
	}
	passed := r.test(d)
	var err error
	switch {
	case len(r.failed) > 0:
		r.status, r.notice = http.StatusUnprocessableEntity, &notice{Bad: true, Text: r.t("The connection test failed, so the remote was not saved.")}
		return r.showForm()
	case r.name != "":
		_, err = r.p.call(r.r, r.who, http.MethodPut, "/v1"+remotePage(r.name), map[string]string{"If-Match": r.baseRevision()}, d, nil)
	default:
		err = r.call(http.MethodPost, "/v1/remotes", d, nil)
	}
	problem, ok := errors.AsType[*client.Problem](r.rewordRemoteProblem(err))
	switch {
	case hasCode(err, client.CodeOutdated), hasCode(err, client.CodeNoRemote):
		return withRemoteForm((*remoteForm).showForm)(r.exchange)
	case ok && remoteFieldOf(problem) != "":
		return r.reject(problem.Status, remoteFieldOf(problem), TranslateMessage(r.lang, problem.Error(), problem.Message))
	case ok:
		r.status, r.notice = problem.Status, r.p.errorNotice(r.r, problem)
		return r.showForm()
	case err != nil:
		return err
	case passed:
		r.notice = &notice{Text: r.t("The remote %s was saved, and passed its connection test.", d.Name)}
	default:
		r.notice = &notice{Text: r.t("Remote saved.")}
	}
	return r.saved(d.Name)
}

func (r *remoteForm) reject(status int, field, text string) error {
	r.status, r.notice = status, &notice{Bad: true, Text: r.t("Correct the marked fields.")}
	r.errs[field] = text
	return r.showForm()
}

// test tests a new remote in a job's form, sets r.failed, and reports whether the remote passed. It
// ignores errors, because saving reports an invalid remote.
func (r *remoteForm) test(d client.RemoteDefinition) bool {
	var result client.RemoteTestResult
	if r.job == nil || r.form.Get("do") == "save-untested" || r.call(http.MethodPost, "/v1/remote-test", d, &result) != nil {
		return false
	}
	r.failed = slices.DeleteFunc(result.Checks, func(c client.RemoteCheck) bool { return c.Status != "failed" })
	return result.OK
}

// remoteFieldOf returns the field of the form that a problem concerns, or "".
func remoteFieldOf(problem *client.Problem) string {
	switch problem.Code() {
	case client.CodeRemoteExists:
		return "name"
	case client.CodeInvalidRemote:
		return problem.Field
	}
	return ""
}

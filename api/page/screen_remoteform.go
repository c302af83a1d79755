package page

import (
	"errors"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
)

// remoteFields returns the settings of a remote other than its options, by their JSON names.
func remoteFields(d *client.RemoteDefinition) map[string]*string {
	return map[string]*string{
		"name": &d.Name, "provider": &d.Provider, "endpoint": &d.Endpoint, "region": &d.Region,
		"access_key": &d.AccessKey, "secret_key": &d.SecretKey, "session_token": &d.SessionToken,
		"role_arn": &d.RoleARN, "role_external_id": &d.RoleExternalID, "role_session_name": &d.RoleSessionName,
		"ca": &d.CA, "fingerprint": &d.Fingerprint, "client_cert": &d.ClientCert, "client_key": &d.ClientKey, "proxy": &d.Proxy,
	}
}

func isRemoteSecret(field string) bool {
	return slices.Contains([]string{"access_key", "secret_key", "session_token", "role_external_id", "client_key", "proxy"}, field)
}

// remoteValues returns the posted fields, on top of the stored settings if a remote is being edited.
func remoteValues(x *exchange) (map[string]string, error) {
	var stored client.Remote
	stored.Definition.Provider = "s3"
	if name := x.r.PathValue("name"); name != "" {
		if err := x.get("/v1"+remotePage(name), &stored); err != nil {
			return nil, err
		}
	}
	values := map[string]string{"revision": stored.Revision, "options": ""}
	for _, name := range slices.Sorted(maps.Keys(stored.Definition.Options)) {
		values["options"] += name + "=" + stored.Definition.Options[name] + "\n"
	}
	for name, value := range remoteFields(&stored.Definition) {
		values[name] = *value
	}
	for name, value := range values {
		if x.form.Has(name) && x.input(name) != strings.TrimSpace(value) {
			values[name] = x.input(name)
		}
	}
	x.restoreSecrets(values)
	return values, nil
}

func showRemoteForm(x *exchange) error {
	values, err := remoteValues(x)
	if err != nil {
		return err
	}
	return renderRemoteForm(x, values, nil)
}

func renderRemoteForm(x *exchange, values, errs map[string]string) error {
	var keys client.JobKeys
	if err := x.get("/v1/job-keys", &keys); err != nil {
		return err
	}
	shown, held := x.holdSecrets(values, func(name string) bool {
		if name == "proxy" {
			return strings.Contains(values[name], "@") && !strings.Contains(values[name], secretMask+"@")
		}
		return isRemoteSecret(name) || strings.Contains(values[name], "PRIVATE KEY")
	})
	if len(errs) > 0 {
		shown["endpoint"] = maskURLs(shown["endpoint"])
	}
	if errs["options"] != "" {
		shown["options"] = maskSecrets(shown["options"])
	}
	sections := remoteSections(x, keys.Providers)
	for _, s := range sections {
		for _, f := range s.Fields {
			f.Value, f.Error = shown[f.Name], errs[f.Name]
			s.Open = s.Open || f.Value != ""
		}
	}
	focusFirstError(sections)
	title := x.t("Add remote")
	if x.r.PathValue("name") != "" {
		title = x.t("Edit remote")
	}
	return x.show("remoteform.html", title, map[string]any{
		"Title": title, "Sections": sections, "Hidden": map[string]string{heldField: held, "revision": values["revision"]},
	})
}

func remoteSections(x *exchange, providers []string) []*formSection {
	return []*formSection{
		{Title: x.t("Connection"), Fields: []*formField{
			{Name: "name", Label: x.t("Name"), Required: true, ReadOnly: x.r.PathValue("name") != "",
				Help: x.t("Jobs refer to the remote as `NAME:bucket/prefix`.")},
			{Name: "provider", Label: x.t("Provider"), Required: true, Choices: providers,
				Help: x.t("Choose `s3` for MinIO, Ceph and other S3-compatible stores.")},
			{Name: "endpoint", Label: x.t("Endpoint"), Example: "https://minio.example.com:9000",
				Help: x.t("Leave empty for the provider's public service.")},
			{Name: "region", Label: x.t("Region"), Example: "us-east-1"},
		}},
		{Title: x.t("Credentials"), Fields: []*formField{
			{Name: "access_key", Label: x.t("Access key"), Secret: true, Help: x.t("Without keys, each node uses the credentials of its machine.")},
			{Name: "secret_key", Label: x.t("Secret key"), Secret: true},
		}},
		{Title: x.t("Temporary credentials and roles"), Folded: true, Fields: []*formField{
			{Name: "session_token", Label: x.t("Session token"), Secret: true},
			{Name: "role_arn", Label: x.t("Role to assume"), Example: "arn:aws:iam::123456789012:role/NAME"},
			{Name: "role_external_id", Label: x.t("External ID"), Secret: true},
			{Name: "role_session_name", Label: x.t("Session name")},
		}},
		{Title: x.t("TLS, proxy and options"), Folded: true, Fields: []*formField{
			{Name: "ca", Label: x.t("CA certificates (PEM)"), Lines: true},
			{Name: "fingerprint", Label: x.t("SHA-256 fingerprint of the server's certificate")},
			{Name: "client_cert", Label: x.t("Client certificate (PEM)"), Lines: true},
			{Name: "client_key", Label: x.t("Client key (PEM)"), Lines: true, Secret: true},
			{Name: "proxy", Label: x.t("Proxy"), Example: "http://proxy.example.com:3128"},
			{Name: "options", Label: x.t("URL options"), Lines: true, Example: "path_style=true", Help: x.t("One per line.")},
		}},
	}
}

func saveRemote(x *exchange) error {
	values, err := remoteValues(x)
	if err != nil {
		return err
	}
	d := client.RemoteDefinition{Options: map[string]string{}}
	for name, field := range remoteFields(&d) {
		*field = values[name]
	}
	for line := range strings.Lines(values["options"]) {
		if name, value, _ := strings.Cut(strings.TrimSpace(line), "="); name != "" {
			d.Options[strings.TrimSpace(name)] = strings.TrimSpace(value)
		}
	}
	if name := x.r.PathValue("name"); name != "" {
		_, err = x.p.call(x.r, x.who, http.MethodPut, "/v1"+remotePage(name), map[string]string{"If-Match": values["revision"]}, d, nil)
	} else {
		err = x.call(http.MethodPost, "/v1/remotes", d, nil)
	}
	if err == nil {
		return x.redirect(remotePage(d.Name), "Remote saved.")
	}
	problem, ok := errors.AsType[*client.Problem](err)
	if !ok || remoteFieldOf(problem) == "" {
		return err
	}
	x.status, x.notice = problem.Status, &notice{Bad: true, Text: x.t("Correct the marked fields.")}
	return renderRemoteForm(x, values, map[string]string{remoteFieldOf(problem): problem.Error()})
}

// remoteSubject has a group for each field, which matches the terms that the API's errors use for it.
var remoteSubject = regexp.MustCompile(`\b(?:(?P<name>remote name)|(?P<provider>unknown provider)|` +
	`(?P<options>unknown option|the option|anonymous|\w+ is a setting)|(?P<endpoint>endpoint)|(?P<region>region)|` +
	`(?P<access_key>access.key)|(?P<secret_key>secret.key)|(?P<session_token>session.token)|` +
	`(?P<role_session_name>role.session.name)|(?P<role_external_id>role_external_id)|(?P<role_arn>role)|(?P<ca>CA\b)|` +
	`(?P<fingerprint>fingerprint)|(?P<client_cert>client.cert)|(?P<client_key>client.key)|(?P<proxy>proxy))`)

// remoteFieldOf returns the first field that a problem mentions, or "".
func remoteFieldOf(problem *client.Problem) string {
	switch problem.Code() {
	case client.CodeRemoteExists:
		return "name"
	case client.CodeInvalidRemote:
		for i, text := range remoteSubject.FindStringSubmatch(problem.Detail) {
			if i > 0 && text != "" {
				return remoteSubject.SubexpNames()[i]
			}
		}
	}
	return ""
}

package page

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/settings"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/catalog"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

func settingScreens() []screen {
	secret := func(field string) bool {
		return settings.IsSecret(strings.TrimPrefix(field, "set:"))
	}
	scrub := func(form url.Values) { form.Set("added", withoutSecretSettings(form.Get("added"))) }
	return []screen{
		{pattern: "/settings/edit", role: fsm.Admin, get: showSettingsForm, post: saveSettingsForm, secret: secret, scrub: scrub},
		{pattern: "/settings/snapshot", role: fsm.Admin, get: downloadSnapshot},
	}
}

// settingInput is one setting in the form. Was is the value that the form first showed.
type settingInput struct {
	labeledSetting
	Input, Was string
	Secret     bool
	Choices    []string // nil if the value is free text
}

func showSettingsForm(x *exchange) error {
	var all client.SettingList
	if err := x.get("/v1/settings", &all); err != nil {
		return err
	}
	var d struct {
		Groups []settingGroup[settingInput]
		Added  string
	}
	for _, g := range groupSettings(all.Settings) {
		inputs := settingGroup[settingInput]{ID: g.ID, Title: g.Title}
		for _, s := range g.Settings {
			inputs.Settings = append(inputs.Settings, newSettingInput(x, s))
		}
		d.Groups = append(d.Groups, inputs)
	}
	d.Added = withoutSecretSettings(x.form.Get("added"))
	return x.show("settings_edit.html", "Change settings", d)
}

func newSettingInput(x *exchange, s labeledSetting) settingInput {
	in := settingInput{labeledSetting: s, Secret: settings.IsSecret(s.Name)}
	in.Meaning = catalog.Help.Text(x.lang, s.Meaning)
	switch {
	case x.form.Has("set:"+s.Name) && !in.Secret:
		in.Input, in.Was = x.form.Get("set:"+s.Name), x.form.Get("was:"+s.Name)
	case s.Origin == "set":
		in.Input, in.Was = s.Value, s.Value
	}
	for _, h := range settings.Helps() {
		if _, ok := (settingName{key: h.Name}).match(s.Name); ok && wordList.MatchString(h.Allowed) {
			in.Choices = strings.Split(h.Allowed, ", ")
		}
	}
	if in.Choices != nil && in.Input != "" && !slices.Contains(in.Choices, in.Input) {
		in.Choices = append(in.Choices, in.Input) // Saving the form must not change it.
	}
	return in
}

// wordList matches the allowed values of a setting that has only a few, such as "on, off".
var wordList = lazyre.New(`^\w+(, \w+)+$`)

// saveSettingsForm sends only the settings that the user edited, so that it does not undo another
// user's changes.
func saveSettingsForm(x *exchange) error {
	change := map[string]string{}
	for field := range x.form {
		name, ok := strings.CutPrefix(field, "set:")
		if value := strings.ReplaceAll(x.form.Get(field), "\r\n", "\n"); ok && x.form.Get(field) != x.form.Get("was:"+name) {
			change[name] = value
		}
	}
	for line := range strings.Lines(x.form.Get("added")) {
		name, value, ok := strings.Cut(strings.TrimSpace(line), "=")
		if ok && value != "" {
			change[strings.TrimSpace(name)] = strings.TrimSpace(value)
		} else if name != "" {
			return &client.Problem{Status: http.StatusBadRequest, Title: x.t("Write each added setting as NAME=VALUE.")}
		}
	}
	if len(change) == 0 {
		return x.redirect("/settings", "No changes were made.")
	}
	if err := x.call(http.MethodPut, "/v1/settings", client.SettingChange{Settings: change}, nil); err != nil {
		return err
	}
	return x.redirect("/settings", "Settings saved.")
}

// Multiline reports whether the value needs a text area, as a certificate does.
func (s settingInput) Multiline() bool {
	return strings.Contains(s.Input, "\n") || strings.Contains(s.Meaning, "PEM")
}

// withoutSecretSettings removes the values from lines of NAME=VALUE, except those of endpoints.
func withoutSecretSettings(text string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		if name, _, ok := strings.Cut(line, "="); ok && !strings.HasPrefix(name, "endpoint.") {
			line = name + "=\n"
		}
		b.WriteString(line)
	}
	return b.String()
}

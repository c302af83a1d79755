package page

import (
	"errors"
	"maps"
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
		return settings.IsSecret(strings.TrimPrefix(field, setPrefix))
	}
	scrub := func(form url.Values) { form.Set(addedField, withoutSecretSettings(form.Get(addedField))) }
	return []screen{
		{
			pattern: "/settings/edit", role: fsm.Admin, secret: secret, scrub: scrub,
			get: withSettingsForm((*settingsForm).showForm), post: withSettingsForm((*settingsForm).post),
		},
		{pattern: "/settings/snapshot", role: fsm.Admin, get: downloadSnapshot},
	}
}

// post handles the button that was pressed.
func (f *settingsForm) post() error {
	step := f.save
	if f.form.Get("do") == "test" {
		step = f.testMail
	}
	err := step()
	problem, ok := errors.AsType[*client.Problem](err)
	if !ok || settings.CheckValue(problem.Field, "") != nil { // The problem names no setting.
		return err
	}
	text := TranslateMessage(f.lang, problem.Error(), problem.Message)
	if settings.RouteOf(problem.Field) != nil {
		text = f.t("The mail server or its encryption has changed, so enter this secret again.")
	}
	f.mark(problem.Field, text)
	return f.reject()
}

// save sends only the settings that the user edited, so that it does not undo another user's changes.
func (f *settingsForm) save() error {
	change := f.change()
	f.markInvalid(change)
	f.markMalformedLines()
	switch {
	case len(f.errs) > 0:
		return f.reject()
	case len(change) == 0:
		return f.redirect("/settings", "No changes were made.")
	}
	if err := f.call(http.MethodPut, "/v1/settings", client.SettingChange{Settings: change}, nil); err != nil {
		return err
	}
	return f.redirect("/settings", "Settings saved.")
}

// testMail sends a test email with the values in the form.
func (f *settingsForm) testMail() (err error) {
	change := f.change()
	maps.DeleteFunc(change, func(name, _ string) bool { return !strings.HasPrefix(name, "mail.") })
	f.markInvalid(change)
	values := f.values()
	maps.Copy(values, change)
	if values[settings.MailFrom] == "" {
		f.mark(settings.MailFrom, f.t("Enter a sender to send email."))
	}
	if values[settings.MailTo] == "" {
		f.mark(settings.MailTo, f.t("Enter a recipient for the test."))
	}
	if len(f.errs) > 0 {
		return f.reject()
	}
	var test client.NoticeTest
	if len(change) > 0 {
		test.Unsaved = &client.SettingChange{Settings: change}
	}
	f.tested, err = f.p.sendTestMail(f.r, f.who, test)
	if err != nil {
		return err
	}
	return f.showForm()
}

// reject shows the form with its marked fields.
func (f *settingsForm) reject() error {
	f.status, f.notice = http.StatusBadRequest, &notice{Bad: true, Text: f.t("Correct the marked fields.")}
	if f.hasConflict {
		f.status = http.StatusConflict
		f.notice.Text = f.t("Someone else has changed the marked settings. Nothing was saved. Check them, then try again.")
	}
	return f.showForm()
}

// values returns the current settings with the user's edits on top.
func (f *settingsForm) values() map[string]string {
	values := map[string]string{}
	for name, s := range f.stored {
		values[name] = s.Value
	}
	maps.Copy(values, f.edits)
	return values
}

// settingInput is one setting in the form. Was identifies the stored value that it is shown for.
type settingInput struct {
	labeledSetting
	Input, Was, Error string
	Secret, Focus     bool
	Choices           []string // nil if the value is free text
}

func (f *settingsForm) showForm() error {
	shown, held := f.holdSecrets(heldField, f.values(), settings.IsSecret)
	added, heldAdded := holdAddedSecrets(f.added)
	var groups []settingGroup[settingInput]
	focused := false
	for _, g := range groupSettings(f.all) {
		inputs := settingGroup[settingInput]{ID: g.ID, Title: g.Title}
		for _, s := range g.Settings {
			in := f.newInput(s, shown[s.Name])
			if in.Error != "" {
				in.Input, in.Focus = maskURLs(in.Input), !focused
				focused = true
			}
			inputs.Settings = append(inputs.Settings, in)
		}
		groups = append(groups, inputs)
	}
	return f.show("settings_edit.html", "Change settings", map[string]any{
		"Groups": groups, "Tested": f.tested,
		"Added": added, "AddedError": f.errs[addedField], "AddedFocus": !focused, "HoldsAdded": len(heldAdded) > 0,
		"Hidden": map[string]string{heldField: held, heldAddedField: f.sealField(heldAddedField, heldAdded)},
	})
}

func (f *settingsForm) newInput(s labeledSetting, value string) settingInput {
	in := settingInput{
		labeledSetting: s, Input: value, Was: f.version(s.Name), Error: f.errs[s.Name], Secret: settings.IsSecret(s.Name),
	}
	in.Meaning = catalog.Help.Text(f.lang, s.Meaning)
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

// Multiline reports whether the value needs a text area, as a certificate does.
func (s settingInput) Multiline() bool {
	return strings.Contains(s.Input, "\n") || strings.Contains(s.Meaning, "PEM")
}

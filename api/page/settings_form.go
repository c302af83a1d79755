package page

import (
	"maps"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/settings"
)

// setPrefix begins the name of a setting's field.
const setPrefix = "set:"

// settingsForm is the input of the form for the cluster settings, compared with their current values.
type settingsForm struct {
	*exchange
	all    []client.Setting
	stored map[string]client.Setting // the settings that are set, by name

	edits  map[string]string // the fields that the user has changed, by setting
	added  string            // lines of NAME=VALUE, with their secrets
	errs   map[string]string // by setting, or addedField
	tested *notice           // the result of a test email; may be nil

	hasConflict bool // someone else has changed a setting that the input depends on
}

func withSettingsForm(step func(*settingsForm) error) func(*exchange) error {
	return func(x *exchange) error {
		var list client.SettingList
		if err := x.get("/v1/settings", &list); err != nil {
			return err
		}
		f := &settingsForm{
			exchange: x, all: list.Settings, stored: map[string]client.Setting{},
			added: x.postedAddedLines(), errs: map[string]string{},
		}
		for _, s := range f.all {
			if s.Origin == "set" {
				f.stored[s.Name] = s
			}
		}
		f.readEdits()
		f.markConflicts()
		return step(f)
	}
}

// readEdits finds the fields that differ from the values that they were shown for.
func (f *settingsForm) readEdits() {
	f.edits = map[string]string{}
	secrets := map[string]string{}
	for field := range f.form {
		name, isSetting := strings.CutPrefix(field, setPrefix)
		switch {
		case !isSetting:
		case settings.IsSecret(name):
			secrets[name] = f.form.Get(field) // Spaces may be part of a password.
		case f.input(field) != f.input(wasPrefix+name):
			f.edits[name] = f.input(field)
		}
	}
	f.restoreSecrets(heldField, secrets)
	for name, value := range secrets {
		wasSet := f.input(wasPrefix+name) != ""
		kept := wasSet && value == secretMask
		stillEmpty := !wasSet && value == ""
		if !kept && !stillEmpty && f.form.Has(setPrefix+name) {
			f.edits[name] = value
		}
	}
	// The fields of an endpoint or webhook disappear if someone removes it. Their input must not.
	for _, name := range slices.Sorted(maps.Keys(f.edits)) {
		if f.hasField(name) {
			continue
		}
		if f.edits[name] != "" {
			f.added = strings.TrimSpace(f.added + "\n" + name + "=" + f.edits[name])
		}
		delete(f.edits, name)
	}
}

func (f *settingsForm) hasField(name string) bool {
	return slices.ContainsFunc(f.all, func(s client.Setting) bool { return s.Name == name })
}

// change returns the edited fields and the added lines, by setting.
func (f *settingsForm) change() map[string]string {
	change := maps.Clone(f.edits)
	for line := range strings.Lines(f.added) {
		if name, value, ok := cutAddedLine(line); ok {
			change[name] = value
		}
	}
	return change
}

// version returns the text that identifies a setting's stored value, or "" if it is not set.
func (f *settingsForm) version(name string) string {
	if settings.IsSecret(name) {
		return f.stored[name].Revision
	}
	return normalized(f.stored[name].Value)
}

// markConflicts marks the settings that both the user and someone else have changed. A mail secret
// was typed for the server that the form showed, so it also conflicts with a change of the server.
func (f *settingsForm) markConflicts() {
	change := f.change()
	watched := maps.Clone(change)
	for name, value := range change {
		for _, part := range settings.RouteOf(name) {
			_, isEdited := change[part]
			if value != "" && !isEdited && f.form.Has(wasPrefix+part) {
				watched[part] = f.input(wasPrefix + part)
			}
		}
	}
	for name, value := range watched {
		if now := f.version(name); now != f.input(wasPrefix+name) && now != value {
			f.mark(name, describeConflict(f.lang, name, f.stored[name].Value))
			f.hasConflict = true
		}
	}
}

// markInvalid marks every invalid value in change. The API would name only the first.
func (f *settingsForm) markInvalid(change map[string]string) {
	for _, name := range slices.Sorted(maps.Keys(change)) {
		if err := settings.CheckValue(name, change[name]); err != nil {
			f.mark(name, TranslateMessage(f.lang, err.Error()))
		}
	}
}

// markMalformedLines marks the added lines if one of them is not NAME=VALUE.
func (f *settingsForm) markMalformedLines() {
	for line := range strings.Lines(f.added) {
		if _, _, ok := cutAddedLine(line); !ok && strings.TrimSpace(line) != "" {
			f.mark(addedField, f.t("Write each added setting as NAME=VALUE."))
		}
	}
}

// mark puts a message beside the field that holds a setting's input, unless that field has one.
func (f *settingsForm) mark(name, text string) {
	_, isEdited := f.edits[name]
	_, isChanged := f.change()[name]
	isAdded := isChanged && !isEdited
	if isAdded || !f.hasField(name) {
		name = addedField
	}
	if f.errs[name] == "" {
		f.errs[name] = text
	}
}

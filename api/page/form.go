package page

import (
	"encoding/base64"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// formField is one labeled input. Its texts are already translated.
type formField struct {
	Name, Label, Value string
	Help               string // code is in backquotes
	Default, Example   string
	Error              string
	Key                string       // the job key, if it is shown beside Label
	Menu               []formOption // the options of a select
	Radios             []formOption
	Box                *checkbox
	Side               *sidePicker

	Lines, Secret, ReadOnly, Required, Focus bool
	Unsaved                                  bool // a masked secret exists only in the form
}

// formOption is one option of a select, or one radio button.
type formOption struct {
	Value, Label, Help string
	Chosen             bool
}

// checkbox holds the values that a checkbox posts. A hidden field follows the checkbox and carries
// Off, so the first posted value is always the field's.
type checkbox struct {
	On, Off string
	Checked bool
}

// helpSpan is a run of text and the code that follows it.
type helpSpan struct{ Text, Code string }

// Spans splits Help at its backquotes.
func (f *formField) Spans() (spans []helpSpan) {
	for pair := range slices.Chunk(strings.Split(f.Help, "`"), 2) {
		spans = append(spans, helpSpan{pair[0], strings.Join(pair[1:], "")})
	}
	return spans
}

// PlainDefault returns Default without backquotes.
func (f *formField) PlainDefault() string { return strings.ReplaceAll(f.Default, "`", "") }

// formSection is a group of fields.
type formSection struct {
	Title, Help string
	Folded      bool // the section can be collapsed
	Open        bool // a folded section starts expanded
	Fields      []*formField
}

// focusFirstError expands the sections that have errors, and focuses the first invalid field.
func focusFirstError(sections []*formSection) {
	first := true
	for _, s := range sections {
		for _, f := range s.Fields {
			if f.Error != "" {
				s.Open, f.Focus, first = true, first, false
			}
		}
	}
}

// input returns a posted field without surrounding space, and with LF line endings.
func (x *exchange) input(name string) string {
	return strings.TrimSpace(strings.ReplaceAll(x.form.Get(name), "\r\n", "\n"))
}

// sealField encrypts the value of a hidden field. Only the same token can post it, to the same page.
func (x *exchange) sealField(name string, value any) string {
	text, _ := json.Marshal(value) // Callers pass only strings and collections of them.
	return base64.RawURLEncoding.EncodeToString(x.p.cfg.Sealer.Seal(text, x.fieldAAD(name)))
}

// openField decrypts a posted field, and reports whether it came from sealField.
func (x *exchange) openField(name string, into any) bool {
	const minSealed = 28 // bytes in a nonce and a tag
	raw, err := base64.RawURLEncoding.DecodeString(x.form.Get(name))
	if err != nil || len(raw) < minSealed {
		return false
	}
	text, err := x.p.cfg.Sealer.Open(raw, x.fieldAAD(name))
	return err == nil && json.Unmarshal(text, into) == nil
}

func (x *exchange) fieldAAD(name string) []byte {
	return []byte(strings.Join([]string{"brigade page field", name, x.who.bearer, x.r.URL.Path}, "\x00"))
}

const (
	// secretMask stands for a secret that is stored in the cluster or held in heldField.
	secretMask = "***"
	// heldField carries the secrets that were typed but not saved yet from one page to the next.
	heldField = "held_secrets"
	// heldRemoteField is like heldField for a remote, whose form can be a step of a job's.
	heldRemoteField = "held_remote_secrets"
)

// holdSecrets returns a copy of values with the secrets masked, and the text for the hidden field.
func (x *exchange) holdSecrets(field string, values map[string]string, isSecret func(name string) bool) (map[string]string, string) {
	shown, held := maps.Clone(values), map[string]string{}
	for name, value := range values {
		if value != "" && isSecret(name) {
			shown[name], held[name] = secretMask, value
		}
	}
	return shown, x.sealField(field, held)
}

// restoreSecrets is the inverse of holdSecrets.
func (x *exchange) restoreSecrets(field string, values map[string]string) {
	var held map[string]string
	if !x.openField(field, &held) {
		return
	}
	for name, secret := range held {
		if values[name] == secretMask {
			values[name] = secret
		} else {
			// A new secret may have been pasted behind the mask.
			values[name] = strings.TrimPrefix(values[name], secretMask)
		}
	}
}

// secretAssignment matches a key that may name a secret, even if misspelled, and its value, which
// may be on the next line.
var secretAssignment = lazyre.New(`(?im)((?:^|[{,])[ \t#]*["']?[\w.-]*(?:key|secret[\w-]*|token|password)["']?)` +
	`([ \t]*[:=：][ \t]*|[ \t]+)(?:[|>][-+]?)?\s*(?:"(?:[^"\\\n]|\\.)*"|'[^'\n]*'|[^}\r\n]+)`)

// maskSecrets masks the secrets in a job file that may not be valid YAML.
func maskSecrets(text string) string {
	return secretAssignment.ReplaceAllString(maskURLs(text), `$1$2"`+secretMask+`"`)
}

// urlPassword matches the credentials in a URL.
var urlPassword = lazyre.New(`(?i)(://[^/:@\s]+:)[^@\s?]+(@)|([?&](?:secret_key|session_token|password)=)[^&\s"]+`)

// maskURLs masks credentials that were typed into a URL.
func maskURLs(text string) string {
	return urlPassword.ReplaceAllString(text, "${1}${3}"+secretMask+"${2}")
}

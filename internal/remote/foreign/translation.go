package foreign

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/internal/leaf/suggest"
	"github.com/bucketbrigade/brigade/internal/remote"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// translation converts one section into a definition. Its methods record the first error, so that
// the translating functions need not check after each step.
type translation struct {
	config  *Config
	name    string // the remote's name in the file
	section *section
	known   map[string]bool // the keys that have been read
	ignored map[string]bool // the keys that need not be read; see ignore

	def      remote.Definition
	warnings []string
	err      error
}

// use makes s the section that is translated.
func (t *translation) use(s *section) {
	t.section, t.known, t.ignored = s, map[string]bool{}, map[string]bool{}
	if s.repeated != 0 {
		t.err = cmp.Or(t.err, t.config.errorAt(s.repeated, "%s: the name is defined more than once; remove or rename one definition", t.name))
	}
}

// describe returns an error at the line or variable of a key, or at the section if it lacks the key.
func (t *translation) describe(key, format string, args ...any) error {
	s, text := t.section.settings[key], t.name+": "+fmt.Sprintf(format, args...)
	line := cmp.Or(s.line, t.section.line)
	if s.variable != "" || line == 0 {
		return errors.New(cmp.Or(s.variable, t.section.origin, "environment") + ": " + text)
	}
	return t.config.errorAt(line, "%s", text)
}

func (t *translation) failf(key, format string, args ...any) {
	t.err = cmp.Or(t.err, t.describe(key, format, args...))
}

func (t *translation) warnf(key, format string, args ...any) {
	t.warnings = append(t.warnings, t.describe(key, format, args...).Error())
}

// raw returns a value as it is written, or "" if the key is absent.
func (t *translation) raw(key string) string {
	s := t.section.settings[key]
	if s.overrides != 0 && !t.known[key] {
		t.warnf(key, "%s is also set on line %d; the last value is used", key, s.overrides)
	}
	t.known[key] = true
	return s.value
}

// text returns a value that is not secret, without any quotes or comment.
func (t *translation) text(key string) string { return conf.TrimSecret(cutComment(t.raw(key))) }

// word is like text, for a value that has no spaces. A space may mean that two lines were joined,
// and other messages could then quote a secret.
func (t *translation) word(key string) string {
	value := t.text(key)
	if strings.ContainsAny(value, " \t") {
		t.failf(key, "%s contains a space; put each setting on its own line", key)
		return ""
	}
	return value
}

// flag returns a Boolean value, which is false if the key is absent.
func (t *translation) flag(key string) bool {
	value, err := strconv.ParseBool(cmp.Or(t.text(key), "false"))
	if err != nil {
		t.failf(key, "%s must be true or false", key)
	}
	return value
}

// placeholder matches what manuals, new files and redacted files have in place of a secret.
var placeholder = lazyre.New(`^(?:XXX+|\*\*\*.*|<.*>|YOUR-(?:ACCESS|SECRET)-KEY-HERE|yourAccessKey\w+)$`)

// secret returns a credential.
func (t *translation) secret(key string) remote.Secret {
	raw := t.raw(key)
	value := conf.TrimSecret(raw)
	switch {
	case placeholder.MatchString(value):
		t.failf(key, "%s is a placeholder, not a credential", key)
	case cutComment(value) != value && value[0] != '{':
		t.failf(key, "%s is followed by what may be a comment; move the comment to its own line", key)
	case value != raw && value != "":
		t.warnf(key, "the quotes or spaces around %s were removed", key)
	}
	return t.literal(key, value)
}

// path returns a file name, expanded as rclone does.
func (t *translation) path(key string) string {
	path := os.Expand(t.text(key), func(name string) string {
		if name == "RCLONE_CONFIG_DIR" {
			return filepath.Dir(t.config.path)
		}
		return os.Getenv(name)
	})
	if rest, ok := strings.CutPrefix(path, "~/"); ok {
		if home, err := os.UserHomeDir(); err == nil {
			return filepath.Join(home, rest)
		}
	}
	return path
}

// file returns the contents of the file that a key names, or "" if the key is absent.
func (t *translation) file(key string) string {
	path := t.path(key)
	if path == "" {
		return ""
	}
	text, err := remote.ReadPEM(path)
	if err != nil {
		// The error would quote the value, which may be a key instead of its file's name.
		t.failf(key, "cannot read the file that %s names; check that it exists and is not empty", key)
	}
	return text
}

// option sets a URL option, unless value is empty.
func (t *translation) option(name, value string) {
	if value != "" {
		t.def.Options[name] = value
	}
}

// enable sets a Boolean URL option if on is set.
func (t *translation) enable(name string, on bool) {
	if on {
		t.def.Options[name] = "true"
	}
}

// isSet reports whether a key has a value that switches something on.
func (t *translation) isSet(key string) bool {
	return !slices.Contains([]string{"", "false", "off", "unset"}, strings.ToLower(t.text(key)))
}

// reject fails if any of the space-separated keys is set.
func (t *translation) reject(keys, reason string) {
	for key := range strings.FieldsSeq(keys) {
		if t.isSet(key) {
			t.failf(key, "%s is not supported: %s", key, reason)
		}
	}
}

// drop warns about each of the space-separated keys that is set.
func (t *translation) drop(keys, advice string) {
	for key := range strings.FieldsSeq(keys) {
		if t.isSet(key) {
			t.warnf(key, "%s is not imported: %s", key, advice)
		}
	}
}

// ignore dismisses the space-separated keys, which affect neither where objects go nor how they are
// stored.
func (t *translation) ignore(keys string) {
	for key := range strings.FieldsSeq(keys) {
		t.ignored[key] = true
	}
}

// nameIgnored adds one warning that names the ignored settings which have a value.
func (t *translation) nameIgnored() {
	var names []string
	for _, key := range slices.Sorted(maps.Keys(t.ignored)) {
		if !t.known[key] && t.section.settings[key].value != "" {
			names = append(names, key)
		}
	}
	if len(names) > 0 {
		t.warnf(names[0], "not imported, because Brigade does not need them: %s", strings.Join(names, ", "))
	}
}

// Advice that applies to several tools.
const (
	adviceInsecure = "Brigade always verifies certificates; trust this one with brigade remote edit NAME --keep-credentials --ca-file FILE or --fingerprint"
	adviceV2       = "Brigade signs requests with Signature Version 4, which the server must support"
)

// maxUnknown limits the unknown settings of one remote that get a warning each.
const maxUnknown = 20

// validate warns about the settings that the translation did not know, and checks the result.
func (t *translation) validate(stores store.Registry) {
	settings := t.section.settings
	known := maps.Clone(t.known)
	maps.Copy(known, t.ignored)
	unknown := slices.DeleteFunc(slices.Sorted(maps.Keys(settings)), func(key string) bool { return known[key] || settings[key].value == "" })
	slices.SortStableFunc(unknown, func(a, b string) int { return settings[a].line - settings[b].line })
	for i, key := range unknown {
		if i == maxUnknown {
			t.warnf(key, "this setting and %d more are unknown and are not imported", len(unknown)-i-1)
			break
		}
		text := "the setting on this line is unknown and is not imported"
		if settings[key].variable != "" {
			text = "this setting is unknown and has no effect"
		}
		if near := suggest.Nearest(key, slices.Sorted(maps.Keys(known))); near != "" {
			text += "; did you mean " + near + "?"
		}
		t.warnf(key, "%s", text)
	}
	if t.err != nil {
		return
	}
	if err := t.def.Validate(stores); err != nil {
		subject := regexp.MustCompile("endpoint|region").FindString(err.Error())
		t.failf(subject, "%v", err)
	}
}

// literal returns a secret that was derived from the value of key. It fails if the secret looks like
// a reference: the tool takes it literally, but Brigade would send a variable's or file's contents.
func (t *translation) literal(key, value string) remote.Secret {
	if remote.Secret(value).IsReference() {
		t.failf(key, "%s starts with env: or file:; add this remote with brigade remote add instead", key)
	}
	return remote.Secret(value)
}

package conf

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// Fields is a job file in the shape of a form: the text of each key, by dotted path. A list has one
// entry per line, and a mapping one KEY=VALUE per line, each encoded by display.EncodeField. A key whose text
// is blank is not set.
type Fields map[string]string

// FieldKeys returns the keys that Fields can have, in documentation order. It omits watch, which is
// short for watch.source and could contradict it.
func FieldKeys() []string {
	return slices.DeleteFunc(Keys(), func(path string) bool { return path == watchKey })
}

var listKeys = sync.OnceValue(func() map[string]bool {
	lists := map[string]bool{}
	for _, h := range KeyHelps() {
		lists[h.Key] = strings.HasPrefix(h.Type, "list of ") || h.Type == "mapping"
	}
	return lists
})

// IsList reports whether a key takes a list or a mapping.
func IsList(path string) bool { return listKeys()[path] }

// ParseFields converts a job file to fields. It rejects unknown keys and values of the wrong shape,
// but leaves invalid values to Fields.Check.
func ParseFields(name string, data []byte) (Fields, error) {
	f := Fields{}
	if len(data) > MaxFile {
		return nil, &Error{Origin: name, Problem: "job file is too large"}
	}
	data = plainText(data)
	if onlyComments(string(data)) {
		return f, nil
	}
	if err := checkWideCommas(name, data, keyNames()); err != nil {
		return nil, err
	}
	root, err := readYAML(name, data)
	if err == nil {
		err = f.addAll("", root)
	}
	if err != nil {
		// Parse explains typos, and never quotes a secret that was mistaken for a key.
		_, explained := Parse(name, data)
		return nil, cmp.Or(explained, err)
	}
	return f, nil
}

func (f Fields) addAll(prefix string, m value) error {
	for _, entry := range m.fields {
		if err := f.add(prefix+entry.name, entry.at, entry.val); err != nil {
			return err
		}
	}
	return nil
}

func (f Fields) add(path string, at position, v value) error {
	k, parsed := keyAt(path), New("")
	switch {
	case f[path] != "" && path != "watch.source": // which watch may have set
		return at.fail(path, &problem{"duplicate key", ""})
	case k.path != "" && len(v.fields) > 0 && (k.set == nil || path == watchKey):
		return f.addAll(path+".", v)
	case k.set != nil && v.kind == scalar && !IsList(path) && path != watchKey:
		f[path] = display.EncodeField(v.text)
		return nil
	case IsList(path) && v.kind == list && !slices.ContainsFunc(v.items, func(item value) bool { return item.kind != scalar }):
		var entries []string
		for _, item := range v.items {
			entries = append(entries, item.text)
		}
		f.appendEntries(path, entries)
		return nil
	}
	// The remaining forms are shorthands, which the key's own parser expands.
	if err := parsed.set(path, at, v); err != nil {
		return err
	}
	if path == watchKey {
		if f["watch.source"] == "" || !parsed.Watch.Enabled() {
			f["watch.source"] = cmp.Or(parsed.Watch.Source, "off")
		}
		return nil
	}
	for key, entries := range map[string][]string{
		"filter.include": parsed.Filter.Include, "filter.exclude": parsed.Filter.Exclude, "filter.rules": parsed.Filter.Rules,
		"filter.rclone_rules": parsed.Filter.RcloneRules, "filter.typed_rules": parsed.Filter.TypedRules,
		"filter.exclude_if_present": parsed.Filter.ExcludeIfPresent, "filter.exclude_paths": parsed.Filter.ExcludePaths,
		"notify.mail": parsed.Notify.Mail, labelsKey: parsed.Placement.Labels, renameKey: parsed.Buckets.Rename,
		setMetadataKey: parsed.Set.Metadata, setTagsKey: parsed.Set.Tags, "log_files": parsed.LogFiles,
	} {
		if parsed.Written(key) {
			f.appendEntries(key, entries)
			return nil
		}
	}
	if k.set != nil {
		f.appendEntries(path, []string{v.text}) // Other lists split each of their entries at commas.
	}
	return nil
}

func (f Fields) appendEntries(path string, entries []string) {
	var lines []string
	for _, entry := range append(f.entries(path), entries...) {
		lines = append(lines, display.EncodeField(entry))
	}
	f[path] = cmp.Or(strings.Join(lines, "\n"), display.EmptyListField)
}

// entries returns the decoded lines of a list. The result is never nil.
func (f Fields) entries(path string) []string {
	entries := []string{}
	for line := range strings.Lines(f[path]) {
		if text := strings.TrimSpace(line); text != "" && text != display.EmptyListField {
			entries = append(entries, display.DecodeField(text))
		}
	}
	return entries
}

// setKeys returns the known keys that have a value, in documentation order.
func (f Fields) setKeys() []string {
	return slices.DeleteFunc(FieldKeys(), func(path string) bool { return strings.TrimSpace(f[path]) == "" })
}

// CheckKeys returns an error if a field cannot be written to a job file at all.
func (f Fields) CheckKeys() error {
	known, at := FieldKeys(), position{origin: "job"}
	for _, path := range slices.Sorted(maps.Keys(f)) {
		if !slices.Contains(known, path) {
			return at.fail(path, &problem{"unknown field", ""})
		}
		if !utf8.ValidString(strings.Join(f.entries(path), "\n")) {
			return at.fail(path, &problem{"is not valid UTF-8", ""})
		}
	}
	return nil
}

// Check returns an error for each invalid value or, if there is none, for the first missing or
// conflicting key. It does no I/O.
func (f Fields) Check() []*Error {
	j, errs := f.job()
	if errs == nil {
		return appendError(errs, j.Validate())
	}
	return errs
}

func appendError(errs []*Error, err error) []*Error {
	if e, ok := errors.AsType[*Error](err); ok {
		return append(errs, e)
	}
	return errs
}

// job returns a job with the valid values, and an error for each of the others.
func (f Fields) job() (j *Job, errs []*Error) {
	j = New("job")
	for _, path := range f.setKeys() {
		v := value{text: display.DecodeField(f[path])}
		if IsList(path) {
			v = value{kind: list}
			for _, entry := range f.entries(path) {
				v.items = append(v.items, value{text: entry})
			}
		}
		errs = appendError(errs, j.set(path, j.start, v))
	}
	return j, errs
}

// Document returns the job file as nested maps, for encoding as JSON.
func (f Fields) Document() map[string]any {
	root, sections := map[string]any{}, map[string]map[string]any{}
	sections[""] = root
	for _, path := range f.setKeys() {
		section, name, _ := cutLast(path)
		if sections[section] == nil {
			sections[section] = map[string]any{}
			root[section] = sections[section]
		}
		sections[section][name] = display.DecodeField(f[path])
		if IsList(path) {
			sections[section][name] = f.entries(path)
		}
	}
	return root
}

// YAML returns the job file, with its keys in documentation order.
func (f Fields) YAML() string {
	var b strings.Builder
	current := ""
	for _, path := range f.setKeys() {
		section, name, nested := cutLast(path)
		if nested && section != current {
			b.WriteString(section + ":\n")
		}
		current = section
		if nested {
			b.WriteString("  ")
		}
		switch entries := f.entries(path); {
		case !IsList(path):
			b.WriteString(name + ": " + yamlScalar(display.DecodeField(f[path])) + "\n")
		case len(entries) == 0:
			b.WriteString(name + ": []\n")
		default:
			b.WriteString(name + ":\n")
			for _, entry := range entries {
				b.WriteString("    - " + yamlScalar(entry) + "\n")
			}
		}
	}
	return b.String()
}

// unquotedScalar matches values that need no quotes in YAML.
var unquotedScalar = lazyre.New(`^[\w/]([\w/.:=-]*[\w/])?$`)

func yamlScalar(text string) string {
	if unquotedScalar.MatchString(text) && !strings.EqualFold(text, "null") {
		return text
	}
	return strconv.Quote(text)
}

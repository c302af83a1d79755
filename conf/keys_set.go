package conf

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

const (
	setMetadataKey = "set.metadata"
	setTagsKey     = "set.tags"
)

// Limits on the values that a job gives its copies. A destination may have lower ones.
const (
	maxSetValue  = 1024 // bytes in a header, or in one NAME=VALUE
	maxSetPairs  = 50   // entries in set.metadata or set.tags
	maxLockYears = 100
)

func setKeys() []key {
	header := func(name string, at func(*fsm.SetSpec) *string) key {
		return fieldKey("set."+name, func(j *Job) *string { return at(&j.Set) }, value.header)
	}
	return []key{
		{path: "set"},
		header("cache_control", func(s *fsm.SetSpec) *string { return &s.CacheControl }),
		header("content_type", func(s *fsm.SetSpec) *string { return &s.ContentType }),
		header("content_disposition", func(s *fsm.SetSpec) *string { return &s.ContentDisposition }),
		header("content_encoding", func(s *fsm.SetSpec) *string { return &s.ContentEncoding }),
		header("content_language", func(s *fsm.SetSpec) *string { return &s.ContentLanguage }),
		fieldKey("set.expires", func(j *Job) *string { return &j.Set.Expires }, value.httpDate),
		fieldKey(setMetadataKey, func(j *Job) *[]string { return &j.Set.Metadata }, pairsNamed(metadataName)),
		fieldKey(setTagsKey, func(j *Job) *[]string { return &j.Set.Tags }, pairsNamed(tagName)),
		fieldKey("set.only_copied", func(j *Job) *bool { return &j.Set.OnlyCopied }, value.boolean),
		{path: "object_lock"},
		enumKey("object_lock.mode", func(j *Job) *string { return &j.ObjectLock.Mode }, fsm.LockGovernance, fsm.LockCompliance),
		fieldKey("object_lock.retain_until", func(j *Job) *string { return &j.ObjectLock.RetainUntil }, value.retainUntil),
		fieldKey("object_lock.legal_hold", func(j *Job) *bool { return &j.ObjectLock.LegalHold }, value.boolean),
	}
}

// pairsAt returns the key and the current entries of the mapping that path names an entry of, such as
// set.tags.team. key is "" for any other path.
func (j *Job) pairsAt(path string) (key, name string, pairs []string) {
	for key, pairs := range map[string][]string{setMetadataKey: j.Set.Metadata, setTagsKey: j.Set.Tags} {
		if name, ok := strings.CutPrefix(path, key+"."); ok {
			return key, name, pairs
		}
	}
	return "", "", nil
}

// withEntry returns pairs as a mapping, followed by an entry that overrides the given name.
func withEntry(pairs []string, name string, v value) value {
	all := value{at: v.at, kind: mapping}
	for _, pair := range pairs {
		key, text, _ := strings.Cut(pair, "=")
		all.fields = append(all.fields, field{name: key, val: value{text: text}})
	}
	all.fields = append(all.fields, field{name: name, val: v})
	return all
}

func checkSetValue(text string) error {
	switch {
	case len(text) > maxSetValue:
		return fmt.Errorf("is longer than %d bytes", maxSetValue)
	case !utf8.ValidString(text) || strings.ContainsFunc(text, unicode.IsControl):
		return errors.New("contains a control character or invalid UTF-8")
	}
	return nil
}

func (v value) header() (string, *problem) {
	return parseScalar(v, "the value of an HTTP header", func(text string) (string, error) {
		if text = strings.TrimSpace(text); text == "" {
			return "", errors.New("has no value")
		}
		return text, checkSetValue(text)
	})
}

func (v value) httpDate() (string, *problem) {
	const allowed = "a time such as 2030-01-31T12:00:00Z or Thu, 31 Jan 2030 12:00:00 GMT, or a date"
	return parseScalar(v, allowed, func(text string) (string, error) {
		t, err := http.ParseTime(text)
		if err != nil {
			t, err = ParseTime(text)
		}
		return t.UTC().Format(http.TimeFormat), err
	})
}

func (v value) retainUntil() (string, *problem) {
	const allowed = "a time such as 2030-01-31T12:00:00Z, or a date such as 2030-01-31 (UTC)"
	return parseScalar(v, allowed, func(text string) (string, error) {
		t, err := ParseTime(text)
		if err == nil && t.After(time.Now().AddDate(maxLockYears, 0, 0)) {
			err = fmt.Errorf("%q is more than %d years from now", text, maxLockYears)
		}
		return t.Format(time.RFC3339), err
	})
}

// headerName matches a token of RFC 9110, section 5.6.2, in lower case.
var headerName = lazyre.New("^[a-z0-9!#$%&'*+.^_`|~-]+$")

// metadataName returns the stored form of the name of user metadata.
func metadataName(name string) (string, error) {
	name = strings.ToLower(name)
	switch {
	case !headerName.MatchString(name):
		return "", fmt.Errorf("%.100q is not a valid header name", name)
	case slices.Contains([]string{"mtime", "md5chksum", "brigade-kind"}, name):
		return "", fmt.Errorf("%s describes each object's content, so it cannot be set", name)
	}
	return name, nil
}

func tagName(name string) (string, error) {
	if name == "" || strings.Contains(name, "=") {
		return "", fmt.Errorf("%.100q is not a valid tag name", name)
	}
	return name, nil
}

// pairsNamed returns a parser for a mapping, a list of NAME=VALUE entries, or one such entry. A value
// may contain commas, so entries are never split. The last entry for a name wins.
func pairsNamed(nameOf func(string) (string, error)) func(value) ([]string, *problem) {
	const allowed = "a mapping such as {team: web}, or NAME=VALUE"
	return func(v value) (pairs []string, bad *problem) {
		fields, bad := v.namedValues(allowed)
		if bad != nil {
			return nil, bad
		}
		values := map[string]string{}
		for _, f := range fields {
			name, err := nameOf(f.name)
			if f.val.kind != scalar {
				err = fmt.Errorf("%.100q must have a single value", f.name)
			}
			if err = cmp.Or(err, checkSetValue(name+"="+f.val.text)); err != nil {
				return nil, &problem{err.Error(), allowed}
			}
			values[name] = f.val.text
		}
		if len(values) > maxSetPairs {
			return nil, &problem{fmt.Sprintf("has %d entries", len(values)), fmt.Sprintf("at most %d", maxSetPairs)}
		}
		for _, name := range slices.Sorted(maps.Keys(values)) {
			pairs = append(pairs, name+"="+values[name])
		}
		return pairs, nil
	}
}

// namedValues returns the fields of a mapping, or converts NAME=VALUE entries to such fields.
func (v value) namedValues(allowed string) (fields []field, bad *problem) {
	items := v.items
	switch v.kind {
	case mapping:
		return v.fields, nil
	case scalar, null:
		items = []value{v}
	}
	for _, item := range items {
		text, bad := item.scalar(allowed)
		if bad != nil {
			return nil, bad
		}
		name, text, ok := strings.Cut(text, "=")
		if !ok {
			return nil, &problem{fmt.Sprintf(`%.100q has no "="`, name), allowed}
		}
		fields = append(fields, field{name: name, val: value{text: text}})
	}
	return fields, nil
}

// SetsValues reports whether a job gives its copies headers, user metadata or tags of its own.
func SetsValues(spec *fsm.Spec) bool {
	values := spec.Set
	values.OnlyCopied = false
	return !reflect.ValueOf(values).IsZero()
}

// checkSet rejects an incomplete lock, and the keys with which a job could not keep what it requests.
func (j *Job) checkSet() error {
	lock := j.ObjectLock
	sets, locks := SetsValues(&j.Spec), lock != fsm.LockSpec{}
	switch {
	case lock.Mode != "" && lock.RetainUntil == "":
		return j.Fail("object_lock.mode", "requires object_lock.retain_until (--lock-until)", "")
	case lock.Mode == "" && lock.RetainUntil != "":
		return j.Fail("object_lock.retain_until", "requires object_lock.mode (--lock-mode)", "")
	case j.Type == fsm.TypeList:
		const reason = "it has no copies"
		return j.reject("type list", conflict{"set", sets, reason}, conflict{"object_lock", locks, reason})
	case j.Versions == fsm.VersionsAll:
		const reason = "a history is copied as it is"
		return j.reject("versions: all", conflict{"set", sets, reason}, conflict{"object_lock", locks, reason})
	}
	return j.reject("compare: missing", conflict{"object_lock", locks && j.Compare == "missing" && j.Type == fsm.TypeCopy,
		"a copy whose run was interrupted would stay unlocked"})
}

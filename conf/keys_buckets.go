package conf

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

const renameKey = "buckets.rename"

// LateAtLastPass is the default of buckets.late_settings.
const LateAtLastPass = "last_pass"

// Limits on the keys that select buckets.
const (
	maxBucketPatterns = 1000
	maxBucketNames    = 1000
	maxRenames        = 10_000
)

// Words that buckets.settings accepts besides the names of settings.
const (
	settingsNone    = "none"
	settingsDefault = "default" // the settings that are copied before the objects
	settingsAll     = "all"
)

// bucketName accepts the bucket names of every provider. Each provider has stricter rules, which
// apply when a bucket is created.
var bucketName = lazyre.New(`^[A-Za-z0-9$][A-Za-z0-9._$-]{0,254}$`)

func bucketKeys() []key {
	return []key{
		{path: "buckets"},
		markIdentity(fieldKey("buckets.all", func(j *Job) *bool { return &j.Buckets.All }, value.boolean)),
		fieldKey("buckets.include", func(j *Job) *[]string { return &j.Buckets.Include }, value.bucketPatterns),
		fieldKey("buckets.exclude", func(j *Job) *[]string { return &j.Buckets.Exclude }, value.bucketPatterns),
		fieldKey(renameKey, func(j *Job) *[]string { return &j.Buckets.Rename }, value.renames),
		markHarmless(fieldKey("buckets.allow_empty", func(j *Job) *[]string { return &j.Buckets.AllowEmpty }, value.bucketNames)),
		fieldKey("buckets.create", func(j *Job) *bool { return &j.Buckets.Create }, value.boolean),
		fieldKey("buckets.settings", func(j *Job) *[]string { return &j.Buckets.Settings }, value.bucketSettings),
		defaultedEnumKey("buckets.late_settings", func(j *Job) *string { return &j.Buckets.LateSettings }, LateAtLastPass, fsm.LateAtCutover),
		markHarmless(defaultedEnumKey("buckets.existing", func(j *Job) *string { return &j.Buckets.Existing },
			"keep", fsm.Ask, fsm.ExistingConfigure)),
		markHarmless(defaultedEnumKey("buckets.changed_rules", func(j *Job) *string { return &j.Buckets.ChangedRules },
			"copy", fsm.Ask, fsm.RulesRevert, fsm.RulesIgnore)),
		markHarmless(defaultedEnumKey("buckets.retained", func(j *Job) *string { return &j.Buckets.Retained },
			"withhold", fsm.Ask, fsm.RetainedPublish)),
	}
}

// flowList matches a list in YAML flow syntax, but not a pattern such as [a-c]*-[0-9].
var flowList = lazyre.New(`^\[([^\[\]]|\[[^\[\]]*\])*\]$`)

// expandFlow converts a flag's value in YAML flow syntax to a list. An entry of a mapping becomes
// KEY=VALUE. The YAML parser is not used, because it would take the pattern *-tmp for an alias.
func (v value) expandFlow() value {
	text := strings.TrimSpace(v.text)
	isMapping := strings.HasPrefix(text, "{") && strings.HasSuffix(text, "}")
	if !v.flag || !isMapping && !flowList.MatchString(text) {
		v.flag = false
		return v
	}
	expanded := value{at: v.at, kind: list}
	text = strings.TrimSpace(text[1 : len(text)-1])
	if text == "" {
		return expanded
	}
	unquote := func(s string) string { return strings.Trim(strings.TrimSpace(s), `"'`) }
	for item := range strings.SplitSeq(text, ",") {
		if from, to, ok := strings.Cut(item, ":"); ok && isMapping {
			item = unquote(from) + "=" + unquote(to)
		}
		expanded.items = append(expanded.items, value{at: v.at, text: unquote(item)})
	}
	return expanded
}

// words returns the entries of a list, or the parts of a comma-separated value.
func (v value) words(allowed string) (words []string, bad *problem) {
	texts, bad := v.expandFlow().texts(allowed)
	for _, text := range texts {
		for word := range strings.SplitSeq(text, ",") {
			word = strings.TrimSpace(word)
			if word == "" {
				return nil, &problem{"has an empty entry", allowed}
			}
			words = append(words, word)
		}
	}
	return words, bad
}

// bucketPattern excludes the characters that no bucket name has, so that a pattern which could
// never match is an error instead of an exclusion without effect.
var bucketPattern = lazyre.New(`^[A-Za-z0-9._$*?^\[\]-]{1,255}$`)

func (v value) bucketPatterns() ([]string, *problem) {
	const allowed = `bucket names or patterns with *, ? and [a-z], such as [photos, "logs-*"]`
	patterns, bad := v.words(allowed)
	if bad != nil {
		return nil, bad
	}
	if len(patterns) > maxBucketPatterns {
		return nil, &problem{fmt.Sprintf("has %d patterns", len(patterns)), fmt.Sprintf("at most %d", maxBucketPatterns)}
	}
	for _, pattern := range patterns {
		if _, err := path.Match(pattern, ""); err != nil || !bucketPattern.MatchString(pattern) {
			return nil, &problem{fmt.Sprintf("%.100q is not a valid bucket pattern", pattern), allowed}
		}
	}
	return patterns, nil
}

func (v value) bucketNames() ([]string, *problem) {
	const allowed = "bucket names, such as [inbox, queue]"
	names, bad := v.words(allowed)
	if bad != nil {
		return nil, bad
	}
	if len(names) > maxBucketNames {
		return nil, &problem{fmt.Sprintf("has %d entries", len(names)), fmt.Sprintf("at most %d", maxBucketNames)}
	}
	for _, name := range names {
		if !bucketName.MatchString(name) {
			return nil, &problem{fmt.Sprintf("%.100q is not a valid bucket name", name), allowed}
		}
	}
	return names, nil
}

// renames accepts a mapping, a list of OLD=NEW entries, or a comma-separated string of them.
func (v value) renames() (entries []string, bad *problem) {
	const allowed = "new names by source bucket, such as {photos: acme-photos} or photos=acme-photos"
	if v.kind == mapping {
		entries, bad = v.pairs(allowed)
	} else {
		entries, bad = v.words(allowed)
	}
	if bad != nil {
		return nil, bad
	}
	if len(entries) > maxRenames {
		return nil, &problem{fmt.Sprintf("has %d entries", len(entries)), fmt.Sprintf("at most %d", maxRenames)}
	}
	renamed, sources := map[string]bool{}, map[string]string{}
	for _, entry := range entries {
		from, to, _ := strings.Cut(entry, "=")
		switch {
		case !bucketName.MatchString(from) || !bucketName.MatchString(to):
			return nil, &problem{fmt.Sprintf("%.100q is not a pair of bucket names", entry), allowed}
		case renamed[from]:
			return nil, &problem{"renames " + from + " twice", ""}
		case sources[to] != "":
			return nil, &problem{fmt.Sprintf("renames both %s and %s to %s", sources[to], from, to), "a different name for each bucket"}
		}
		renamed[from], sources[to] = true, from
	}
	slices.Sort(entries)
	return entries, nil
}

// bucketSettings parses a list of settings, and returns them in their standard order.
func (v value) bucketSettings() ([]string, *problem) {
	all := slices.Concat(fsm.EarlySettings(), fsm.LateSettings())
	known := slices.Concat(all, []string{settingsDefault, settingsAll, settingsNone})
	words, bad := v.words(strings.Join(known, ", "))
	if bad != nil {
		return nil, bad
	}
	wanted := map[string]bool{}
	for _, word := range words {
		if _, bad := (value{text: word}).oneOf(known); bad != nil {
			return nil, bad
		}
		wanted[word] = true
	}
	if wanted[settingsNone] && len(wanted) > 1 {
		return nil, &problem{"combines none with other settings", "none alone, or a list of settings"}
	}
	var settings []string
	for _, name := range all {
		if wanted[name] || wanted[settingsAll] || wanted[settingsDefault] && slices.Contains(fsm.EarlySettings(), name) {
			settings = append(settings, name)
		}
	}
	return settings, nil
}

// BucketsWithDefaults returns the bucket keys with the defaults that depend on other keys. A verify
// job may be run from the file of a copy job, so it ignores buckets.create.
func (j *Job) BucketsWithDefaults() fsm.BucketsSpec {
	b := j.Buckets
	if b.All && !j.Written("buckets.create") {
		b.Create = true
	}
	if b.Create && b.Settings == nil && !j.Written("buckets.settings") {
		b.Settings = fsm.EarlySettings()
	}
	b.Create = b.Create && j.Type == fsm.TypeCopy
	return b
}

// checkBuckets rejects bucket keys that would have no effect, and keys that cannot apply to many
// buckets.
func (j *Job) checkBuckets() error {
	b := j.BucketsWithDefaults()
	if j.Type == fsm.TypeCopy && !b.Create && len(b.Settings) > 0 {
		return j.Fail("buckets.settings", "requires buckets.create, without which no bucket is configured", "")
	}
	if j.Migration.Users && !b.All {
		return j.Fail("migration.users", "requires a whole server, such as old: to new:; select buckets with buckets.include", "")
	}
	if b.All {
		const uncounted = "the limit cannot be shared among buckets"
		return j.reject("buckets.all",
			conflict{"type", j.Type == fsm.TypeList, "brigade ls lists the buckets of a remote"},
			conflict{"filter.keys_from", j.Filter.KeysFrom != "" || j.List != "", "a key list belongs to one bucket"},
			conflict{"stop_after.bytes", j.StopAfter.Bytes != 0, uncounted},
			conflict{"stop_after.objects", j.StopAfter.Objects != 0, uncounted},
			conflict{"stop_after.duration", j.StopAfter.Duration != 0, "use window instead"})
	}
	for _, k := range []conflict{
		{key: "buckets.include", set: len(b.Include) > 0}, {key: "buckets.exclude", set: len(b.Exclude) > 0},
		{key: renameKey, set: len(b.Rename) > 0},
		{key: "buckets.allow_empty", set: len(b.AllowEmpty) > 0},
	} {
		if k.set {
			return j.Fail(k.key, "requires buckets.all (--all-buckets)", "")
		}
	}
	return nil
}

// conflict describes a key that cannot be combined with another one.
type conflict struct {
	key    string
	set    bool // whether the job has the conflicting value
	reason string
}

// reject returns an error for the first conflict that is set. with names the other key.
func (j *Job) reject(with string, conflicts ...conflict) error {
	for _, c := range conflicts {
		if c.set {
			return j.Fail(c.key, fmt.Sprintf("cannot be used with %s: %s", with, c.reason), "")
		}
	}
	return nil
}

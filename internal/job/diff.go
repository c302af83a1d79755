package job

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Difference is a job key whose value differs between two configurations.
type Difference struct {
	Key         string // dotted path, such as filter.include
	before, now string // JSON values; "" if the key is absent
}

// String describes the difference as a clause, such as "compare was size, now etag".
func (d Difference) String() string {
	name := strings.TrimSuffix(d.Key, ".url")
	if d.Key == "list" {
		name = "the list's content"
	}
	return store.RedactURLs(fmt.Sprintf("%s was %s, now %s", name, displayValue(d.before), displayValue(d.now)))
}

// displayValue formats a JSON value for use in a message.
func displayValue(value string) string {
	var text string
	switch {
	case value == "":
		return "none"
	case json.Unmarshal([]byte(value), &text) != nil:
		return value
	}
	if name, ok := strings.CutPrefix(text, conf.ListPrefix); ok {
		return name[:min(len(name), 12)]
	}
	return text
}

// JoinDifferences formats diffs for use in a message.
func JoinDifferences(diffs []Difference) string {
	text := make([]string, len(diffs))
	for i, d := range diffs {
		text[i] = d.String()
	}
	return strings.Join(text, "; ")
}

// Diff returns the keys that differ between two configurations, in the order of conf.Keys. It
// ignores credentials.
func Diff(before, now json.RawMessage) (diffs []Difference) {
	a, b := map[string]string{}, map[string]string{}
	Flatten(a, "", before)
	Flatten(b, "", now)
	for _, key := range conf.Keys() {
		if a[key] != b[key] && !conf.IsSecret(key) {
			diffs = append(diffs, Difference{key, a[key], b[key]})
		}
	}
	return diffs
}

// DiffSpecs is like Diff, but compares stored specs. It compares the URLs that remotes were
// resolved to rather than their names, because a name may stand for another store by now.
func DiffSpecs(before, now fsm.Spec) []Difference {
	// A spec that fails to encode has no keys, so it differs from any spec that encodes.
	a, _ := json.Marshal(Describe(withoutRemotes(before)))
	b, _ := json.Marshal(Describe(withoutRemotes(now)))
	return append(Diff(a, b), customerKeyDiffs(&before, &now)...)
}

func withoutRemotes(spec fsm.Spec) fsm.Spec {
	spec.Source.Remote = ""
	if spec.Destination != nil {
		destination := *spec.Destination
		destination.Remote, spec.Destination = "", &destination
	}
	return spec
}

// CompareSpecs returns the differences between a stored job and a new submission of it. It ignores
// notify, the keys of takeLimits, and differences that arise only because the stored job predates a
// feature.
func CompareSpecs(before, now fsm.Spec) []Difference {
	KeepPatterns(&before.Filter, &now.Filter)
	if before.Preserve.StorageClass == "" && now.Preserve.StorageClass == conf.ClassKeep {
		now.Preserve.StorageClass = ""
	}
	takeLimits(&now, &before)
	now.Notify = before.Notify
	return DiffSpecs(before, now)
}

// KeepPatterns copies the patterns from the previous spec to the new one if the user gave the same
// patterns again. This preserves their meaning in jobs that were stored before a pattern could also
// match a directory.
func KeepPatterns(before, now *fsm.FilterSpec) {
	if before.Patterns != "" || now.Patterns != "" {
		return
	}
	if slices.Equal(conf.WithFolders(before.Include), now.Include) {
		now.Include = before.Include
	}
	if slices.Equal(conf.WithFolders(before.Exclude), now.Exclude) {
		now.Exclude = before.Exclude
	}
}

// Flatten adds the JSON of each leaf value of doc to the given map, keyed by its dotted path. The
// argument key is the path of doc itself.
func Flatten(into map[string]string, key string, doc json.RawMessage) {
	var fields map[string]json.RawMessage
	if json.Unmarshal(doc, &fields) != nil || fields == nil {
		into[key] = string(doc)
		return
	}
	for name, value := range fields {
		if key != "" {
			name = key + "." + name
		}
		Flatten(into, name, value)
	}
}

package filter

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Veto forbids deleting some of the keys that a filter selects.
type Veto struct {
	Keeps  func(key string) bool
	Reason string
}

// Ambiguous is the reason to keep an object that the patterns delete in only some dialects. Records
// are searched for this text, so it must not change.
const Ambiguous = "another tool would keep it with the same patterns"

// Misplaced is the reason to keep an object that an exclude pattern misses, but seems to name.
const Misplaced = "an exclude pattern names it by a path that is not relative to the source"

// IsGuess reports whether the reason to keep an object is a guess at what its patterns were meant to
// say. The job selects such an object, so the destination does not match while it stays.
func IsGuess(reason string) bool { return reason == Ambiguous || reason == Misplaced }

// IsAmbiguous reports whether a recorded reason contains Ambiguous.
func IsAmbiguous(reason string) bool { return reasoncode.IsAmbiguous(reason) }

// KeepReason returns why the patterns forbid deleting key, on either side, or "" if they allow it.
// It covers every key that they exclude, everything below a directory that an exclude pattern
// matches, and the vetoes.
func (f *Filter) KeepReason(key string) string {
	if reason := f.ownKeepReason(key); f == nil || reason != "" {
		return reason
	}
	return f.vetoReason(key)
}

// ProtectReason is like KeepReason, but also considers the object's size and modification time.
func (f *Filter) ProtectReason(o *store.Object) string {
	if reason := f.ownKeepReason(o.Key); f == nil || reason != "" {
		return reason
	}
	return cmp.Or(f.boundsReason(o), f.vetoReason(o.Key))
}

func (f *Filter) vetoReason(key string) string {
	for _, v := range f.Vetoes {
		if v.Keeps(key) {
			return v.Reason
		}
	}
	return ""
}

// ownKeepReason is like KeepReason, but ignores the vetoes.
func (f *Filter) ownKeepReason(key string) string {
	if reason := f.KeyReason(key); f == nil || reason != "" {
		return reason
	}
	if reason := f.ExcludedDirectory(key); reason != "" {
		return reason
	}
	if slices.ContainsFunc(f.Protect, func(p string) bool { return Matches(p, key) || matchesParent(p, key) }) {
		return "matched by part of an ambiguous pattern"
	}
	if f.excludesTrimmed(key) {
		return "matches an exclude pattern when surrounding whitespace is ignored"
	}
	return ""
}

// excludesTrimmed reports whether key would be excluded if the whitespace around its path elements
// were removed. Patterns are trimmed when they are parsed, so the user may have typed that
// whitespace.
func (f *Filter) excludesTrimmed(key string) bool {
	if len(f.Exclude)+len(f.Rules) == 0 {
		return false
	}
	names := strings.Split(key, "/")
	for i, name := range names {
		names[i] = strings.TrimSpace(name)
	}
	trimmed := strings.Join(names, "/")
	if trimmed == key {
		return false
	}
	if f.ruleReason(trimmed) != "" || f.ruleAbove(trimmed) != "" {
		return true
	}
	return slices.ContainsFunc(f.Exclude, func(p string) bool { return Matches(p, trimmed) || matchesParent(p, trimmed) })
}

// LimitsTime reports whether the filter selects by modification time.
func (f *Filter) LimitsTime() bool {
	if f == nil {
		return false
	}
	hasDate := !f.Since.IsZero() || !f.Until.IsZero()
	return hasDate || f.MinAge.isSet() || f.MaxAge.isSet()
}

// TimeProtectReason returns why a destination object with this modification time is protected, or "".
func (f *Filter) TimeProtectReason(mtime time.Time) string {
	if !f.Since.IsZero() && !mtime.After(f.Since) {
		return "not modified since " + f.Since.UTC().Format(time.RFC3339)
	}
	return cmp.Or(f.UntilReason(&store.Object{ModTime: mtime}), f.ageReason(mtime))
}

// ExcludedDirectory returns a reason if an exclude pattern matches a directory above key, or "".
func (f *Filter) ExcludedDirectory(key string) string {
	if f == nil || !strings.Contains(key, "/") {
		return ""
	}
	for i, pattern := range f.Exclude {
		if f.matchesParent(pattern, key) {
			f.used.add(i)
			return "in a directory excluded by " + displayPattern(pattern)
		}
	}
	return f.ruleAbove(key)
}

// matchesParent is like the function of that name. With ExcludeContents, {tmp*} matches only files
// too.
func (f *Filter) matchesParent(pattern, key string) bool {
	if f.dirs != nil && strings.HasSuffix(pattern, "}") && namesOnlyFiles(pattern) {
		return false
	}
	return matchesParent(pattern, key)
}

// matchesParent reports whether a pattern matches a directory above key.
func matchesParent(pattern, key string) bool {
	if strings.HasSuffix(pattern, "}") && filesOnly.MatchString(pattern) {
		return false
	}
	for end := range len(key) {
		if key[end] == '/' && matchesDirectory(pattern, key[:end]) {
			return true
		}
	}
	return false
}

// filesOnly matches a pattern whose last element is one literal name in braces, such as {core}.
// That form is documented to match files and not directories.
var filesOnly = lazyre.New(`(?s)(^|/)\{([^\\*?\[{},/]|\\.)+\}$`)

// matchesDirectory reports whether a pattern matches a directory, given without its final slash.
// Stored patterns may name a directory with or without that slash.
func matchesDirectory(pattern, dir string) bool {
	return Matches(strings.TrimSuffix(pattern, "/"), dir) || strings.Contains(pattern, "/") && Matches(pattern, dir+"/")
}

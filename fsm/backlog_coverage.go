package fsm

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"
	"strings"
)

// Selection returns a short hash of the spec's patterns, size and age limits and key list. It
// returns "" if the spec has none of them and therefore selects every key. Filter.Since is not
// included.
func (s *Spec) Selection() string {
	f := &s.Filter
	// The result is stored, so the order of the values must not change, and the values of each
	// later level are present only if the spec uses one of them.
	values := []any{f.Include, f.Exclude, f.MinSize, f.KeysFrom, f.KeysHidden, s.List}
	hasAgeLimit := f.MinAge != Age{} || f.MaxAge != Age{}
	choosesKeys := len(f.Include)+len(f.Exclude)+len(f.ExcludePaths)+len(s.List) > 0 || f.KeysFrom != ""
	switch {
	case f.Patterns != "" || len(f.RcloneRules)+len(f.ExcludeIfPresent)+len(f.Packed) > 0:
		values = append(values, f.Rules, f.MaxSize, f.MinAge, f.MaxAge, f.Patterns, f.RcloneRules, f.IgnoreCase, f.ExcludeIfPresent, f.Packed)
	case len(f.Rules) > 0 || f.MaxSize != nil || hasAgeLimit:
		values = append(values, f.Rules, f.MaxSize, f.MinAge, f.MaxAge)
	case !choosesKeys && f.MinSize == 0 && !f.NoDirMarkers:
		return ""
	}
	if f.NoDirMarkers {
		values = append(values, "no_dir_markers")
	}
	if f.ExcludePaths != nil {
		values = append(values, f.ExcludePaths)
	}
	text, _ := json.Marshal(values) // Encoding these types cannot fail.
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:12])
}

// exemptions lists the options that allow a pass to accept an unverified copy without replacing and
// verifying it. It returns "" if none is set. The result is stored, so the names must not change.
func (s *Spec) exemptions() string {
	var names []string
	if s.Compare == "missing" {
		names = append(names, "missing")
	}
	if s.Update {
		names = append(names, "update")
	}
	if s.Archived == "skip" {
		names = append(names, "unarchived")
	}
	if s.Verify == "none" || s.Verify == "size" {
		names = append(names, "unverified")
	}
	return strings.Join(names, ",")
}

// coverage describes which backlog entries are rechecked by a pass with a given spec.
type coverage struct {
	keys       string // see Spec.Selection
	exemptions string // see Spec.exemptions
	anyAge     bool   // true if objects are not filtered by Filter.Since
	follows    bool   // true if the source has links=follow, which adds the keys behind links
	// shifting is true if the same spec may select other keys in the next pass, because the keys
	// come from a list at a URL, an age limit moves with the clock, or files exclude directories.
	shifting bool
}

func coverageOf(description []byte) coverage {
	var s Spec
	if json.Unmarshal(description, &s) != nil {
		return coverage{}
	}
	_, query, _ := strings.Cut(s.Source.URL, "?")
	return coverage{
		keys: s.Selection(), exemptions: s.exemptions(), anyAge: s.Filter.Since == 0,
		follows:  slices.Contains(strings.Split(query, "&"), "links=follow"),
		shifting: s.selectionShifts(),
	}
}

// selectionShifts returns coverage.shifting for the spec.
func (s *Spec) selectionShifts() bool {
	f := &s.Filter
	listAtURL := f.KeysFrom != "" && len(s.List) == 0
	relativeAge := f.MinAge.Nanos != 0 || f.MaxAge.Nanos != 0
	return listAtURL || relativeAge || len(f.ExcludeIfPresent) > 0
}

// followsSuffix ends the selection of a pass that follows links. It is stored, so it must not change.
const followsSuffix = "?follow"

// selection returns the value of BacklogEntry.Selection for entries created by a pass with this
// coverage.
func (c coverage) selection() string {
	selection := c.keys
	if c.exemptions != "" {
		selection += "+" + c.exemptions
	}
	if c.follows {
		selection += followsSuffix
	}
	return selection
}

// settles reports whether a complete pass with this coverage visits every key of the backlog entry
// u, and checks each at least as strictly as the pass that created the entry.
func (c coverage) settles(u BacklogEntry) bool {
	selection, followed := strings.CutSuffix(u.Selection, followsSuffix)
	keys, exemptions, _ := strings.Cut(selection, "+")
	switch {
	case !c.anyAge, c.shifting: // The spec alone does not show which keys the pass has visited.
		return false
	case followed && !c.follows: // The keys may be behind links.
		return false
	case c.keys != "" && c.keys != keys: // Another filter may exclude them.
		return false
	}
	return c.exemptions == "" || c.exemptions == exemptions
}

// sameCoverage reports whether passes with the specs a and b recheck the same backlog entries.
// Below level 2, only the filter and the key list are compared.
func (s *State) sameCoverage(a, b []byte) bool {
	return sameFilter(a, b) && (s.level < 2 || coverageOf(a) == coverageOf(b))
}

package conf

import (
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

var (
	// innerBraces matches an escaped character, or braces that contain no other braces.
	innerBraces = lazyre.New(`(?s)\\.|\{(?:\\.|[^\\{}])*\}`)
	// rootedAlternative matches an alternative that starts with "/" or "./". No key starts that
	// way.
	rootedAlternative = lazyre.New(`^\{(?:[^{}]*,)? *\.?/`)
)

// mapAlternatives applies change to the alternatives of each innermost pair of braces.
func mapAlternatives(pattern string, change func(alternatives []string) []string) string {
	return innerBraces.ReplaceAllStringFunc(pattern, func(group string) string {
		if group[0] != '{' {
			return group
		}
		// splitPatterns ignores a final comma. Append one, so that "{a,}" keeps its empty
		// alternative.
		return "{" + strings.Join(change(splitPatterns(group[1:len(group)-1]+",")), ",") + "}"
	})
}

// withoutPadding returns pattern without the spaces around its alternatives: "*.{a, b}" becomes
// "*.{a,b}".
func withoutPadding(pattern string) string {
	return mapAlternatives(pattern, func(alternatives []string) []string {
		for i, a := range alternatives {
			if trimmed := strings.TrimSpace(a); trimmed != "" && !strings.HasSuffix(trimmed, `\`) {
				alternatives[i] = trimmed
			}
		}
		return alternatives
	})
}

// onlyPadded removes the alternatives that have no spaces around them, so "*.{a, b}" becomes "*.{
// b}". Braces in which no alternative has such spaces are left unchanged.
func onlyPadded(pattern string) string {
	return mapAlternatives(pattern, func(alternatives []string) []string {
		padded := slices.DeleteFunc(slices.Clone(alternatives), func(a string) bool { return a == strings.TrimSpace(a) })
		if len(padded) == 0 {
			return alternatives
		}
		return padded
	})
}

// intendedBraces returns the pattern that results if alternatives are read like whole patterns,
// which ignore surrounding spaces and a leading "/" or "./".
func intendedBraces(pattern string) string {
	pattern = withoutPadding(pattern)
	if !rootedAlternative.MatchString(pattern) {
		return pattern
	}
	end := strings.IndexByte(pattern, '}') + 1
	return strings.NewReplacer("{./", "{", "{/", "{", ",./", ",", ",/", ",").Replace(pattern[:end]) + pattern[end:]
}

package conf

import (
	"path"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// commaReading is an interpretation of the commas in a filter value.
type commaReading int

const (
	onePattern    commaReading = iota // the commas are part of a name
	patternList                       // the commas separate patterns
	eitherReading                     // both interpretations are plausible, so both apply
)

// listComma matches a comma that probably separates patterns, because it is unlikely in a name.
// Such a comma follows an extension pattern, a hidden name or a directory, or it precedes a hidden
// name or "**/". The comma in "*.c,v" does not match, because ",v" is the suffix of RCS files.
var listComma = lazyre.New(`(?:(?:^|, *)\*?\.\w+|/|/\*\*), *[^,]{2}|[^\\], *(?:\.\w|\*\*/)`)

// readCommas decides whether text is one pattern or a list. It is a list if its parts look like
// patterns on their own. A part that matches every key is never meant as an entry of a list.
func readCommas(text string) commaReading {
	parts := splitPatterns(text)
	isWord := func(part string) bool { return strings.TrimSpace(part) != "" && !looksLikePattern(part) }
	switch {
	case slices.ContainsFunc(parts, onlyWildcards):
		return onePattern
	case len(parts) > 1 && listComma.MatchString(text):
		return patternList
	case parts[0] == "" || slices.ContainsFunc(parts, isWord):
		return onePattern
	}
	reading := patternList
	for i, part := range parts[1:] {
		switch {
		case joinsClasses(parts[i], part):
			return onePattern
		case path.Ext(parts[i]) == "" && strings.TrimRight(parts[i], "]}?") != parts[i]:
			reading = eitherReading
		case !endsInWord(parts[i]):
		case strings.HasPrefix(part, " "):
			// A space after the comma suggests a name such as "docs/Smith, John/**".
			return onePattern
		default:
			reading = eitherReading
		}
	}
	return reading
}

// classComma matches a comma between two character classes, or between a class and a digit.
var classComma = lazyre.New(`\],[\[\d]|\d,\[`)

// joinsClasses reports whether the comma between two parts is inside a name, as in "*[0-9],[0-9]*".
// It is not if it follows an extension, as in "*.sw[op],[Tt]humbs.db".
func joinsClasses(before, after string) bool {
	if before == "" || after == "" || strings.ContainsFunc(path.Ext(before), unicode.IsLetter) {
		return false
	}
	return classComma.MatchString(before[len(before)-1:] + "," + after[:1])
}

// splitCommas splits text into patterns according to readCommas.
func splitCommas(text string) []string {
	switch readCommas(text) {
	case patternList:
		return splitPatterns(text)
	case eitherReading:
		return append(splitPatterns(text), text)
	}
	return []string{text}
}

// splitPatterns splits s at unescaped commas outside braces and brackets. It ignores a final comma.
func splitPatterns(s string) []string {
	var out []string
	depth, start := 0, 0
	for i := 0; i < len(s); i++ {
		switch s[i] {
		case '\\':
			i++
		case '{', '[':
			depth++
		case '}', ']':
			depth--
		case ',':
			if depth == 0 {
				out = append(out, s[start:i])
				start = i + 1
			}
		}
	}
	if rest := s[start:]; len(out) == 0 || strings.TrimSpace(rest) != "" {
		out = append(out, rest)
	}
	return out
}

// looksLikePattern reports whether part has a wildcard, an extension or a directory.
func looksLikePattern(part string) bool {
	return !strings.HasSuffix(part, `\`) && strings.ContainsAny(part, "*?./")
}

// onlyWildcards reports whether part consists of wildcards and slashes, such as "*" or "**/*".
func onlyWildcards(part string) bool {
	return strings.ContainsAny(part, "*?") && strings.Trim(strings.TrimSpace(part), "*?/") == ""
}

// endsInWord reports whether part ends in a word or number that is not a file extension.
func endsInWord(part string) bool {
	ext := path.Ext(part)
	if strings.ContainsFunc(ext, unicode.IsLetter) && !strings.Contains(ext, " ") {
		return false
	}
	last, _ := utf8.DecodeLastRuneInString(part)
	return unicode.IsLetter(last) || unicode.IsDigit(last) || last == '.' || last == ')'
}

// possibleList returns the patterns that result if the commas in pattern are treated as separators.
// It returns nil if the pattern cannot be a list.
func possibleList(pattern string) (patterns []string) {
	parts := splitPatterns(pattern)
	if len(parts) == 1 || slices.ContainsFunc(parts, onlyWildcards) {
		return nil
	}
	for _, part := range parts {
		if p := trimPattern(part); p != "" {
			patterns = append(patterns, p)
		}
	}
	return patterns
}

// readBothWays reports whether patterns holds both pattern and each of its parts.
func readBothWays(pattern string, patterns []string) bool {
	parts := possibleList(pattern)
	return parts != nil && !slices.ContainsFunc(parts, func(p string) bool { return !slices.Contains(patterns, p) })
}

// ProtectedPatterns takes a job's stored patterns and returns patterns for the keys that would be
// deleted under only one interpretation of an ambiguous pattern. The job must not delete those
// keys.
func ProtectedPatterns(include, exclude []string) (protected []string) {
	for _, p := range WithoutFolders(exclude) {
		parts := possibleList(p)
		protected = append(protected, parts...)
		for _, reading := range append(parts, p) {
			if intended := intendedBraces(reading); intended != reading {
				protected = append(protected, intended)
			}
		}
	}
	include = WithoutFolders(include)
	for _, p := range include {
		if readBothWays(p, include) {
			protected = append(append(protected, p), possibleList(p)...)
		}
		if withoutPadding(p) != p {
			protected = append(protected, onlyPadded(p))
		}
	}
	return WithFolders(protected)
}

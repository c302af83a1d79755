package conf

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/bmatcuk/doublestar/v4"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// patternText collects the patterns of one filter list from the user's input.
type patternText struct {
	excludes bool // whether the list is filter.exclude
	patterns []string
	warnings []string
}

const allowedPatterns = `a list of patterns, such as ["*.jpg", "2024/**"]`

// readPatterns parses the value of filter.include or filter.exclude. The entries of a YAML list are
// never split at commas, a --set value always is, and readCommas decides for other input.
func readPatterns(v value, excludes bool) (*patternText, *problem) {
	entries, bad := v.entries(allowedPatterns)
	if bad != nil {
		return nil, bad
	}
	t := &patternText{excludes: excludes}
	for _, e := range entries {
		if bad := t.add(e); bad != nil {
			return nil, bad
		}
	}
	return t, nil
}

// add parses one entry. An entry with multiple lines is treated as the contents of a pattern file.
func (t *patternText) add(e entry) *problem {
	text := strings.TrimPrefix(e.text, "\ufeff")
	lines := patternLines(text)
	// Text such as "*\n*" is a single pattern, which matches names that contain a newline.
	if len(lines) < 2 || strings.Trim(text, "*?/[]\r\n") == "" {
		return t.addLine(text, e.split)
	}
	onlyComments := true
	for _, line := range lines {
		line = trimSpace(line)
		switch {
		case line == "":
		case line[0] == '#' || line[0] == ';':
			t.addComment(line)
		default:
			onlyComments = false
			if bad := checkFileLine(line); bad != nil {
				return bad
			}
			if bad := t.addLine(line, e.split); bad != nil {
				return bad
			}
		}
	}
	if onlyComments {
		return &problem{"contains only comments and blank lines", "at least one pattern"}
	}
	return nil
}

// checkFileLine rejects syntax from the pattern files of other tools. line must not be empty.
func checkFileLine(line string) *problem {
	switch {
	case looksLikeRule(line):
		return &problem{fmt.Sprintf("%q is an rclone or rsync filter rule, not a pattern", truncatePattern(line)),
			`--filter-from, or only the pattern, as an exclude for "-" or an include for "+" (escape the character with \ if it is part of a name)`}
	case line[0] == '!':
		return &problem{fmt.Sprintf("negated patterns such as %q are not supported", truncatePattern(line)),
			`separate include and exclude patterns (write **/ before a name that starts with !)`}
	case strings.Contains(line, " # ") || strings.Contains(line, "\t#"):
		return &problem{fmt.Sprintf("%q has a comment after the pattern", truncatePattern(line)),
			`comments on separate lines (write \# for a # in a name)`}
	}
	return nil
}

// looksLikeRule reports whether text starts like a filter rule of rclone or rsync, such as "- *.pem".
func looksLikeRule(text string) bool {
	return len(text) > 1 && (text[0] == '-' || text[0] == '+') && (text[1] == ' ' || text[1] == '\t')
}

// iconFile is the name of the file in which macOS stores a directory's icon.
const iconFile = "Icon\r"

// patternLines splits text at LF, CRLF and CR, and drops trailing empty lines. A CR does not end a
// line if it is part of a pattern: in "[\r]", or in iconFile unless the text uses CR line endings.
func patternLines(text string) (lines []string) {
	endsInCR := strings.Count(text, "\r") > strings.Count(text, iconFile)
	start := 0
	for i := range len(text) {
		before, rest := text[start:i+1], text[i+1:]
		switch {
		case text[i] != '\r' && text[i] != '\n':
		case strings.HasSuffix(before, "[\r") && strings.HasPrefix(rest, "]"):
		case strings.HasSuffix(before, iconFile) && (!endsInCR || strings.HasPrefix(rest, "\r")):
		default:
			lines, start = append(lines, text[start:i]), i+1
		}
	}
	lines = append(lines, text[start:])
	for len(lines) > 0 && lines[len(lines)-1] == "" {
		lines = lines[:len(lines)-1]
	}
	return lines
}

// addComment handles a comment line. If the line could also be a name, such as "#recycle/", it gets
// the interpretation that selects and deletes fewer keys: a pattern in an exclude list, and a
// comment in an include list. It is never split at commas, so it only matches names that start with
// the comment character.
func (t *patternText) addComment(line string) {
	if !mayBeName(line) {
		return
	}
	format := `the line %q is treated as a comment; prefix it with **/ if it is a pattern`
	if t.excludes && doublestar.ValidatePattern(line) && checkPattern(line) == nil {
		t.patterns = append(t.patterns, line)
		format = `the line %q may be a comment, but is treated as a pattern; put a space after the # or ; of a comment, ` + `or **/ before a pattern`
	}
	t.warnings = append(t.warnings, fmt.Sprintf(format, truncatePattern(line)))
}

// mayBeName reports whether a comment line could also be a name, because it is neither prose nor a
// separator.
func mayBeName(comment string) bool {
	text := strings.TrimLeft(comment, "#;")
	isProse := strings.IndexAny(text, " \t") == 0 || strings.ContainsAny(text, " \t") && !looksLikePattern(text)
	return !isProse && strings.Trim(text, "#;-=") != ""
}

// addLine splits one line into patterns and checks each.
func (t *patternText) addLine(line string, split func(string) []string) *problem {
	for _, part := range split(line) {
		if bad := checkPattern(trimSpace(part)); bad != nil {
			return bad
		}
		if text := trimSpace(part); looksLikeRule(text) {
			const format = `%q looks like an rclone or rsync filter rule, but only matches names that start with %q; ` +
				`give only the pattern, or write \ before it if you mean such names`
			t.warnings = append(t.warnings, fmt.Sprintf(format, truncatePattern(text), text[:2]))
		}
		t.patterns = append(t.patterns, trimPattern(part))
	}
	return nil
}

// trimSpace removes the white space around a pattern, unless the space is escaped or is the
// pattern's only literal. For example, "* " matches names that end in a space, whereas "*" would
// match every name. The CR of iconFile is also kept.
func trimSpace(text string) string {
	trimmed := strings.TrimSpace(text)
	backslashes := len(trimmed) - len(strings.TrimRight(trimmed, `\`))
	if onlyWildcards(trimmed) || backslashes%2 == 1 {
		return strings.TrimSuffix(text, "\n")
	}
	if strings.HasSuffix(trimmed+"\r", iconFile) && strings.Contains(text, trimmed+"\r") {
		return trimmed + "\r"
	}
	return trimmed
}

// trimPattern removes surrounding white space and a leading "./", which never occurs in a key.
func trimPattern(text string) string { return strings.TrimPrefix(trimSpace(text), "./") }

var (
	// extensions matches several patterns such as "*.bin" with a separator other than a comma.
	extensions = lazyre.New(`^-?\*\.\w+(?:(?: *([;|]) *| +)-?\*\.\w+)+$`)
	// oneBrace matches braces whose alternatives are separated by full-width punctuation, and are
	// therefore parsed as a single alternative.
	oneBrace = lazyre.New(`\{[^{},]*(，|；|、)[^{},]*\}`)
	// bareList matches a list without quotes, such as [*.bin, *.txt].
	bareList = lazyre.New(`^\[[^\[\]]*\*\.\w[^\[\]]*\]$`)
	// noClass matches a list of directories in brackets. It cannot be meant as a character class,
	// because a class never matches a slash.
	noClass = lazyre.New(`^\[[^\[\]]*/[^\[\]]*\]$`)
)

// checkPattern rejects a pattern that is syntactically valid but almost certainly a mistake.
func checkPattern(text string) *problem {
	const (
		listEntry  = `"- " before each list entry`
		escape     = ` (escape the character with \ if it is part of a name)`
		noBrackets = "patterns without enclosing brackets"
	)
	first, size := utf8.DecodeRuneInString(text)
	rest, truncated, n := text[size:], truncatePattern(text), len(text)
	spaced := strings.HasPrefix(rest, " ") || strings.HasPrefix(rest, "\t")
	switch separator := wrongSeparator(text); {
	case separator != "":
		return &problem{fmt.Sprintf("%s is used as a separator in %q", separator, truncated), `"," between patterns` + escape}
	case strings.ContainsRune("–—－−", first) && (spaced || strings.HasPrefix(strings.Trim(rest, `"'`), "*.")):
		return &problem{fmt.Sprintf(`found a typographic dash instead of "-" before %q`, truncatePattern(rest)), listEntry + escape}
	case n > 3 && first == '-' && (text[1] == '"' || text[1] == '\'') && text[n-1] == text[1]:
		return &problem{"missing space after the dash in " + truncated, listEntry}
	case noClass.MatchString(text) && text != "[^/]" && text != "[!/]":
		return &problem{fmt.Sprintf("%q is a character class, which never matches a /", truncated), noBrackets}
	case bareList.MatchString(text):
		return &problem{fmt.Sprintf("%q is a character class and would only match single-character names", truncated), noBrackets}
	case n > 2 && (first == '"' || first == '\'') && text[n-1] == text[0]:
		return &problem{"the quotes would be matched literally in the pattern " + truncated, "a pattern without nested quotes" + escape}
	}
	return nil
}

// wideSeparators names the characters that Chinese input methods produce instead of a comma.
var wideSeparators = map[string]string{"，": "a full-width comma", "；": "a full-width semicolon", "、": "an enumeration comma"}

// wrongSeparator returns the name of the character that text uses instead of a comma to separate
// patterns, or "" if there is none.
func wrongSeparator(text string) string {
	if m := oneBrace.FindStringSubmatch(text); m != nil && !strings.Contains(text, `\`) {
		return wideSeparators[m[1]]
	}
	for separator, name := range wideSeparators {
		one, other, _ := strings.Cut(text, separator)
		if looksLikePattern(one) && looksLikePattern(other) && readCommas(one+","+other) == patternList {
			return name
		}
	}
	switch m := extensions.FindStringSubmatch(text); {
	case m == nil:
		return ""
	case m[1] == "":
		return "a space"
	default:
		return fmt.Sprintf("%q", m[1])
	}
}

package conf

import (
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"
)

// patternText collects the patterns of one filter list from the texts that the user wrote.
type patternText struct {
	patterns []string
	warnings []string
}

// readPatterns reads the value of filter.include or filter.exclude. The entries of a YAML list are
// never split at commas, the value of --set always is, and readCommas decides for other texts.
func readPatterns(v value) (*patternText, *problem) {
	entries, bad := v.entries(`a list of patterns, such as ["*.jpg", "2024/**"]`)
	if bad != nil {
		return nil, bad
	}
	t := &patternText{}
	for _, e := range entries {
		if bad := t.add(e); bad != nil {
			return nil, bad
		}
	}
	return t, nil
}

// add reads one entry. An entry of several lines is the text of a pattern file.
func (t *patternText) add(e entry) *problem {
	text := strings.TrimPrefix(e.text, "\ufeff")
	isFile := strings.ContainsAny(strings.TrimRight(text, "\r\n"), "\r\n")
	if !isFile || strings.Trim(text, "*?/[]\r\n") == "" { // "*\n*" matches names with a newline
		return t.addLine(text, e.split)
	}
	before := len(t.patterns)
	for line := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == '\r' || r == '\n' }) {
		line = trimSpace(line)
		switch {
		case line == "":
		case line[0] == '#' || line[0] == ';':
			if strings.Trim(line, "#;-=") != "" && !strings.ContainsAny(line, " \t") { // such as #recycle
				t.warnings = append(t.warnings,
					fmt.Sprintf(`the line %q is a comment; begin it with **/ if it is a pattern`, shorten(line)))
			}
		case line[0] == '!':
			return &problem{fmt.Sprintf("negated patterns such as %q are not supported", shorten(line)),
				`separate include and exclude patterns; **/ before a name that begins with !`}
		case strings.Contains(line, " # ") || strings.Contains(line, "\t#"):
			return &problem{fmt.Sprintf("a comment follows the pattern in %q", shorten(line)),
				`comments on their own lines; \# where a name contains #`}
		default:
			if bad := t.addLine(line, e.split); bad != nil {
				return bad
			}
		}
	}
	if len(t.patterns) == before {
		return &problem{"contains only comments and blank lines", "at least one pattern"}
	}
	return nil
}

// addLine splits one line into patterns and checks each.
func (t *patternText) addLine(line string, split func(string) []string) *problem {
	for _, part := range split(line) {
		if bad := checkPattern(trimSpace(part)); bad != nil {
			return bad
		}
		t.patterns = append(t.patterns, trimPattern(part))
	}
	return nil
}

// trimSpace removes the white space around a pattern, unless it is escaped or is all that the
// pattern selects by: "* " matches the names that end in a space, and "*" would match every name.
func trimSpace(text string) string {
	trimmed := strings.TrimSpace(text)
	backslashes := len(trimmed) - len(strings.TrimRight(trimmed, `\`))
	if onlyWildcards(trimmed) || backslashes%2 == 1 {
		return strings.TrimSuffix(text, "\n")
	}
	return trimmed
}

// trimPattern removes surrounding white space and a leading "./", which no key has.
func trimPattern(text string) string { return strings.TrimPrefix(trimSpace(text), "./") }

var (
	// extensions matches several patterns such as "*.bin" with a separator other than a comma.
	extensions = regexp.MustCompile(`^-?\*\.\w+(?:(?: *([;|]) *| +)-?\*\.\w+)+$`)
	// oneBrace matches braces with a single alternative because the comma is a full-width one.
	oneBrace = regexp.MustCompile(`\{[^{},]*(，|；|、)[^{},]*\}`)
	// bareList matches a list without quotes, such as [*.bin, *.txt].
	bareList = regexp.MustCompile(`^\[[^\[\]]*\*\.\w[^\[\]]*\]$`)
	// noClass matches a list of directories in brackets. A character class never matches a slash.
	noClass = regexp.MustCompile(`^\[[^\[\]]*/[^\[\]]*\]$`)
)

// checkPattern rejects a text that is a valid pattern but cannot match what its author meant.
func checkPattern(text string) *problem {
	const (
		listEntry  = `"- " before each entry of a list`
		escape     = `; a \ before the character where it is part of a name`
		noBrackets = "patterns without brackets around them"
	)
	first, size := utf8.DecodeRuneInString(text)
	rest, shown, n := text[size:], shorten(text), len(text)
	spaced := strings.HasPrefix(rest, " ") || strings.HasPrefix(rest, "\t")
	switch separator := wrongSeparator(text); {
	case (first == '-' || first == '+') && spaced:
		return &problem{fmt.Sprintf("%q is an rclone or rsync filter rule, not a pattern", shown),
			`the pattern alone, as an exclude for "-" or an include for "+"` + escape}
	case separator != "":
		return &problem{fmt.Sprintf("%s stands in %q", separator, shown), `"," between patterns` + escape}
	case strings.ContainsRune("–—－−", first) && (spaced || strings.HasPrefix(strings.Trim(rest, `"'`), "*.")):
		return &problem{fmt.Sprintf(`a dash that is no "-" stands before %q`, shorten(rest)), listEntry + escape}
	case n > 3 && first == '-' && (text[1] == '"' || text[1] == '\'') && text[n-1] == text[1]:
		return &problem{"a blank is missing after the dash of " + shown, listEntry}
	case noClass.MatchString(text) && text != "[^/]" && text != "[!/]":
		return &problem{fmt.Sprintf("%q is a character class, which never matches a /", shown), noBrackets}
	case bareList.MatchString(text):
		return &problem{fmt.Sprintf("%q would match names of one character", shown), noBrackets}
	case n > 2 && (first == '"' || first == '\'') && text[n-1] == text[0]:
		return &problem{"the quotes are part of the pattern " + shown, "no quotes within quotes" + escape}
	}
	return nil
}

// wideSeparators names the characters that Chinese input methods produce instead of a comma.
var wideSeparators = map[string]string{"，": "a full-width comma", "；": "a full-width semicolon", "、": "an enumeration comma"}

// wrongSeparator names the character that separates patterns in text instead of a comma, or
// returns "" if there is none.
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
		return "a blank"
	default:
		return fmt.Sprintf("%q", m[1])
	}
}

package conf

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/dustin/go-humanize"

	"github.com/bucketbrigade/brigade/suggest"
)

// kind is the shape of a value.
type kind uint8

const (
	scalar kind = iota
	list
	mapping
	null
)

func (k kind) String() string {
	return [...]string{"a single value", "a list", "a mapping", "empty"}[k]
}

// value is one value as written: what a YAML node, or a flag, comes down to.
type value struct {
	at     position
	kind   kind
	text   string  // of a scalar
	items  []value // of a list
	fields []field // of a mapping
	flag   bool    // given on the command line
}

// field is one entry of a mapping.
type field struct {
	name string
	at   position
	val  value
}

func (v value) scalar(allowed string) (string, *problem) {
	switch {
	case v.kind == null || v.kind == scalar && v.text == "":
		return "", &problem{"has no value", allowed}
	case v.kind != scalar:
		return "", &problem{"is " + v.kind.String() + ", a single value is wanted", allowed}
	case quoted(v.text):
		return "", &problem{"stands in typographic quotes, which would be part of it", `quotes as in "text", or none`}
	}
	return v.text, nil
}

// oneOf reads a word out of a fixed set; what is known of the format but not built has its own answer.
func (v value) oneOf(words []string) (string, *problem) {
	allowed := strings.Join(words, ", ")
	text, bad := v.scalar(allowed)
	if bad != nil {
		return "", bad
	}
	for _, w := range words {
		if text == w {
			return w, nil
		}
	}
	return "", &problem{fmt.Sprintf("%q is not known%s", text, suggest.DidYouMean(text, words)), allowed}
}

// patterns reads a list of patterns. Several of them in one string are separated by commas: always with --set, elsewhere where each by
// itself is plainly a pattern, for "a,b" is a name as well.
func (v value) patterns() ([]string, *problem) {
	const allowed = `a list of patterns, such as ["*.jpg", "2024/**"]`
	switch {
	case v.kind == scalar:
		text, bad := v.scalar(allowed)
		if bad != nil {
			return nil, bad
		}
		if items := listInFlag(v); items != nil {
			return plainPatterns(items)
		}
		if v.flag {
			return plainPatterns(splitPatterns(text))
		}
		items, bad := severalPatterns(text)
		if bad != nil {
			return nil, bad
		}
		return plainPatterns(items)
	case v.kind != list:
		return nil, &problem{"is " + v.kind.String() + ", a list is wanted", allowed}
	}
	out := make([]string, 0, len(v.items))
	for _, item := range v.items {
		text, bad := item.scalar(allowed)
		if bad != nil {
			return nil, &problem{"an entry " + bad.what, allowed}
		}
		switch items := listInFlag(item); {
		case items != nil:
			out = append(out, items...)
		case item.flag:
			if items, bad = severalPatterns(text); bad != nil {
				return nil, bad
			}
			out = append(out, items...)
		default:
			out = append(out, text)
		}
	}
	return plainPatterns(out)
}

// listInFlag reads a list as job files have it, with quotes, from a flag; nil if it is none.
func listInFlag(v value) (items []string) {
	if !v.flag || !strings.HasPrefix(v.text, `["`) && !strings.HasPrefix(v.text, "['") {
		return nil
	}
	root, err := readYAML("", []byte("list: "+v.text))
	if err != nil || len(root.fields) != 1 {
		return nil
	}
	for _, item := range root.fields[0].val.items {
		items = append(items, item.text)
	}
	return items
}

// plainPatterns drops what people type around patterns and no key has, and refuses several patterns that another sign than a comma makes one.
func plainPatterns(texts []string) ([]string, *problem) {
	for i, text := range texts {
		text = strings.TrimSpace(text)
		if sign := wrongSeparator(text); sign != "" {
			return nil, &problem{fmt.Sprintf("%s stands in %q", sign, shorten(text)), `"," between patterns; a \ before the sign where it is part of a name`}
		}
		if dash, size := utf8.DecodeRuneInString(text); strings.ContainsRune("–—－−", dash) && (looksWhole(text[size:]) || strings.HasPrefix(text[size:], " ")) {
			return nil, &problem{fmt.Sprintf("a dash that is no \"-\" stands before %q", shorten(text[size:])),
				`"- " before each entry of a list; a \ before the sign where it is part of a name`}
		}
		if len(text) > 3 && text[0] == '-' && (text[1] == '"' || text[1] == '\'') && text[len(text)-1] == text[1] {
			return nil, &problem{"a blank is missing after the dash of " + shorten(text), `"- " before each entry of a list`}
		}
		if noClass.MatchString(text) {
			return nil, &problem{fmt.Sprintf("%q is a set of signs to patterns, and no key has a / there", shorten(text)), "patterns without brackets around them"}
		}
		if bareList.MatchString(text) {
			return nil, &problem{fmt.Sprintf("%q would match names of one character", shorten(text)), "patterns without brackets around them"}
		}
		if n := len(text); n > 2 && text[0] == text[n-1] && (text[0] == '"' || text[0] == '\'') {
			return nil, &problem{fmt.Sprintf("the quotes are part of the pattern %s", shorten(text)), `no quotes within quotes; a \ before the first where it is part of a name`}
		}
		if rest, ok := strings.CutPrefix(text, "./"); ok {
			text = rest
		}
		texts[i] = text
	}
	return texts, nil
}

var (
	// extensions are several patterns such as "*.bin" with anything but a comma between them.
	extensions = regexp.MustCompile(`^-?\*\.\w+(?:(?: *([;|]) *| +)-?\*\.\w+)+$`)
	// oneBrace has a single alternative, for its comma is another sign.
	oneBrace = regexp.MustCompile(`\{[^{},]*(，|；|、)[^{},]*\}`)
	// bareList is a list without quotes, such as [*.bin, *.txt].
	bareList = regexp.MustCompile(`^\[[^\[\]]*\*\.\w[^\[\]]*\]$`)
	// noClass is a list in brackets that nothing reads as a list: as a set of signs it matches one, which is never a /.
	noClass = regexp.MustCompile(`^\[[^\[\]]*/[^\[\]]*\]$`)
)

// wideSigns are what is typed for a comma.
var wideSigns = map[string]string{"，": "a full-width comma", "；": "a full-width semicolon", "、": "an enumeration comma"}

// wrongSeparator names the sign that somebody typed between patterns instead of a comma.
func wrongSeparator(text string) string {
	if m := oneBrace.FindStringSubmatch(text); m != nil && !strings.Contains(text, `\`) {
		return wideSigns[m[1]]
	}
	for sign, name := range wideSigns {
		if one, other, found := strings.Cut(text, sign); found && looksWhole(one) && looksWhole(other) {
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

// looksWhole reports whether a piece of a pattern is likely a pattern by itself: it has a wildcard, an extension or a folder.
func looksWhole(piece string) bool {
	return !strings.HasSuffix(piece, "\\") && strings.ContainsAny(piece, "*?./")
}

// Commas that no name is likely to have, though a plain word stands on one side.
var (
	// endsPattern follows an extension, a hidden name or a folder, or comes before a hidden name or "**/". "*.c,v" is a file of RCS.
	endsPattern = regexp.MustCompile(`(?:(?:^|, *)\*?\.\w+|/|/\*\*), *[^,]{2}|[^\\], *(?:\.\w|\*\*/)`)
	// beforeExtension is as much "tmp, *.bin" as "Invoice, *.pdf".
	beforeExtension = regexp.MustCompile(`^ *\*\.\w`)
)

// severalPatterns splits a string only where it can be nothing but several patterns.
func severalPatterns(text string) ([]string, *problem) {
	parts := splitPatterns(text)
	isWord := func(part string) bool { return strings.TrimSpace(part) != "" && !looksWhole(strings.TrimSpace(part)) }
	switch {
	case parts[0] != "" && !slices.ContainsFunc(parts, isWord), len(parts) > 1 && endsPattern.MatchString(text):
		return parts, nil
	case slices.ContainsFunc(parts[1:], beforeExtension.MatchString):
		return nil, &problem{fmt.Sprintf("%q may be one pattern or several", shorten(text)), `a list, or the flag once for each; a \ before a comma that is part of a name`}
	}
	return []string{text}, nil
}

// splitPatterns splits at commas outside braces and brackets, which are part of a pattern.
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
	if rest := s[start:]; len(out) == 0 || strings.TrimSpace(rest) != "" { // else the string ends with a comma
		out = append(out, rest)
	}
	return out
}

func (v value) boolean() (bool, *problem) {
	const allowed = "true, false"
	text, bad := v.scalar(allowed)
	if bad != nil {
		return false, bad
	}
	switch text {
	case "true", "True", "TRUE":
		return true, nil
	case "false", "False", "FALSE":
		return false, nil
	}
	return false, &problem{fmt.Sprintf("%q is neither true nor false", text), allowed}
}

func (v value) count(least, most int64) (int64, *problem) {
	allowed := fmt.Sprintf("a whole number from %d to %d", least, most)
	text, bad := v.scalar(allowed)
	if bad != nil {
		return 0, bad
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0, &problem{fmt.Sprintf("%q is not a whole number", text), allowed}
	}
	if n < least || n > most {
		return 0, &problem{fmt.Sprintf("%d is out of range", n), allowed}
	}
	return n, nil
}

func (v value) size(least int64) (int64, *problem) {
	const allowed = "a size such as 500, 64KiB, 1GB (decimal) or 1GiB"
	text, bad := v.scalar(allowed)
	if bad != nil {
		return 0, bad
	}
	n, err := ParseSize(text)
	if err != nil {
		return 0, &problem{err.Error(), allowed}
	}
	if n < least {
		return 0, &problem{fmt.Sprintf("%q is too small", text), fmt.Sprintf("%d bytes and more", least)}
	}
	return n, nil
}

// ParseSize reads a number of bytes: 500, 64KiB, 1GB (decimal), 1.5GiB.
func ParseSize(s string) (int64, error) {
	if n, err := strconv.ParseInt(s, 10, 64); err == nil && n >= 0 {
		return n, nil
	}
	if s == "" || s[0] < '0' || s[0] > '9' || strings.Contains(s, ",") {
		return 0, fmt.Errorf("%q is not a size", s)
	}
	if strings.Trim(s, "0123456789.") == "" {
		return 0, fmt.Errorf("%q is not a whole number of bytes", s)
	}
	n, err := humanize.ParseBytes(s)
	if err != nil {
		return 0, fmt.Errorf("%q is not a size", s)
	}
	if n > math.MaxInt64 {
		return 0, fmt.Errorf("%q is too large", s)
	}
	return int64(n), nil
}

func (v value) time() (time.Time, *problem) {
	const allowed = "a time such as 2024-01-31T12:00:00Z, or a date such as 2024-01-31 (UTC)"
	text, bad := v.scalar(allowed)
	if bad != nil {
		return time.Time{}, bad
	}
	t, err := ParseTime(text)
	if err != nil {
		return time.Time{}, &problem{err.Error(), allowed}
	}
	return t, nil
}

// ParseTime reads an RFC 3339 time, or a date, which means its first moment in UTC. The years 1970 to 2261 are
// accepted: a nanosecond count holds no more.
func ParseTime(s string) (time.Time, error) {
	t, err := time.Parse(time.RFC3339Nano, s)
	if err != nil {
		t, err = time.Parse(time.DateOnly, s)
	}
	if err != nil {
		return time.Time{}, fmt.Errorf("%q is not a time", s)
	}
	if t = t.UTC(); t.Year() < 1970 || t.Year() > 2261 {
		return time.Time{}, fmt.Errorf("%q is out of range", s)
	}
	return t, nil
}

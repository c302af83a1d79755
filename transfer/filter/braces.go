package filter

import (
	"regexp"
	"strings"
)

// expandBraces returns the patterns without braces that a valid pattern stands for, as a shell would.
func expandBraces(pattern string) (patterns []string) {
	var starts []int // the start of each alternative of the first braces
	depth := 0
	for i := 0; i < len(pattern); i += tokenLength(pattern[i:]) {
		switch {
		case pattern[i] == '{':
			depth++
			if depth == 1 {
				starts = append(starts, i+1)
			}
		case pattern[i] == ',' && depth == 1:
			starts = append(starts, i+1)
		case pattern[i] == '}' && depth > 1:
			depth--
		case pattern[i] == '}' && depth == 1:
			before, after := pattern[:starts[0]-1], pattern[i+1:]
			starts = append(starts, i+1)
			for n := range len(starts) - 1 {
				patterns = append(patterns, expandBraces(before+pattern[starts[n]:starts[n+1]-1]+after)...)
			}
			return patterns
		}
	}
	return []string{pattern}
}

// tokenLength returns the length of the escape or class that a valid pattern starts with, and otherwise 1.
func tokenLength(pattern string) int {
	switch pattern[0] {
	case '\\':
		return 2
	case '[':
		n, _ := globClass(pattern)
		return n
	}
	return 1
}

// globExpr converts a valid pattern to a regular expression.
func globExpr(pattern string) string {
	var expr strings.Builder
	atStart := true   // whether ** would be a whole path element, judging by what precedes it
	var opened []bool // the value of atStart at each open brace
	for rest := pattern; rest != ""; {
		n, text, depth := 1, regexp.QuoteMeta(rest[:1]), len(opened)
		switch {
		case rest[0] == '\\':
			n, text = 2, regexp.QuoteMeta(rest[1:2])
		case strings.HasPrefix(rest, "/**") && endsGlob(rest[3:], depth):
			n, text = 3, "(?:/.*)?"
		case strings.HasPrefix(rest, "*/**") && !atStart && endsGlob(rest[4:], depth):
			n, text = 4, "(?:[^/]+|[^/]*/.*)"
		case atStart && strings.HasPrefix(rest, "**/"):
			n, text = 3, "(?:.*/)?"
		case atStart && strings.HasPrefix(rest, "**") && endsGlob(rest[2:], depth):
			n, text = 2, ".*"
		case rest[0] == '*':
			text = "[^/]*"
		case rest[0] == '?':
			text = "[^/]"
		case rest[0] == '[':
			n, text = globClass(rest)
		case rest[0] == '{':
			opened, text = append(opened, atStart), "(?:"
		case rest[0] == ',' && depth > 0:
			text = "|"
		case rest[0] == '}':
			opened, text = opened[:depth-1], ")"
		}
		expr.WriteString(text)
		atStart = rest[n-1] == '/'
		if text == "(?:" || text == "|" {
			atStart = opened[len(opened)-1]
		}
		rest = rest[n:]
	}
	return "(?s)^" + expr.String() + "$"
}

// endsGlob reports whether nothing follows in the current alternative. rest is the remainder of the
// pattern, and depth is the number of open braces.
func endsGlob(rest string, depth int) bool {
	for ; depth > 0; depth-- {
		if rest == "" || rest[0] != ',' && rest[0] != '}' {
			return false
		}
		i := 0
		for open := 1; open > 0 && i < len(rest); i++ {
			switch rest[i] {
			case '\\':
				i++
			case '{':
				open++
			case '}':
				open--
			}
		}
		rest = rest[min(i, len(rest)):]
	}
	return rest == ""
}

// globClass converts the class that text starts with, and returns its length.
func globClass(text string) (n int, expr string) {
	negated := text[1] == '!' || text[1] == '^'
	n = 1
	if negated {
		n++
	}
	var members []byte
	if negated {
		members = append(members, "/-/"...)
	}
	for ; text[n] != ']'; n++ {
		if text[n] == '\\' {
			n++
			if text[n] == '-' {
				members = append(members, "--"...) // a range of one character
			}
		}
		members = append(members, text[n])
	}
	return n + 1, classExpr([]rune(string(members)), negated)
}

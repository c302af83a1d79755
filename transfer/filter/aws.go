package filter

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// AWS compiles "include PATTERN" and "exclude PATTERN" as aws-cli does: the last match decides, a
// pattern covers the whole key, and wildcards match slashes. root is the source's absolute path, or
// "" for a bucket. A pattern that starts with a slash is matched against a file's absolute path.
// See https://docs.aws.amazon.com/cli/latest/reference/s3/#use-of-exclude-and-include-filters.
func AWS(flags []string, root string) (*List, error) {
	l := new(List)
	for _, flag := range slices.Backward(flags) {
		r, err := l.addWildcard(flag, true)
		if err != nil {
			return nil, err
		}
		if root != "" && strings.HasPrefix(r.name, "/") {
			dir, matches := strings.TrimSuffix(root, "/")+"/", r.matches
			r.prefix, r.matches = "", func(key string) bool { return matches(dir + key) }
		}
	}
	return l, nil
}

// MC compiles patterns as "mc mirror --exclude" does. They are those of AWS without classes or
// absolute paths. See matchExcludeOptions in https://github.com/minio/mc/blob/master/cmd/mirror-url.go.
func MC(flags []string) (*List, error) {
	l := new(List)
	for _, flag := range slices.Backward(flags) {
		if _, err := l.addWildcard(flag, false); err != nil {
			return nil, err
		}
	}
	return l, nil
}

// addWildcard appends a rule whose pattern has *, ? and, optionally, classes. Nothing can be escaped.
func (l *List) addWildcard(flag string, classes bool) (r *listRule, err error) {
	verb, pattern, _ := strings.Cut(flag, " ")
	r = &listRule{include: verb == "include", name: pattern, prefix: pattern, open: strings.HasSuffix(pattern, "*")}
	if i := strings.IndexAny(pattern, "*?["); i >= 0 {
		r.prefix = pattern[:i]
	}
	var expr strings.Builder
	for rest := pattern; rest != ""; {
		n, text := 1, regexp.QuoteMeta(rest[:1])
		switch {
		case rest[0] == '*':
			text = ".*"
		case rest[0] == '?':
			text = "."
		case rest[0] == '[' && classes:
			members, negated := strings.CutPrefix(rest[1:], "!")
			// The first member may be a ]. A [ without an end is literal.
			if end := strings.IndexByte(members[min(1, len(members)):], ']') + 1; end > 0 {
				n, text = len(rest)-len(members)+end+1, classExpr([]rune(members[:end]), negated)
			} else {
				classes = false // No later [ has an end either.
			}
		}
		expr.WriteString(text)
		rest = rest[n:]
	}
	if r.matches, err = l.compile("(?s)^" + expr.String() + "$"); err != nil {
		return nil, malformed(pattern, err)
	}
	l.keys = append(l.keys, r)
	return r, nil
}

// classExpr converts the members of a class, such as a-z_, to a regular expression. A range in the
// wrong order is empty.
func classExpr(members []rune, negated bool) string {
	var set strings.Builder
	for i := 0; i < len(members); i++ {
		low, high := members[i], members[i]
		if i+2 < len(members) && members[i+1] == '-' {
			i += 2
			high = members[i]
		}
		if low <= high {
			fmt.Fprintf(&set, `\x{%x}-\x{%x}`, low, high)
		}
	}
	if set.Len() == 0 {
		set.WriteString(`\s\S`)
		negated = !negated
	}
	if negated {
		return "[^" + set.String() + "]"
	}
	return "[" + set.String() + "]"
}

package conf

import (
	"fmt"
	"slices"
	"strings"
)

// PatternFlag is one occurrence of a flag that gives patterns.
type PatternFlag struct {
	Include bool
	// Values holds the flag's value or, if FromFile is set, the result of ParsePatternFile.
	Values   []string
	FromFile bool
}

// rule is one pattern of a command line.
type rule struct {
	include bool
	pattern string
}

func (r rule) String() string { return verbOf(r.include) + " " + r.pattern }

func verbOf(include bool) string {
	if include {
		return "include"
	}
	return "exclude"
}

// items returns the flag's values as the entries of a list. The lines of a file are not split at
// commas.
func (f PatternFlag) items() (items []value) {
	for _, text := range f.Values {
		items = append(items, value{kind: scalar, text: text, flag: !f.FromFile})
	}
	return items
}

// SetPatternLists sets filter.include and filter.exclude from the pattern flags of a command line.
// It leaves a list unchanged if the flags have no pattern for it.
func (j *Job) SetPatternLists(flags []PatternFlag) error {
	for _, include := range []bool{true, false} {
		v := value{at: position{origin: "flag --" + verbOf(include)}, kind: list}
		for _, f := range flags {
			if f.Include == include {
				v.items = append(v.items, f.items()...)
			}
		}
		if len(v.items) == 0 {
			continue
		}
		if err := j.set("filter."+verbOf(include), v.at, v); err != nil {
			return err
		}
	}
	return nil
}

// OrderPatterns makes later flags override earlier ones, as in aws-cli, if an include follows an
// exclude and the two lists would otherwise select nothing. Every other command line keeps the
// meaning of the lists, in which an exclude always wins. OrderPatterns must be called after
// SetPatternLists with the same flags, and returns warnings.
func (j *Job) OrderPatterns(flags []PatternFlag) ([]Note, error) {
	rules := rulesOf(flags)
	first := slices.IndexFunc(rules, func(r rule) bool { return !r.include })
	if first < 0 || !slices.ContainsFunc(rules[first:], func(r rule) bool { return r.include }) {
		return nil, nil
	}
	if !selectsNothing(j.Filter.Include, j.Filter.Exclude) {
		return []Note{{Key: "filter.include", Dialects: true, Text: "unlike in aws-cli, only included keys are selected, and --exclude overrides a later --include; " +
			"put --include first to confirm this, or start with --exclude '*' to let later flags win, or add --patterns aws" + liftsLimits}}, nil
	}
	notes := widen(rules)
	// A rule that excludes every key makes the rules before it irrelevant.
	for i, r := range slices.Backward(rules) {
		if r.excludesAll() {
			rules = rules[i:]
			rules[0].pattern = "*"
			break
		}
	}
	if !rules[0].excludesAll() {
		notes = append(notes, Note{Key: "filter.include", Text: "as in aws-cli, --include makes exceptions to the earlier --exclude, " +
			"and keys that match no pattern are selected too"})
	}
	return notes, j.setOrdered(rules)
}

func (r rule) excludesAll() bool { return !r.include && matchesAll(r.pattern) }

// rulesOf returns the patterns of flags that SetPatternLists has accepted, in order.
func rulesOf(flags []PatternFlag) (rules []rule) {
	for _, f := range flags {
		text, bad := readPatterns(value{kind: list, items: f.items()}, !f.Include)
		if bad != nil {
			continue
		}
		for _, p := range text.patterns {
			rules = append(rules, rule{f.Include, p})
		}
	}
	return rules
}

// setOrdered replaces the job's patterns with ordered rules. It uses the two lists if they can
// express the rules, because all versions of Brigade understand those.
func (j *Job) setOrdered(rules []rule) error {
	var texts []string
	for _, r := range rules {
		texts = append(texts, r.String())
	}
	include, exclude := RulePatterns(texts[1:])
	includesFirst := len(include) > 0 && !slices.ContainsFunc(rules[1:1+len(include)], func(r rule) bool { return !r.include })
	if rules[0].excludesAll() && includesFirst {
		j.Filter.Include, j.Filter.Exclude = include, exclude
		return nil
	}
	if len(j.Filter.Rules) > 0 {
		return j.Fail("filter.rules", "cannot be combined with an --include that overrides an earlier --exclude", "all patterns in filter.rules")
	}
	j.Filter.Include, j.Filter.Exclude = nil, nil
	v := value{at: position{origin: "flag --include"}, kind: list}
	for _, text := range texts {
		v.items = append(v.items, value{kind: scalar, text: text})
	}
	return j.set("filter.rules", v.at, v)
}

// widen gives the patterns with a directory the meaning that they have in aws-cli, where "*" also
// matches slashes: "logs/*" becomes "logs/**/*". It returns a warning about the first pattern that
// still matches other keys than in aws-cli.
// See https://docs.aws.amazon.com/cli/latest/reference/s3/#use-of-exclude-and-include-filters.
func widen(rules []rule) (notes []Note) {
	for i, r := range rules {
		if matchesAll(r.pattern) || strings.Contains(r.pattern, "**") {
			continue
		}
		names := strings.Split(r.pattern, "/")
		same := len(names) > 1 || strings.HasPrefix(r.pattern, "*")
		for k, name := range names {
			same = same && !strings.Contains(strings.TrimPrefix(name, "*"), "*")
			if len(names) > 1 && strings.HasPrefix(name, "*") && !strings.Contains(r.pattern, "{") {
				names[k] = "**/" + name
			}
		}
		rules[i].pattern = strings.Join(names, "/")
		if !same && notes == nil {
			notes = []Note{{Key: "filter." + verbOf(r.include), Dialects: true, Text: fmt.Sprintf("unlike in aws-cli, %q is matched against whole names, at any depth "+
				"if it has no /; write /NAME for the top of the source, **/NAME for any depth, or DIR/** for a directory", truncatePattern(r.pattern))}}
		}
	}
	return notes
}

// matchesAll reports whether a pattern matches every key.
func matchesAll(pattern string) bool {
	return slices.Contains([]string{"*", "**", "**/*", "/**", "/**/*"}, pattern)
}

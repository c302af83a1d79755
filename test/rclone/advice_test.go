//go:build integration

package rclone_test

import (
	"regexp"
	"slices"
	"strings"
)

var (
	advisedCommand = regexp.MustCompile(`(?m)^  brigade (.*)$`)
	advisedFlag    = regexp.MustCompile(`(?:add|with|with a final|use|pass) (--(?:exclude|filter) '[^']*'|--[a-z-]+|-r)`)
	advisedVerb    = regexp.MustCompile(`use brigade (copy|move)\b`)
	refusedFlag    = regexp.MustCompile(`flag (--[a-z0-9-]+).*omit (it|the flag)`)
)

// followAdvice changes a line as Brigade's last message says. It returns nil if that has no advice.
func (c *comparison) followAdvice(args []string) []string {
	args = slices.Clone(args)
	message := c.ours.stderr[max(strings.LastIndex(c.ours.stderr, "brigade: "), 0):]
	if m := advisedCommand.FindStringSubmatch(message); m != nil {
		return splitWords(m[1])
	}
	if m := refusedFlag.FindStringSubmatch(message); m != nil {
		c.reworded = c.reworded || m[1] == "--size-only" || m[1] == "--delete-excluded"
		return withoutFlag(args, m[1])
	}
	switch {
	case strings.Contains(message, "start a local path with ./"):
		return replace(args, `^dst\b`, "./dst")
	case strings.Contains(message, "add a bucket"), strings.Contains(message, "the bucket is missing after"):
		c.reworded = true
		return replace(replace(args, `^((?:nas|far|:s3)(?:,.*)?):/?$`, "$1:one"), `^(nas|far)/?$`, "$1/one")
	case strings.Contains(message, "omit --delete-excluded"):
		return withoutFlag(args, "--delete-excluded")
	case strings.Contains(message, "omit them"), strings.Contains(message, "omit the list"):
		c.reworded = true
		return withoutFilters(args)
	case strings.Contains(message, "write the patterns as --filter rules"):
		args = withoutFilters(args)
	case strings.Contains(message, "two separate locations"), strings.Contains(message, "the same location"):
		c.reworded = true
		args[lastPlace(args)] = map[string]string{"rclone": "nas:two/new", "aws": "s3://two/new", "mc": "nas/two/new"}[c.tool]
		return args
	}
	if m := advisedVerb.FindStringSubmatch(message); m != nil && c.tool == "rclone" && slices.Contains(args, c.verb) {
		args[slices.Index(args, c.verb)] = m[1]
		return args
	}
	if m := advisedFlag.FindStringSubmatch(message); m != nil {
		c.reworded = c.reworded || filterFlag.MatchString(m[1]) || m[1] == "--recursive" || m[1] == "-r"
		return append(args, splitWords(m[1])...)
	}
	return nil
}

// lastPlace returns the index of DST.
func lastPlace(args []string) (last int) {
	for i, arg := range args {
		if regexp.MustCompile(`^(nas|far|:?s3[:,]|\$PWD|\./|\.$|src|dst)`).MatchString(arg) {
			last = i
		}
	}
	return last
}

func replace(args []string, pattern, with string) []string {
	for i, arg := range args {
		args[i] = regexp.MustCompile(pattern).ReplaceAllString(arg, with)
	}
	return args
}

func splitWords(line string) []string {
	words := regexp.MustCompile(`(?:'[^']*'|\S)+`).FindAllString(line, -1)
	for i, word := range words {
		words[i] = strings.ReplaceAll(word, "'", "")
	}
	return words
}

// withoutFlag removes a generated flag and its value.
func withoutFlag(args []string, name string) []string {
	for _, group := range flagGroups {
		for strings.Contains(group.choices, name+"=") && slices.Contains(args, name) {
			i := slices.Index(args, name)
			args = slices.Delete(args, i, i+2)
		}
	}
	return slices.DeleteFunc(args, func(arg string) bool { return strings.HasPrefix(arg+"=", name+"=") })
}

func withoutFilters(args []string) []string {
	for _, arg := range slices.Clone(args) {
		if name, _, _ := strings.Cut(arg, "="); filterFlag.MatchString(name) || name == "--ignore-case" {
			args = withoutFlag(args, name)
		}
	}
	return args
}

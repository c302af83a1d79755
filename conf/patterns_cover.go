package conf

import (
	"path"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/filter"
)

// maxSamples limits the number of sample keys that selectsNothing tests, and maxSampleTests the
// number of times that it matches one against a pattern.
const (
	maxSamples     = 1000
	maxSampleTests = 200_000
)

// selectsNothing reports whether the exclude patterns match every key that the include patterns
// select. It tests sample keys for each include pattern, and returns false if it cannot be sure.
func selectsNothing(include, exclude []string) bool {
	if slices.ContainsFunc(exclude, matchesAll) {
		return true
	}
	exclude = WithFolders(exclude)
	tests := 0
	for _, written := range include {
		patterns := WithFolders([]string{written})
		if path.Ext(written) != "" {
			patterns = []string{written} // a name with an extension is taken to be a file
		}
		for _, p := range patterns {
			keys := sampleKeys(p)
			tests += len(keys) * len(exclude)
			if len(keys) == 0 || tests > maxSampleTests || slices.ContainsFunc(keys, func(key string) bool { return !matchesAny(exclude, key) }) {
				return false
			}
		}
	}
	return len(include) > 0
}

// matchesAny reports whether one of the stored patterns matches key, as it would in the engine.
func matchesAny(patterns []string, key string) bool {
	return slices.ContainsFunc(patterns, func(p string) bool { return filter.Matches(p, key) })
}

// sampleKeys returns keys that match a pattern. Wildcards are replaced with characters that no
// pattern names, so only another wildcard can match them. It returns nil if the pattern has a
// character class or too many samples.
func sampleKeys(pattern string) (keys []string) {
	if !strings.Contains(pattern, "/") {
		pattern = "**/" + pattern
	}
	complete := true
	var extend func(key, rest string)
	extend = func(key, rest string) {
		if rest == "" {
			keys = append(keys, key)
			return
		}
		texts, rests := nextSamples(key, rest)
		complete = complete && len(texts) > 0 && len(keys) < maxSamples
		for _, text := range texts {
			for _, after := range rests {
				if complete {
					extend(key+text, after)
				}
			}
		}
	}
	extend("", strings.TrimPrefix(pattern, "/"))
	if !complete {
		return nil
	}
	return keys
}

// nextSamples returns sample texts for the first element of the pattern rest, which follows key,
// and the patterns that can follow that element.
func nextSamples(key, rest string) (texts, rests []string) {
	const short, long = "\x01", "\x01\x02\x01\x02\x01\x02\x01\x02\x01\x02\x01"
	atStart := key == "" || strings.HasSuffix(key, "/")
	switch {
	case rest == "/**": // also matches a file with the directory's name
		return []string{"", "/" + short, "/" + long, "/" + long + "/" + long + "/" + long}, []string{""}
	case atStart && rest == "**":
		return []string{short, long, long + "/" + long + "/" + long}, []string{""}
	case atStart && strings.HasPrefix(rest, "**/"):
		return []string{"", long + "/", long + "/" + long + "/"}, []string{rest[3:]}
	case rest[0] == '*':
		rest = strings.TrimLeft(rest, "*")
		if atStart && (rest == "" || rest[0] == '/') {
			return []string{short, long}, []string{rest} // a name is never empty
		}
		return []string{"", short, long}, []string{rest}
	case rest[0] == '?':
		return []string{short}, []string{rest[1:]}
	case rest[0] == '\\' && len(rest) > 1:
		return []string{rest[1:2]}, []string{rest[2:]}
	case rest[0] == '[':
		return nil, nil
	case rest[0] == '{':
		inside, after, _ := strings.Cut(rest[1:], "}")
		if strings.ContainsAny(inside, `{[\`) {
			return nil, nil
		}
		for alternative := range strings.SplitSeq(inside, ",") {
			rests = append(rests, alternative+after)
		}
		return []string{""}, rests
	}
	return []string{rest[:1]}, []string{rest[1:]}
}

// emptySelectionWarnings returns a warning if the job's patterns cannot select any key.
func (j *Job) emptySelectionWarnings() []Note {
	f := &j.Filter
	last := len(f.Rules) - 1
	if !selectsNothing(f.Include, f.Exclude) && (last < 0 || !matchesAll(strings.TrimPrefix(f.Rules[last], "exclude "))) {
		return nil
	}
	return []Note{{Key: "filter.exclude", Text: "the patterns select nothing, because an exclude overrides every include; " +
		"remove the exclude, or make exceptions to it with a later --include or with filter.rules"}}
}

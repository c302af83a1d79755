package job

import (
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/transfer"
)

// The reasons that records give for keys which patterns left out.
const (
	excludedBy  = "excluded by "
	notIncluded = "not included"
)

// IdlePatterns gives a line for each pattern that nothing matched, of a filter that has seen all keys. Patterns are named as they were typed:
// one for a folder comes to several.
func IdlePatterns(f *transfer.Filter) (lines []string) {
	if f == nil {
		return nil
	}
	idle := f.Idle()
	for _, list := range []struct {
		kind     string
		patterns []string
	}{{"exclude ", f.Exclude}, {"include ", f.Include}} {
		for _, p := range conf.WithoutFolders(list.patterns) {
			matched := func(one string) bool {
				return slices.Contains(list.patterns, one) && !slices.Contains(idle, list.kind+one)
			}
			if !slices.ContainsFunc(conf.WithFolders([]string{p}), matched) {
				lines = append(lines, "matched nothing: "+list.kind+p)
			}
		}
	}
	return lines
}

// IdleExcludes is IdlePatterns for a pass that no single process has seen. Its records name the first pattern that left each key out, and none
// that let one pass. Nothing is said while the pass goes on, or where the reasons of some keys are unknown.
func (r *Report) IdleExcludes(typed []string) (lines []string) {
	var used []string
	known := int64(0)
	for reason, n := range r.Evidence.Filtered {
		if pattern, ok := strings.CutPrefix(reason, excludedBy); ok {
			used = append(used, conf.WithFolders([]string{pattern})...)
		}
		if reason != otherReasons {
			known += n
		}
	}
	if r.Job.FinishedAt == nil || r.Job.Objects.Found < r.Job.Objects.Listed || known < r.Job.Objects.Filtered {
		return nil
	}
	for _, p := range typed {
		if !slices.ContainsFunc(conf.WithFolders([]string{p}), func(one string) bool { return slices.Contains(used, one) }) {
			lines = append(lines, "left nothing out: exclude "+p)
		}
	}
	return lines
}

// NoneIncluded reports whether a job has patterns of what to include, and they let no key pass.
func (r *Report) NoneIncluded() bool {
	patterns := int64(0)
	for reason, n := range r.Evidence.Filtered {
		if reason == notIncluded || strings.HasPrefix(reason, excludedBy) {
			patterns += n
		}
	}
	return r.Evidence.Filtered[notIncluded] > 0 && patterns == r.Job.Objects.Found
}

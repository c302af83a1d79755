package filter

import (
	"slices"
	"strings"
)

// defaultLogPatterns is the default of the job key log_files.
var defaultLogPatterns = []string{"*.log", "*.out", "*.jsonl", "**/log/**", "**/logs/**"}

// Logs selects the files that are logs. Any beginning of a log is of use, unlike that of a dump.
type Logs struct {
	Patterns []string // as in Filter.Include; nil selects the defaults
	// Root is the path of the source directory. Patterns are matched against full paths too, so that all
	// files of a source such as /var/log are logs.
	Root string
}

// Match reports whether the file with the given key is a log.
func (l Logs) Match(key string) bool {
	patterns := l.Patterns
	if patterns == nil {
		patterns = defaultLogPatterns
	}
	full := strings.TrimPrefix(strings.TrimSuffix(l.Root, "/")+"/"+key, "/")
	return slices.ContainsFunc(patterns, func(p string) bool { return Matches(p, key) || Matches(p, full) })
}

package compat

import (
	"slices"
	"strings"
)

// submitVerb is the command that submits a job to a cluster.
const submitVerb = "add"

// translateSubmission translates the locations and flags of "ctl add SRC DST". No other tool has that
// command, so no flag selects a tool's defaults.
func (l *line) translateSubmission(args, rest []string) (translated, warnings []string, err error) {
	l.verb = submitVerb
	l.findTool(rest)
	if err := l.parse(rest); err != nil {
		return nil, nil, err
	}
	mayBeJobFile := func(place string) bool { return !strings.ContainsAny(place, ":*") && !isDirectory(place) }
	if len(l.places) != 2 || mayBeJobFile(l.places[0]) && mayBeJobFile(l.places[1]) {
		return args, nil, nil
	}
	if err := l.defineRemotes(); err != nil {
		return nil, nil, err
	}
	added, err := l.applyForeign()
	if err != nil {
		return nil, nil, err
	}
	if err := l.expandWildcard(); err != nil {
		return nil, nil, err
	}
	if !l.changed && !l.respelled {
		return args, nil, nil
	}
	for _, u := range l.foreign {
		if u.name == "--retries" {
			l.setDefault("retries=" + u.value)
		}
	}
	if l.compare != "" {
		l.setDefault("compare=" + l.compare)
	}
	return slices.Concat([]string{"ctl", submitVerb}, l.arguments()), l.warnings, l.checkAdded(added, l.reference)
}

package conf

import (
	"maps"
	"slices"
	"strings"
)

// CheckFlags returns an error for the first key from the command line that has no effect on a job
// of this type. The job is valid all the same, and Warnings reports every such key.
func (j *Job) CheckFlags() error {
	if idle := j.idleFlags(); len(idle) > 0 {
		return j.Fail(idle[0], j.noEffect(), "")
	}
	return nil
}

// idleFlags returns the keys from the command line that have no effect on a job of this type. Keys
// in a job file are exempt, because one file can serve both a copy and its verification.
func (j *Job) idleFlags() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(j.written)), func(path string) bool {
		return !strings.HasPrefix(j.written[path].origin, "flag ") || !j.idle(path)
	})
}

func (j *Job) noEffect() string { return "has no effect on a job of type " + j.Type }

// idle reports whether a key, by its dotted path, means nothing to a job of this type.
func (j *Job) idle(path string) bool {
	in := func(parent string) bool { return path == parent || strings.HasPrefix(path, parent+".") }
	switch {
	case in("multipart"):
		return j.Type != "copy"
	case path == "verify_until":
		return j.Type != "verify"
	case j.Type == "verify":
		return in("preserve") && !(path == "preserve.metadata" && j.Verify == "headers")
	case j.Type == "list":
		return in("preserve") || in("destination") || path == "limits.bandwidth"
	}
	return false
}

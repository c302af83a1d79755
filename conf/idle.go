package conf

import (
	"maps"
	"slices"
	"strings"
)

// CheckFlags refuses keys that the command line gives and that a job of this type does nothing with: whoever types them expects something
// of them. In a job file they may stand, for the same file serves a copy and the verification of it.
func (j *Job) CheckFlags() error {
	for _, path := range slices.Sorted(maps.Keys(j.written)) {
		if strings.HasPrefix(j.written[path].origin, "flag ") && j.idle(path) {
			return j.Fail(path, "has no effect on a job of type "+j.Type, "")
		}
	}
	return nil
}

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

package cli

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/pflag"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
)

// repeatedFlag records every value given for a flag that normally keeps only the last one.
type repeatedFlag struct {
	pflag.Value
	values []string
}

func (r *repeatedFlag) Set(text string) error {
	err := r.Value.Set(text)
	r.values = append(r.values, r.String()) // String normalizes booleans such as "1".
	return err
}

// deleteLimit is a job key that limits which objects are deleted.
type deleteLimit struct {
	key  string
	flag string // the dedicated flag for the key; "" if there is none
	// keepsAll reports whether a's value protects every object that b's value protects from
	// deletion.
	keepsAll func(a, b *conf.Job) bool
}

var deleteLimits = []deleteLimit{
	{"delete.max", "", func(a, b *conf.Job) bool { return a.Delete.Max <= b.Delete.Max }},
	{"delete.max_share", "", func(a, b *conf.Job) bool { return maxShare(a) <= maxShare(b) }},
	{"delete.allowance", "", func(a, b *conf.Job) bool { return a.Delete.Allowance <= b.Delete.Allowance }},
	{"filter.since", "since", func(a, b *conf.Job) bool { return !a.Filter.Since.Before(b.Filter.Since) }},
	{"filter.min_size", "min-size", func(a, b *conf.Job) bool { return a.Filter.MinSize >= b.Filter.MinSize }},
	{"filter.max_size", "max-size", func(a, b *conf.Job) bool {
		return b.Filter.MaxSize == nil || a.Filter.MaxSize != nil && *a.Filter.MaxSize <= *b.Filter.MaxSize
	}},
	{"filter.min_age", "min-age", func(a, b *conf.Job) bool { return b.Filter.MinAge == fsm.Age{} || a.Filter.MinAge == b.Filter.MinAge }},
	{"filter.max_age", "max-age", func(a, b *conf.Job) bool { return b.Filter.MaxAge == fsm.Age{} || a.Filter.MaxAge == b.Filter.MaxAge }},
	{"filter.rules", "set", func(a, b *conf.Job) bool { return slices.Equal(a.Filter.Rules, b.Filter.Rules) }},
	{"filter.rclone_rules", "filter", func(a, b *conf.Job) bool { return slices.Equal(a.Filter.RcloneRules, b.Filter.RcloneRules) }},
	{"filter.exclude_if_present", "exclude-if-present", func(a, b *conf.Job) bool {
		return containsAll(a.Filter.ExcludeIfPresent, b.Filter.ExcludeIfPresent)
	}},
	{"filter.exclude", "exclude", func(a, b *conf.Job) bool { return containsAll(a.Filter.Exclude, b.Filter.Exclude) }},
	{"filter.include", "include", func(a, b *conf.Job) bool {
		return len(b.Filter.Include) == 0 || len(a.Filter.Include) > 0 && containsAll(b.Filter.Include, a.Filter.Include)
	}},
}

func maxShare(j *conf.Job) float64 {
	percent, _ := conf.ParseShare(j.Delete.MaxShare) // The value was checked when it was assigned.
	return percent
}

func containsAll(all, some []string) bool {
	return !slices.ContainsFunc(some, func(s string) bool { return !slices.Contains(all, s) })
}

// resolveLimits resolves conflicting command-line values for the keys that limit deletions, and
// returns a warning for each conflict. For the keys under delete, the lower value wins.
//
// A filter also determines what is copied, so its last value stays in effect. If an earlier value
// would have protected more objects from deletion, resolveLimits sets delete.mode to plan, so that
// nothing is deleted.
func (k *keepFlags) resolveLimits(j *conf.Job, set []string) (warnings []conf.Note, err error) {
	if j.Delete.Mode == "" {
		return nil, nil
	}
	for _, l := range deleteLimits {
		result := ""
		for _, assignment := range slices.Concat(assignmentsOf(l.key, set), k.overridden(l)) {
			other := conf.New("command line")
			if other.Assign(assignment) != nil {
				continue // An invalid flag value has no effect once it is overridden.
			}
			switch {
			case l.keepsAll(j, other) && l.keepsAll(other, j):
			case l.keepsAll(j, other) && (l.flag == "" || !j.Delete.Excluded): // a narrower filter then deletes more
				result = cmp.Or(result, "using the one that deletes less")
			case l.flag == "":
				result, err = "using the one that deletes less", j.Assign(assignment)
			default:
				result = "deletions will be listed but not carried out; give a single value to delete objects"
				j.Delete.Mode = conf.DeletePlan
			}
			if err != nil {
				return nil, err
			}
		}
		if result != "" {
			warnings = append(warnings, conf.Note{Key: l.key, Text: "the command line gives conflicting values; " + result})
		}
	}
	return warnings, nil
}

// overridden returns the values of l's flag that were overridden by a later occurrence, as
// KEY=VALUE assignments.
func (k *keepFlags) overridden(l deleteLimit) (assignments []string) {
	flag := k.repeated[l.flag]
	if flag == nil {
		return nil
	}
	for _, text := range flag.values {
		if text == flag.values[len(flag.values)-1] {
			continue
		}
		if l.key == "filter.since" {
			text, _ = RelativeTime(text, time.Now())
		}
		assignments = append(assignments, fmt.Sprintf("%s=%s", l.key, text))
	}
	return assignments
}

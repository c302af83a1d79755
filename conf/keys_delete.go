package conf

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/bucketbrigade/brigade/fsm"
)

// Values of delete.mode. A job deletes nothing if the mode is off or unset.
const (
	DeleteOff   = "off"
	DeletePlan  = "plan"
	DeleteApply = "apply"
)

// defaultDeletes returns the default deletion limits.
func defaultDeletes() fsm.DeleteSpec {
	return fsm.DeleteSpec{Max: fsm.DefaultDeleteMax, MaxShare: fmt.Sprint(fsm.DefaultDeletePercent, "%")}
}

// MaxDeletions is the largest value of delete.max, which stands for no limit.
const MaxDeletions int64 = 1 << 53

// HasOwnDeleteLimits reports whether the user has set any deletion limit.
func (j *Job) HasOwnDeleteLimits() bool {
	return j.Written("delete.max") || j.Written("delete.max_share") || j.Written("delete.allowance")
}

// choseDefaultLimits reports whether the user has set deletion limits that equal the defaults. Only
// delete.strict shows that in a stored job.
func (j *Job) choseDefaultLimits() bool {
	percent, _ := ParseShare(j.Delete.MaxShare) // The value was checked when it was assigned.
	limits := fsm.DeleteLimits{Max: j.Delete.Max, Percent: percent, Allowance: j.Delete.Allowance}
	return j.HasOwnDeleteLimits() && limits.AreDefault()
}

func deleteKeys() []key {
	return []key{
		{path: "delete"},
		defaultedEnumKey("delete.mode", func(j *Job) *string { return &j.Delete.Mode }, DeleteOff, DeletePlan, DeleteApply),
		markHarmless(fieldKey("delete.max", func(j *Job) *int64 { return &j.Delete.Max }, intRange[int64](1, MaxDeletions))),
		markHarmless(fieldKey("delete.max_share", func(j *Job) *string { return &j.Delete.MaxShare }, value.share)),
		markHarmless(fieldKey("delete.allowance", func(j *Job) *int64 { return &j.Delete.Allowance }, intRange[int64](0, MaxDeletions))),
		markHarmless(fieldKey("delete.allow_empty", func(j *Job) *bool { return &j.Delete.AllowEmpty }, value.boolean)),
		markHarmless(fieldKey("delete.strict", func(j *Job) *bool { return &j.Delete.Strict }, value.boolean)),
		fieldKey("delete.trash", func(j *Job) *string { return &j.Delete.Trash }, value.folder),
		fieldKey("delete.excluded", func(j *Job) *bool { return &j.Delete.Excluded }, value.boolean),
		fieldKey("delete.prune_dirs", func(j *Job) *bool { return &j.Delete.PruneDirs }, value.boolean),
	}
}

const shareAllowed = "a percentage above 0% and up to 100%, such as 1% or 0.5%"

// share validates a percentage and returns its original text.
func (v value) share() (string, *problem) {
	return parseScalar(v, shareAllowed, func(text string) (string, error) {
		_, err := ParseShare(text)
		return text, err
	})
}

// ParseShare parses a percentage such as 0.5%. It must be above 0 and at most 100.
func ParseShare(text string) (percent float64, err error) {
	digits, ok := strings.CutSuffix(text, "%")
	if ok && strings.Trim(digits, "0123456789.") == "" {
		if percent, err = strconv.ParseFloat(digits, 64); err == nil && percent > 0 && percent <= 100 {
			return percent, nil
		}
	}
	return 0, fmt.Errorf("%q is not a valid percentage", text)
}

// checkDeletes validates the delete keys. Deletion requires a copy job that lists the whole source.
func (j *Job) checkDeletes() error {
	if !j.Written("delete.mode") {
		for _, key := range []string{
			"delete.max", "delete.max_share", "delete.allowance", "delete.allow_empty", "delete.trash", "delete.excluded", "delete.prune_dirs",
		} {
			turnedOff := key == "delete.excluded" && !j.Delete.Excluded || key == "delete.prune_dirs" && !j.Delete.PruneDirs ||
				key == "delete.allow_empty" && !j.Delete.AllowEmpty
			if j.Written(key) && !turnedOff {
				return j.Fail(key, "requires delete.mode", "this key together with delete.mode: plan or apply")
			}
		}
	}
	switch {
	case j.Delete.Mode == "":
		return nil
	case j.Type != fsm.TypeCopy:
		return j.Fail("delete.mode", "cannot be used with type "+j.Type, "type copy")
	case j.Filter.KeysFrom != "" || j.List != "" || strings.HasPrefix(j.Source.URL, "urllist:"):
		return j.Fail("delete.mode", "cannot be used with a key list or URL list, because the list may not include every source object", "a job that copies a whole directory or bucket")
	}
	return j.checkExcluded()
}

// checkExcluded rejects delete.excluded if a pattern may not mean what its author intended. Such a
// pattern is read so that it selects fewer keys, which would now delete more of them.
func (j *Job) checkExcluded() error {
	if !j.Delete.Excluded {
		return nil
	}
	doubts := j.filterWarnings()
	if len(doubts) == 0 {
		return nil
	}
	return j.Fail("delete.excluded", "cannot be used with an ambiguous pattern in "+doubts[0].Key+": "+doubts[0].Text, "patterns that cause no warning")
}

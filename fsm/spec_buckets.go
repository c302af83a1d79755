package fsm

import (
	"path"
	"slices"
	"strings"
)

// VersionsAll is the value of Spec.Versions that copies the whole history of each key.
const VersionsAll = "all"

// UnsupportedSkip is the value of Spec.Unsupported that leaves behind the versions and locks that a
// side does not support.
const UnsupportedSkip = "skip"

// LateAtCutover is the value of BucketsSpec.LateSettings that keeps the late settings pending until a
// cutover.
const LateAtCutover = "cutover"

// The names of bucket settings. The first five are copied before the objects. The others can delete
// or expose data, so they are applied after the last pass.
const (
	SettingVersioning = "versioning"
	SettingObjectLock = "object_lock"
	SettingEncryption = "encryption"
	SettingCORS       = "cors"
	SettingTags       = "tags"

	SettingLifecycle = "lifecycle"
	SettingRetention = "retention" // the default retention of Object Lock
	SettingPolicy    = "policy"
	SettingWebsite   = "website"
)

// EarlySettings returns the bucket settings that are copied before the objects.
func EarlySettings() []string {
	return []string{SettingVersioning, SettingObjectLock, SettingEncryption, SettingCORS, SettingTags}
}

// LateSettings returns the bucket settings that are applied after the last pass.
func LateSettings() []string {
	return []string{SettingLifecycle, SettingRetention, SettingPolicy, SettingWebsite}
}

// BucketsSpec selects the buckets of a job, and says how missing ones are created.
type BucketsSpec struct {
	// All makes the job the parent of one job for each selected bucket. Its URLs name no bucket.
	All     bool     `json:"all,omitempty" level:"2"`
	Include []string `json:"include,omitempty" level:"2"` // patterns for path.Match; empty means all
	Exclude []string `json:"exclude,omitempty" level:"2"`
	// Rename holds sorted entries of the form SOURCE=DESTINATION.
	Rename []string `json:"rename,omitempty" level:"2"`
	Create bool     `json:"create,omitempty" level:"2"` // whether a missing destination bucket is created
	// Settings names the settings that a created bucket receives, or that a verify job compares.
	Settings []string `json:"settings,omitempty" level:"2"`
	// LateSettings is LateAtCutover, or "" if the job's last pass applies the late settings and they stay
	// in force during later ones.
	LateSettings string `json:"late_settings,omitempty" level:"3"`
	// Existing is ExistingConfigure or Ask, or "" if a bucket that Brigade did not create stays as it is.
	Existing string `json:"existing,omitempty" level:"4"`
	// ChangedRules is RulesRevert, RulesIgnore or Ask, or "" if the job installs the source's present rules.
	ChangedRules string `json:"changed_rules,omitempty" level:"4"`
	// Retained is RetainedPublish or Ask, or "" if the job withholds a policy that would publish data which
	// only the destination has.
	Retained string `json:"retained,omitempty" level:"4"`
	// AllowEmpty names the source buckets for which DeleteSpec.AllowEmpty counts as set.
	AllowEmpty []string `json:"allow_empty,omitempty" level:"6"`
}

// The values of BucketsSpec.Existing, ChangedRules and Retained.
const (
	// Ask keeps a migration from finishing while a bucket's policy depends on the key.
	Ask = "ask"
	// ExistingConfigure installs the settings that an existing bucket lacks.
	ExistingConfigure = "configure"
	// RulesRevert installs the policy that the source had before it was changed to stop writes.
	RulesRevert = "revert"
	// RulesIgnore installs no policy that was changed to stop writes, and copies objects even if a rule at
	// the destination is out of date.
	RulesIgnore = "ignore"
	// RetainedPublish installs a public policy whatever the destination holds.
	RetainedPublish = "publish"
)

// Selects reports whether Include and Exclude select the named source bucket.
func (b BucketsSpec) Selects(name string) bool {
	matches := func(pattern string) bool {
		ok, _ := path.Match(pattern, name) // Patterns are validated at submission.
		return ok
	}
	return (len(b.Include) == 0 || slices.ContainsFunc(b.Include, matches)) && !slices.ContainsFunc(b.Exclude, matches)
}

// Target returns the name that the named source bucket has at the destination.
func (b BucketsSpec) Target(name string) string {
	i, _ := slices.BinarySearch(b.Rename, name+"=")
	if i < len(b.Rename) {
		if target, ok := strings.CutPrefix(b.Rename[i], name+"="); ok {
			return target
		}
	}
	return name
}

// Wants reports whether Settings names the given setting.
func (b BucketsSpec) Wants(setting string) bool { return slices.Contains(b.Settings, setting) }

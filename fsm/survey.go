package fsm

import (
	"encoding/json"
	"maps"
	"slices"
)

// The bucket settings that a survey reads, but that no job copies.
const (
	SettingNotifications = "notifications"
	SettingReplication   = "replication"
	SettingQuota         = "quota"        // MinIO's limit on the size of a bucket
	SettingTiers         = "tiers"        // the storage tiers of a MinIO server
	SettingPublicACL     = "public_acl"   // set if the bucket's ACL gives anyone access
	SettingLocalName     = "local_name"   // set if only the job's key finds the bucket by its name
	SettingBlocksSSEC    = "blocks_sse_c" // set if the bucket rejects encryption with customer-provided keys
	SettingMinIOData     = "minio_data"   // set if a directory holds MinIO's internal files instead of objects
)

// Fact is what a survey found out about one setting of a bucket.
type Fact string

// The values of a Fact.
const (
	FactNotRead     Fact = ""            // the job's options do not depend on the setting
	FactUnknown     Fact = "unknown"     // the request was denied or failed
	FactUnsupported Fact = "unsupported" // the server, or Brigade for this kind of store, lacks the setting
	FactAbsent      Fact = "absent"
	FactSet         Fact = "set"
)

// Mode is the way in which a pass handles the keys of a bucket.
type Mode string

// The modes. The zero value means that there was no pass, or that its mode was not recorded.
const (
	ModeCurrent   Mode = "current"   // the pass handles the current version of each key
	ModeHistories Mode = "histories" // the pass handles all versions and delete markers
)

// The limits of a stored survey.
const (
	MaxExcludedPrefixes = 10 // MinIO's own limit
	MaxExcludedPrefix   = 1024
	MaxTiers            = 16
	maxFacts            = 32
	maxFactText         = 32
)

// Survey holds the facts of a job's buckets at the start of a pass. It contains no document, because
// policies and notification rules name accounts and addresses. A Survey is immutable.
type Survey struct {
	Source      BucketFacts `json:"source,omitzero" level:"3"`
	Destination BucketFacts `json:"destination,omitzero" level:"3"`
	Mode        Mode        `json:"mode,omitempty" level:"3"`
	// Previous is the mode of the job's previous pass. StartPass sets it.
	Previous Mode `json:"previous,omitempty" level:"3"`
	// NoHistories is set if the job asks for all versions and the source may have some, but the pass
	// handles only current ones: the destination cannot hold histories, or a bucket hides its state.
	NoHistories bool `json:"no_histories,omitempty" level:"3"`
	// NoLocks is set if the job asks for locks and the source may have some, but the pass omits them.
	NoLocks bool `json:"no_locks,omitempty" level:"3"`
	// Tiers names the first storage tiers that the source's server has, and the destination's lacks.
	Tiers []string `json:"tiers,omitempty" level:"4"`
	// ACLs is nil unless a migration has had a reason to sample the ACLs of its source's objects.
	ACLs *ACLSample `json:"acls,omitempty" level:"6"`
}

// BucketFacts describes the settings of one bucket. A location without a bucket has at most
// SettingMinIOData.
type BucketFacts struct {
	// Settings maps the names of settings, such as SettingPolicy, to facts.
	Settings map[string]Fact `json:"settings,omitempty" level:"3"`
	// Suspended is set if versioning is FactSet, but writes no longer add versions.
	Suspended bool `json:"suspended,omitempty" level:"3"`
	// ExcludedPrefixes holds MinIO's patterns of the keys that have no versions although versioning is
	// enabled. ExcludesFolders adds all keys that end with a slash.
	ExcludedPrefixes []string `json:"excluded_prefixes,omitempty" level:"3"`
	ExcludesFolders  bool     `json:"excludes_folders,omitempty" level:"3"`
	// RetentionMode is GOVERNANCE or COMPLIANCE if the bucket has a default retention, and
	// RetentionDays is its length. A year counts as 365 days.
	RetentionMode string `json:"retention_mode,omitempty" level:"3"`
	RetentionDays int    `json:"retention_days,omitempty" level:"3"`
	// Encryption is the algorithm of the default encryption, such as AES256 or aws:kms, or "".
	Encryption string `json:"encryption,omitempty" level:"3"`
	// Public is set if the policy allows some request from anyone.
	Public bool `json:"public,omitempty" level:"3"`
	// Expires is set if an enabled lifecycle rule deletes objects or versions.
	Expires bool `json:"expires,omitempty" level:"3"`
	// Transitions is set if an enabled lifecycle rule moves objects or versions to another tier.
	Transitions bool `json:"transitions,omitempty" level:"3"`
}

// AddsVersions reports whether the bucket is known to have versioning enabled.
func (b *BucketFacts) AddsVersions() bool {
	return b.Settings[SettingVersioning] == FactSet && !b.Suspended
}

// PassMode returns the mode of the surveyed pass. s may be nil.
func (s *Survey) PassMode() Mode {
	if s == nil {
		return ""
	}
	return s.Mode
}

// At returns the survey without the fields that a feature level lacks. s may be nil.
func (s *Survey) At(level int) *Survey {
	if s == nil || level >= aclLevel {
		return s
	}
	older := *s
	older.ACLs = nil
	if level < 4 {
		older.Tiers = nil
	}
	return &older
}

// check returns an error if the survey exceeds the limits. s may be nil.
func (s *Survey) check() error {
	if s == nil {
		return nil
	}
	if s.ACLs != nil && len(s.ACLs.Example) > MaxExampleKey {
		return invalid("the survey of a job's buckets is too large")
	}
	longerThan := func(n int) func(string) bool { return func(text string) bool { return len(text) > n } }
	for _, b := range []*BucketFacts{&s.Source, &s.Destination} {
		texts := slices.AppendSeq([]string{string(s.Mode), b.RetentionMode, b.Encryption}, maps.Keys(b.Settings))
		texts = append(texts, s.Tiers...)
		for _, fact := range b.Settings {
			texts = append(texts, string(fact))
		}
		if len(b.Settings) > maxFacts || len(s.Tiers) > MaxTiers || slices.ContainsFunc(texts, longerThan(maxFactText)) ||
			len(b.ExcludedPrefixes) > MaxExcludedPrefixes || slices.ContainsFunc(b.ExcludedPrefixes, longerThan(MaxExcludedPrefix)) {
			return invalid("the survey of a job's buckets is too large")
		}
	}
	return nil
}

// nextSurvey returns the survey of the pass that follows the job's current one. found is nil if the
// node that opened the job sent none.
func (j *Job) nextSurvey(found *Survey) *Survey {
	if found == nil {
		return j.Survey
	}
	next := clone(found)
	next.Previous = j.Survey.PassMode()
	return next
}

// CopiedHistories reports whether the job's latest pass copied histories. A child counts only if its
// bucket is among the selected ones.
func (j *Job) CopiedHistories(selection BucketsSpec) bool {
	return j.Type == TypeCopy && j.Survey.PassMode() == ModeHistories && (j.Child == nil || selection.Selects(j.Child.Bucket.Source))
}

// SpoilsHistories reports whether a copy job has copied histories to a bucket to which it would copy
// only current versions with the given spec.
func (s *State) SpoilsHistories(job *Job, spec json.RawMessage) bool {
	selection := bucketsOf(spec)
	return !copiesAllVersions(spec) &&
		slices.ContainsFunc(s.family(job), func(j *Job) bool { return j.CopiedHistories(selection) })
}

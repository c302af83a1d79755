package leftbehind

import (
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/message"
)

// addSurvey adds the entries that only the survey reveals.
func (b *builder) addSurvey() {
	s := b.Survey
	if s == nil {
		return
	}
	if IsMinIOData(s) {
		b.add(client.Leftover{Code: codeMinIOData, Cause: CauseInternalFormat})
	}
	if s.NoHistories {
		b.add(client.Leftover{Code: CodeVersions, Cause: CauseUnsupported})
	}
	if s.NoLocks {
		b.add(client.Leftover{Code: CodeRetention, Cause: CauseUnsupported})
		b.add(client.Leftover{Code: CodeLegalHold, Cause: CauseUnsupported})
	}
	b.addACLs(s.ACLs)
	b.addUncopied(s.Source.Settings, s.Destination.Settings)
	if b.spec.Type != fsm.TypeCopy || len(b.spec.Buckets.Settings) > 0 {
		return // The settings have been compared by meaning, which the survey cannot do.
	}
	for _, name := range append(fsm.LateSettings(), fsm.SettingEncryption) {
		if cause := b.surveyedCause(name); cause != "" {
			b.add(client.Leftover{Code: "bucket." + name, Cause: cause})
		}
	}
}

// IsMinIOData reports whether the source is a directory in MinIO's internal format. s may be nil.
func IsMinIOData(s *fsm.Survey) bool {
	return s != nil && s.Source.Settings[fsm.SettingMinIOData] == fsm.FactSet
}

// addUncopied adds the settings that no job copies, given the facts of both buckets.
func (b *builder) addUncopied(source, destination map[string]fsm.Fact) {
	for name, code := range map[string]string{
		fsm.SettingNotifications: CodeNotifications, fsm.SettingReplication: CodeReplication, fsm.SettingQuota: CodeQuotas,
	} {
		switch {
		case source[name] == fsm.FactSet && destination[name] != fsm.FactSet:
			b.add(client.Leftover{Code: code, Cause: CauseManual})
		case source[name] == fsm.FactSet, source[name] == fsm.FactUnknown: // The survey has no values to compare.
			b.add(client.Leftover{Code: code, Cause: CauseUnknown})
		}
	}
	const acl = fsm.SettingPublicACL
	switch published := destination[acl] == fsm.FactSet; {
	case source[acl] == fsm.FactUnknown:
		b.add(client.Leftover{Code: CodePublicACL, Cause: CauseUnknown})
	case source[acl] == fsm.FactSet && !published && !b.Survey.Destination.Public:
		b.add(client.Leftover{Code: CodePublicACL, Cause: CauseManual})
	case source[acl] == fsm.FactAbsent && published && !b.Survey.Source.Public:
		b.add(client.Leftover{Code: CodePublicACL, Cause: CauseOnlyDestination})
	}
	if destination[fsm.SettingLocalName] == fsm.FactSet {
		b.add(client.Leftover{Code: codeBucketNames, Cause: CauseNoAccess})
	}
	// No request shows whether applications will send their own keys, and few do.
	if destination[fsm.SettingBlocksSSEC] == fsm.FactSet && source[fsm.SettingBlocksSSEC] != fsm.FactSet && b.Bucket != "" {
		b.add(client.Leftover{Code: codeCustomerKeys, Cause: CauseUnknown})
	}
}

// serverEntries returns the entries about a whole server that the surveys of its buckets call for. Only
// MinIO is asked for quotas and tiers.
func serverEntries(buckets []Facts) (list []client.Leftover) {
	find := func(name string, facts ...fsm.Fact) *fsm.Survey {
		for _, f := range buckets {
			if f.Survey != nil && slices.Contains(facts, f.Survey.Source.Settings[name]) {
				return f.Survey
			}
		}
		return nil
	}
	if find(fsm.SettingQuota, fsm.FactSet, fsm.FactAbsent, fsm.FactUnknown) == nil {
		list = append(list, client.Leftover{Code: CodeQuotas, Cause: CauseUnknown})
	}
	switch s := find(fsm.SettingTiers, fsm.FactSet, fsm.FactAbsent); {
	case s == nil:
		list = append(list, client.Leftover{Code: CodeTiers, Cause: CauseUnknown})
	case s.Source.Settings[fsm.SettingTiers] == fsm.FactSet && s.Destination.Settings[fsm.SettingTiers] != fsm.FactSet:
		list = append(list, client.Leftover{Code: CodeTiers, Cause: CauseManual, Detail: strings.Join(s.Tiers, ", ")})
	}
	return list
}

// surveyedCause returns the cause for a setting that the job does not handle, or "" if the survey
// shows no difference.
func (b *builder) surveyedCause(name string) string {
	source, destination := b.Survey.Source.Settings[name], b.Survey.Destination.Settings[name]
	switch {
	case destination == fsm.FactNotRead:
		return ""
	case source == fsm.FactNotRead && destination != fsm.FactSet:
		return ""
	case source == fsm.FactUnknown, destination == fsm.FactUnknown && source != fsm.FactSet:
		return CauseUnknown
	case source != fsm.FactSet && destination == fsm.FactSet && name != fsm.SettingEncryption:
		return CauseOnlyDestination
	case source != fsm.FactSet:
		return ""
	case destination == fsm.FactSet:
		return compareFacts(name, &b.Survey.Source, &b.Survey.Destination)
	case destination == fsm.FactUnsupported:
		return CauseUnsupported
	case b.Created:
		return CauseNotRequested
	}
	return CauseBucketExisted
}

// compareFacts returns the cause for a setting that both buckets have, or "" if it is the same. The
// survey holds too little of most settings to compare them.
func compareFacts(name string, a, b *fsm.BucketFacts) string {
	switch {
	case name != fsm.SettingRetention && name != fsm.SettingEncryption:
		return CauseUnknown
	case name == fsm.SettingRetention && (a.RetentionMode != b.RetentionMode || a.RetentionDays != b.RetentionDays),
		name == fsm.SettingEncryption && a.Encryption != b.Encryption:
		return CauseDiffers
	}
	return ""
}

// HazardPrefix starts each note of Hazards.
const HazardPrefix = "the destination bucket has "

// Hazards describes the rules of a destination bucket that lock, expire or publish the objects that a
// pass writes. settings holds the outcomes of the bucket's settings. s may be nil.
func Hazards(s *fsm.Survey, settings []fsm.BucketSetting) (notes []*message.Message) {
	if s == nil {
		return nil
	}
	d := &s.Destination
	if d.RetentionMode != "" {
		notes = append(notes, message.New("hazard.retention", HazardPrefix+"a default retention, which locks each new copy for %d days in %s mode",
			d.RetentionDays, strings.ToLower(d.RetentionMode)))
	}
	likeSource := slices.ContainsFunc(settings, func(v fsm.BucketSetting) bool {
		return v.Name == fsm.SettingLifecycle && slices.Contains([]string{fsm.OutcomeCopied, fsm.OutcomeAdapted, fsm.OutcomeSame}, v.Outcome)
	})
	if d.Expires && !likeSource {
		notes = append(notes, message.New("hazard.lifecycle", HazardPrefix+"lifecycle rules, which may expire the copies"))
	}
	if d.Public && !s.Source.Public && s.Source.Settings[fsm.SettingPolicy] != fsm.FactUnknown {
		notes = append(notes, message.New("hazard.policy", HazardPrefix+"a public policy, but the source does not"))
	}
	if d.Settings[fsm.SettingPublicACL] == fsm.FactSet && s.Source.Settings[fsm.SettingPublicACL] == fsm.FactAbsent && !s.Source.Public {
		notes = append(notes, message.New("hazard.acl", HazardPrefix+"a public ACL, but the source does not"))
	}
	return notes
}

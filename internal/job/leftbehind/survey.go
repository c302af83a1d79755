package leftbehind

import (
	"fmt"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

// addSurvey adds the entries that only the survey reveals.
func (b *builder) addSurvey() {
	s := b.Survey
	if s == nil {
		return
	}
	if s.NoHistories {
		b.add(client.Leftover{Code: CodeVersions, Cause: CauseUnsupported})
	}
	if s.NoLocks {
		b.add(client.Leftover{Code: CodeRetention, Cause: CauseUnsupported})
		b.add(client.Leftover{Code: CodeLegalHold, Cause: CauseUnsupported})
	}
	causes := map[fsm.Fact]string{fsm.FactSet: CauseManual, fsm.FactUnknown: CauseUnknown}
	for _, name := range []string{fsm.SettingNotifications, fsm.SettingReplication} {
		if cause := causes[s.Source.Settings[name]]; cause != "" {
			b.add(client.Leftover{Code: "bucket." + name, Cause: cause})
		}
	}
	if b.spec.Type != fsm.TypeCopy || len(b.spec.Buckets.Settings) > 0 {
		return // The settings have been compared by meaning, which the survey cannot do.
	}
	for _, name := range append(fsm.LateSettings(), fsm.SettingEncryption) {
		if cause := b.surveyedCause(name); cause != "" {
			b.add(client.Leftover{Code: "bucket." + name, Cause: cause})
		}
	}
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
	case source == fsm.FactUnknown, destination == fsm.FactUnknown:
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
func Hazards(s *fsm.Survey, settings []fsm.BucketSetting) (notes []string) {
	if s == nil {
		return nil
	}
	d := &s.Destination
	if d.RetentionMode != "" {
		notes = append(notes, HazardPrefix+fmt.Sprintf("a default retention, which locks each new copy for %d days in %s mode",
			d.RetentionDays, strings.ToLower(d.RetentionMode)))
	}
	likeSource := slices.ContainsFunc(settings, func(v fsm.BucketSetting) bool {
		return v.Name == fsm.SettingLifecycle && slices.Contains([]string{fsm.OutcomeCopied, fsm.OutcomeAdapted, fsm.OutcomeSame}, v.Outcome)
	})
	if d.Expires && !likeSource {
		notes = append(notes, HazardPrefix+"lifecycle rules, which may expire the copies")
	}
	if d.Public && !s.Source.Public && s.Source.Settings[fsm.SettingPolicy] != fsm.FactUnknown {
		notes = append(notes, HazardPrefix+"a public policy, but the source does not")
	}
	return notes
}

package bucketsetup

import (
	"slices"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
)

// A migration records each setting's baseline: the values that both buckets had when applications switched.
// It uses only the values that it reads anyway.

// digests holds the digest that one bucket's settings had when they were last read, by name.
type digests map[string]string

func (d *digests) note(name, digest string) {
	if *d == nil {
		*d = digests{}
	}
	(*d)[name] = digest
}

// noteBaseline updates the baseline of a setting that has just got the given outcome.
func (s *setup) noteBaseline(name string, outcome fsm.BucketSetting) {
	copied := outcome.Outcome == fsm.OutcomeCopied || outcome.Outcome == fsm.OutcomeAdapted
	now := fsm.SettingBaseline{
		Name: name, Source: s.atSource[name], Destination: s.atDestination[name], Installed: copied && outcome.Digest != "",
	}
	switch {
	case !s.awaitsCutover():
		return
	case leftbehind.CodesOf(outcome).Has(reasoncode.NotVisible): // The value may still appear.
		now.Destination = outcome.Digest
	case s.inUse() && !now.Installed: // A difference may be an administrator's change.
		return
	}
	s.state.Baselines = slices.DeleteFunc(slices.Clone(s.state.Baselines), func(b fsm.SettingBaseline) bool { return b.Name == name })
	if now.Source != "" || now.Destination != "" {
		s.state.Baselines = append(s.state.Baselines, now)
	}
}

// baselineOf returns the baseline of a setting in the record b, which may be nil, and reports whether it is known.
func baselineOf(b *fsm.Bucket, name string) (baseline fsm.SettingBaseline, known bool) {
	if b == nil {
		return baseline, false
	}
	if i := slices.IndexFunc(b.Baselines, func(v fsm.SettingBaseline) bool { return v.Name == name }); i >= 0 {
		return b.Baselines[i], true
	}
	// Release 0.9.0 recorded only the value that it sent, even if the destination rejected it.
	if i := slices.IndexFunc(b.Settings, func(v fsm.BucketSetting) bool { return v.Name == name }); i >= 0 {
		baseline.Destination = b.Settings[i].Digest
	}
	return baseline, true
}

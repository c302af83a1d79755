package bucketsetup

import (
	"context"
	"slices"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/bucketsetup/setting"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/internal/job/survey"
	"github.com/bucketbrigade/brigade/internal/leaf/message"
	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
)

// Preview predicts the outcomes of the settings that a job would not install, and describes those
// that would expose, lock or delete copied objects. It writes nothing, and uses only the job, the
// spec, the sides, Ends, OwnCredentials and Retry of cfg. The job is nil if its state is unknown. creates is
// set if the job would create the bucket.
func Preview(ctx context.Context, cfg Config, creates bool) (outcomes []fsm.BucketSetting, notes []*message.Message) {
	s := &setup{Config: cfg, planned: true}
	unknown := cfg.Job == nil
	if unknown {
		s.Job = &fsm.Job{}
	}
	switch {
	case creates:
		s.state.Created, s.Destination.Bucket = true, survey.MissingBucket(cfg.Destination.Store)
	case s.Job.Bucket != nil:
		s.state = *s.Job.Bucket
	}
	s.ownerChecked = creates
	s.inherit()
	s.adoptExisting()
	outcomes, _ = s.copySettings(ctx, false) // The listing that follows reports a store that fails.
	if s.tookOver {
		notes = append(notes, message.New("plan.carried", "would have the settings replaced or removed that have changed since the switch"))
	}
	for i, v := range outcomes {
		condition := &message.Message{}
		switch {
		case unknown && !creates && onlyBecauseBucketExisted(leftbehind.CodesOf(v)):
			outcomes[i].Codes = reasoncode.Join(reasoncode.OwnerUnknown)
			outcomes[i].Reason, condition = "unless an earlier run of this job created it",
				message.New("plan.if_created", ", if this job created it")
		case v.Outcome != fsm.OutcomePending:
			continue
		}
		rule, err := s.readSource(ctx, v.Name)
		if v.Name == fsm.SettingPolicy && err == nil {
			rule, _ = (&settingCopy{setup: s, name: v.Name}).thaw(rule)
			if adapted, _, _ := s.adapt(v.Name, rule); s.awaitsCutover() && s.deniesWrites(adapted) {
				notes = append(notes, message.New("plan.denies_writes", "would get a policy that denies writes%s", condition))
			}
		}
		switch {
		case err != nil || !rule.IsSet() || !s.wants(v.Name):
		case v.Name == fsm.SettingPolicy && setting.IsPublic(rule):
			notes = append(notes, message.New("plan.public", "would get a public policy%s", condition))
		case v.Name == fsm.SettingLifecycle:
			notes = append(notes, message.New("plan.lifecycle", "would get lifecycle rules%s", condition))
		case v.Name == fsm.SettingRetention:
			notes = append(notes, message.New("plan.retention", "would get a default retention%s", condition))
		}
	}
	return slices.DeleteFunc(outcomes, func(v fsm.BucketSetting) bool { return v.Outcome == fsm.OutcomePending }), notes
}

// onlyBecauseBucketExisted reports whether an outcome rests on the assumption that the bucket is not the
// job's, and says nothing about the destination's value.
func onlyBecauseBucketExisted(codes reasoncode.Set) bool {
	return codes.Has(reasoncode.BucketExisted) && !codes.Has(reasoncode.Addable, reasoncode.OnlyDestination)
}

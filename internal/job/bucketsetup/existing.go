package bucketsetup

import (
	"context"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/bucketsetup/setting"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
)

// Stored reasons, which older releases recognize by their text.
const (
	bucketExisted         = "the bucket already existed"
	bucketReplaced        = "the bucket may not be the one that this job created"
	onlyDestinationPublic = "the destination bucket has a public policy, but the source does not"
)

// examine reports a setting that the job leaves as it is, because it was not requested or the bucket
// is not the job's. The job does not need the permission to read a setting that it did not request.
func (c *settingCopy) examine(ctx context.Context) fsm.BucketSetting {
	if len(c.Spec.Buckets.Settings) == 0 || !c.Source.handles(c.name) {
		return fsm.BucketSetting{}
	}
	source, err := c.readSource(ctx, c.name)
	if err != nil {
		return c.outcome(fsm.OutcomeNotCompared, reasonOf(sourceUnreadable, err), reasoncode.SourceUnreadable)
	}
	var got setting.Value
	if c.Destination.handles(c.name) && (source.IsSet() || !c.state.Created) {
		got, err = c.readDestination(ctx, c.name)
	}
	c.want, c.change, _ = c.adapt(c.name, source) // A rule that cannot be adapted matches none.
	own, ownCodes := leftbehind.Reason(leftbehind.CauseOnlyDestination), reasoncode.Set{reasoncode.OnlyDestination}
	beforeSwitch := c.awaitsCutover() && !c.inUse()
	if c.name == fsm.SettingPolicy && beforeSwitch && err == nil {
		switch earlier, frozen := c.beforeFreeze(got); {
		case frozen && c.Spec.Buckets.ChangedRules == fsm.Ask:
			return c.notCopiedFor(leftbehind.CauseStopsWrites)
		case frozen && c.Spec.Buckets.ChangedRules == fsm.RulesRevert:
			if !c.planned && c.write(ctx, earlier) != nil {
				return c.notCopiedFor(leftbehind.CauseDeniesWrites)
			}
			got = earlier
		case c.deniesWrites(got):
			own = leftbehind.Reason(leftbehind.CauseDeniesWrites) + "; " + own
			ownCodes = append(ownCodes, reasoncode.DeniesWrites)
		}
	}
	foreign, foreignCodes := c.foreignReason()
	switch {
	case err != nil && !source.IsSet():
		return c.outcome(fsm.OutcomeNotCompared, reasonOf(destinationUnreadable, err), reasoncode.DestinationUnreadable)
	case c.name == fsm.SettingPolicy && setting.IsPublic(got) && !setting.IsPublic(source):
		return c.outcome(fsm.OutcomeNotCopied, onlyDestinationPublic, reasoncode.PublicDestination)
	case got.IsSet() && c.matches(got), differsOnlyByDefault(source, got):
		return fsm.BucketSetting{}
	case !source.IsSet():
		return c.outcome(fsm.OutcomeOnlyDestination, own, ownCodes...)
	case !c.state.Created && got.IsSet() && isLate(c.name):
		return c.outcome(fsm.OutcomeNotCopied, foreign+"; "+own, append(foreignCodes, ownCodes...)...)
	case !c.mayWrite(got):
		return c.outcome(fsm.OutcomeNotCopied, foreign, foreignCodes...)
	}
	return c.outcome(fsm.OutcomeNotCopied, fsm.ReasonNotRequested+"; add "+c.name+" to buckets.settings", reasoncode.NotRequested)
}

// foreignReason returns why the job does not write the settings of a bucket that is not its own.
func (c *settingCopy) foreignReason() (string, reasoncode.Set) {
	reason, code := bucketExisted, reasoncode.BucketExisted
	if c.state.Intent != 0 {
		reason, code = bucketReplaced, reasoncode.OwnerUnknown
	}
	if !c.wants(c.name) {
		return fsm.ReasonNotRequested + ", and " + reason, reasoncode.Set{reasoncode.NotRequested, code}
	}
	return reason, reasoncode.Set{code}
}

// isOwn reports whether Brigade is responsible for the setting. In an adopted bucket, that is the case only
// for the settings that it has added.
func (c *settingCopy) isOwn() bool {
	return c.state.Created || c.state.Adopted && mayHaveWritten(c.last)
}

// mayWrite reports whether the job may write the setting, whose value at the destination is got.
func (c *settingCopy) mayWrite(got setting.Value) bool {
	if c.isOwn() {
		return true
	}
	// An adopted bucket keeps the settings that it has, and only gets those that it lacks.
	return c.state.Adopted && c.Spec.Buckets.Existing != "" && !got.IsSet()
}

// whyForeign returns why the job does not write a setting to a bucket that Brigade did not create, or ""
// if it may. Objects that were copied without versioning would never get their histories.
func (c *settingCopy) whyForeign(ctx context.Context, got setting.Value) (reason string, codes reasoncode.Set, err error) {
	lacking := !got.IsSet() && !got.Unsupported
	addable := lacking && !c.isOwn() && c.Spec.Buckets.Existing != ""
	if addable && (c.name == fsm.SettingVersioning || c.name == fsm.SettingObjectLock) {
		if addable, err = c.isEmpty(ctx, ""); interrupts(err) {
			return "", nil, c.Destination.WrapError(err)
		}
	}
	switch {
	case c.isOwn(), addable && c.mayWrite(got):
		return "", nil, nil
	case addable:
		return leftbehind.ReasonMissing, reasoncode.Set{reasoncode.BucketExisted, reasoncode.Addable}, nil
	}
	reason, codes = c.foreignReason()
	return reason, codes, nil
}

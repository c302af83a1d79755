package bucketsetup

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/bucketsetup/setting"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
	"github.com/bucketbrigade/brigade/transfer/store"
)

const (
	sourceUnreadable      = "cannot read it at the source"
	destinationUnreadable = "cannot read it at the destination"
)

// copySettings copies the settings that are due, and returns the outcomes of all. final is set after
// the last pass.
func (s *setup) copySettings(ctx context.Context, final bool) (outcomes []fsm.BucketSetting, err error) {
	if s.Source.At.Bucket == "" {
		return nil, nil
	}
	// The policy is last, because it may deny the job's own requests.
	names := append(fsm.EarlySettings(), fsm.SettingLifecycle, fsm.SettingRetention, fsm.SettingWebsite, fsm.SettingPolicy)
	for _, name := range names {
		c := &settingCopy{setup: s, name: name, due: !s.planned && (final || !isLate(name)), last: s.lastOutcome(name)}
		if err := c.recognize(ctx); err != nil {
			return nil, err
		}
		outcome := c.last
		unfinished := isLate(name) || leftbehind.CodesOf(c.last).Has(reasoncode.NotVisible)
		if !final || s.wants(name) && unfinished { // Otherwise the outcome from before the pass remains.
			outcome, err = c.copyOrCompare(ctx)
		}
		if err != nil {
			return nil, err
		}
		if outcome.Outcome != "" {
			outcomes = append(outcomes, outcome)
		}
	}
	return outcomes, nil
}

// copyOrCompare returns the new outcome of the setting.
func (c *settingCopy) copyOrCompare(ctx context.Context) (outcome fsm.BucketSetting, err error) {
	change, err := c.takeOver(ctx)
	switch {
	case err != nil:
	case c.wants(c.name), c.written() != "":
		outcome, err = c.run(ctx)
	case c.last.Digest == "":
		outcome = c.examine(ctx)
	default:
		outcome, err = c.recheck(ctx)
	}
	if err != nil {
		return fsm.BucketSetting{}, err
	}
	c.noteBaseline(c.name, outcome)
	if change != noChange && outcome.Outcome == fsm.OutcomeSame && c.stillStopsWrites(c.want) {
		outcome = c.notCopiedFor(leftbehind.CauseDeniesWrites)
	}
	return change.mark(outcome), nil
}

// lastOutcome returns the stored outcome of a setting, or the zero value if there is none.
func (s *setup) lastOutcome(name string) fsm.BucketSetting {
	if i := slices.IndexFunc(s.state.Settings, func(v fsm.BucketSetting) bool { return v.Name == name }); i >= 0 {
		return s.state.Settings[i]
	}
	return fsm.BucketSetting{}
}

// settingCopy copies one setting. Its methods return the zero outcome if there is nothing to report,
// and an error only if the whole attempt must end.
type settingCopy struct {
	*setup
	name   string
	due    bool              // whether the setting may be written now
	last   fsm.BucketSetting // the previous outcome; zero if there is none
	want   setting.Value     // the value that the destination should have
	change string            // how want differs from the source's value; "" if it does not
	frozen bool              // the source's policy has been changed to take write access away
	thawed bool              // want is the policy from before that change
}

// outcome returns an outcome that leaves the destination as it was.
func (c *settingCopy) outcome(outcome, reason string, codes ...reasoncode.Code) fsm.BucketSetting {
	return fsm.BucketSetting{
		Name: c.name, Outcome: outcome, Reason: reason, Codes: reasoncode.Join(codes...), Digest: c.last.Digest, Due: c.last.Due,
	}
}

// failed returns the outcome of a failed request, which the next pass repeats.
func (c *settingCopy) failed(summary string, err error, codes ...reasoncode.Code) (fsm.BucketSetting, error) {
	if interrupts(err) {
		return fsm.BucketSetting{}, err
	}
	v := c.outcome(fsm.OutcomeNotCopied, reasonOf(summary, err), codes...)
	v.Retry = true
	return v, nil
}

// unsupported returns the outcome of a value that is not sent again.
func (c *settingCopy) unsupported(reason string, codes ...reasoncode.Code) fsm.BucketSetting {
	return fsm.BucketSetting{
		Name: c.name, Outcome: fsm.OutcomeNotCopied, Reason: reason, Codes: reasoncode.Join(codes...), Digest: c.want.Digest,
	}
}

// notVisible returns the outcome of a write that the destination has accepted, but does not show.
func (c *settingCopy) notVisible() fsm.BucketSetting {
	const reason = fsm.ReasonNotVisible + "; the destination may need a few minutes, or may ignore this setting"
	if !c.want.IsSet() { // The digest of the old value lets the next pass remove it again.
		return c.outcome(fsm.OutcomeNotCopied, reason, reasoncode.NotVisible)
	}
	return c.unsupported(reason, reasoncode.NotVisible)
}

// matches reports whether the destination's value got is the wanted one. It first removes the parts
// of want that the destination does not have.
func (c *settingCopy) matches(got setting.Value) bool {
	if want, change := setting.Restrict(c.want, got); change != "" {
		c.want, c.change = want, change
	}
	return got.Digest == c.want.Digest
}

// matched returns the outcome for a destination that has the wanted value.
func (c *settingCopy) matched() fsm.BucketSetting {
	v := fsm.BucketSetting{Name: c.name, Outcome: fsm.OutcomeCopied, Reason: c.change, Digest: c.want.Digest}
	if c.thawed {
		v.Codes = reasoncode.Join(reasoncode.Reverted)
	}
	switch {
	case !c.want.IsSet() && c.change == "":
		return fsm.BucketSetting{}
	case !c.isOwn() && c.name == fsm.SettingEncryption && c.change != "": // It has SSE-S3 in place of KMS.
		v.Outcome, v.Digest = fsm.OutcomeAdapted, ""
	case !c.isOwn():
		v.Outcome, v.Digest = fsm.OutcomeSame, ""
	case c.change != "":
		v.Outcome = fsm.OutcomeAdapted
	}
	ownPolicy := c.isOwn() && c.name == fsm.SettingPolicy
	if ownPolicy && c.awaitsCutover() && c.deniesWrites(c.want) {
		v = withClause(v, leftbehind.Reason(leftbehind.CauseDeniesWrites), reasoncode.DeniesWrites)
	}
	if ownPolicy && setting.IsPublic(c.want) {
		v = withClause(v, fsm.ReasonPublic, reasoncode.Public)
	}
	return v
}

// recheck compares a setting that an earlier pass wrote and that this pass does not request.
func (c *settingCopy) recheck(ctx context.Context) (fsm.BucketSetting, error) {
	source, err := c.readSource(ctx, c.name)
	if err != nil {
		return c.failed(sourceUnreadable, err, reasoncode.SourceUnreadable)
	}
	got, err := c.readDestination(ctx, c.name)
	if err != nil {
		return c.failed(destinationUnreadable, err, reasoncode.DestinationUnreadable)
	}
	c.want, c.change, err = c.adapt(c.name, source)
	reason := "it differs from the source's"
	switch {
	case err == nil && c.matches(got):
		return c.matched(), nil
	case !got.IsSet():
		reason = "only the source has it"
	case !source.IsSet():
		reason = "it differs: it was removed at the source, but still applies at the destination"
	}
	if got.Digest == c.last.Digest && c.isOwn() {
		reason += "; add " + c.name + " to buckets.settings to update it"
	}
	v := c.outcome(fsm.OutcomeNotCopied, reason, reasoncode.Differs)
	v.Retry = c.last.Retry
	return v, nil
}

func (c *settingCopy) run(ctx context.Context) (fsm.BucketSetting, error) {
	switch {
	case c.Source.handles(c.name):
	case c.failsWithout(c.name):
		return c.outcome(fsm.OutcomeNotCopied, c.Source.unhandled(), reasoncode.Unsupported), nil
	default:
		return c.outcome(fsm.OutcomeNotCompared, "cannot be read from "+c.Source.At.Scheme+" locations"), nil
	}
	source, err := c.readSource(ctx, c.name)
	if err != nil {
		return c.unreadable(sourceUnreadable, err, reasoncode.SourceUnreadable)
	}
	source, isEarlier := c.thaw(source)
	stopsWrites := c.frozen || isEarlier // Removing a policy can also do that.
	if !source.IsSet() && !mayHaveWritten(c.last) && !stopsWrites {
		return c.examine(ctx), nil
	}
	if !c.Destination.handles(c.name) {
		return c.outcome(fsm.OutcomeNotCopied, c.Destination.unhandled(), reasoncode.Unsupported), nil
	}
	c.want, c.change, err = c.adapt(c.name, source)
	if errors.Is(err, errOtherPrefix) {
		return c.notCopiedFor(leftbehind.CauseOtherPrefix), nil
	}
	if err != nil {
		return c.outcome(fsm.OutcomeNotCopied, err.Error()), nil
	}
	if isEarlier {
		c.thawed = true
		c.change = strings.TrimSuffix(reverted+"; "+c.change, "; ")
	}
	got, err := c.readDestination(ctx, c.name)
	if err != nil {
		return c.unreadable(destinationUnreadable, err, reasoncode.DestinationUnreadable)
	}
	got, err = c.withdraw(ctx, got)
	if err != nil {
		return fsm.BucketSetting{}, err
	}
	wouldAdd := c.wants(c.name) && !got.IsSet() && c.mayWrite(got)
	if c.frozen && wouldAdd {
		return c.notCopiedFor(leftbehind.CauseStopsWrites), nil
	}
	if c.matches(got) {
		return c.matched(), nil
	}
	if c.onlyReports(got) {
		return c.examine(ctx), nil
	}
	return c.update(ctx, got)
}

// onlyReports reports whether the job merely describes how the destination's value got differs.
func (c *settingCopy) onlyReports(got setting.Value) bool {
	if !c.wants(c.name) && c.last.Digest == "" { // It is neither requested nor installed.
		return true
	}
	foreignRule := !c.isOwn() && got.IsSet() && isLate(c.name)
	return foreignRule && len(c.Spec.Buckets.Settings) > 0
}

// belongsToCutover reports whether the setting is installed only by the job's cutover.
func (c *settingCopy) belongsToCutover() bool { return c.awaitsCutover() && isLate(c.name) }

// precedesPass reports whether objects are about to be copied under the setting's present value.
func (c *settingCopy) precedesPass() bool { return !c.planned && !c.due }

// recognize takes over a value that another job wrote, or that the job wrote without being able to record
// that.
func (c *settingCopy) recognize(ctx context.Context) error {
	digests := slices.DeleteFunc(c.recorded(), func(d string) bool { return d == "" || d == c.last.Digest })
	if c.last.Due != "" {
		digests = append(digests, c.last.Due)
	}
	if len(digests) == 0 || !c.state.Managed() {
		return nil
	}
	got, err := c.readDestination(ctx, c.name)
	switch {
	case interrupts(err):
		return err
	case err != nil: // The next request reports it.
		if c.belongsToCutover() {
			c.last.Due = cmp.Or(c.last.Due, digests[0])
		}
	case slices.Contains(digests, got.Digest):
		c.last = fsm.BucketSetting{Name: c.name, Outcome: fsm.OutcomeCopied, Digest: got.Digest}
	default:
		c.last.Due = ""
	}
	return nil
}

// written returns the digest of a rule that the job may have installed for its cutover, or "". The job
// is responsible for that rule even if buckets.settings no longer names it.
func (c *settingCopy) written() string {
	if !c.belongsToCutover() {
		return ""
	}
	return cmp.Or(c.last.Digest, c.last.Due)
}

// unreadable returns the outcome of a failed read. It fails instead if a pass is about to start, and
// the destination may have a rule from the job that is no longer known to be the source's.
func (c *settingCopy) unreadable(summary string, err error, codes ...reasoncode.Code) (fsm.BucketSetting, error) {
	outdated := mayBeOutdated(c.written(), c.want.Digest, c.last.Digest != "", c.inUse())
	stopsPass := outdated && c.precedesPass() && !c.ignoresOutdated()
	if !stopsPass || interrupts(err) {
		return c.failed(summary, err, codes...)
	}
	return fsm.BucketSetting{}, c.refuseOutdated(reasonOf("the "+c.name+" from an earlier pass may be out of date; "+summary, err),
		"allow the job to read it")
}

// ignoresOutdated reports whether a pass may run under a rule that is no longer the source's.
func (s *setup) ignoresOutdated() bool { return s.Spec.Buckets.ChangedRules == fsm.RulesIgnore }

// refuseOutdated is like refuse, and also offers to ignore such a rule.
func (s *setup) refuseOutdated(problem, hint string) error {
	return s.refuse(problem, hint+", or, to copy objects under it, run", "buckets.changed_rules="+fsm.RulesIgnore)
}

// deniesWrites reports whether a policy denies some principal all writes to the job's objects.
func (s *setup) deniesWrites(policy setting.Value) bool {
	return setting.DeniesWrites(policy, keyPrefix(s.Destination.At, ""))
}

// withdraw removes a rule of the job before a pass, if it does more than the source's or belongs to a
// cutover that was called off. It fails if the pass must not start under the rule. got is the
// destination's value, and the result is its new value.
func (c *settingCopy) withdraw(ctx context.Context, got setting.Value) (setting.Value, error) {
	if !got.IsSet() && !c.due && c.wasRehearsed() { // Another job has withdrawn it.
		c.last = fsm.BucketSetting{}
	}
	own := c.isOwn() && got.IsSet() && got.Digest == c.last.Digest
	if !own || !c.precedesPass() { // Only late settings are not yet due before a pass.
		return got, nil
	}
	rule := ruleInForce{
		harmful:         !c.matches(got) && exceeds(c.name, got, c.want, keyPrefix(c.Destination.At, "")),
		inUse:           c.inUse(),
		ofCutover:       c.awaitsCutover(),
		ignoresOutdated: c.ignoresOutdated(),
	}
	switch rule.beforePass() {
	case refusePass:
		return got, c.refuseOutdated("the source's "+c.name+" has changed since the cutover, and the destination's "+
			"could publish, expire or lock objects that the source's does not",
			"make both the same")
	case keepRule:
		return got, nil
	}
	err := c.write(ctx, setting.Value{})
	switch {
	case err == nil, interrupts(err):
	case c.ignoresOutdated():
		return got, nil
	default:
		err = c.refuseOutdated(reasonOf("cannot remove the "+c.name+" of an earlier pass", err), "remove it from the destination")
	}
	c.last = fsm.BucketSetting{}
	return setting.Value{}, err
}

// wasRehearsed reports whether the job has installed the setting for a cutover that was called off.
func (c *settingCopy) wasRehearsed() bool {
	installed := c.last.Outcome == fsm.OutcomeCopied || c.last.Outcome == fsm.OutcomeAdapted
	return installed && c.written() != "" && !c.inUse()
}

// update replaces the destination's value got, if the job may do so.
func (c *settingCopy) update(ctx context.Context, got setting.Value) (fsm.BucketSetting, error) {
	sent := c.want.IsSet() && c.last.Digest == c.want.Digest && !c.last.Retry
	if sent && c.last.Outcome == fsm.OutcomeNotCopied {
		return c.last, nil
	}
	reason, codes, err := c.whyForeign(ctx, got)
	if err != nil {
		return fsm.BucketSetting{}, err
	}
	if reason == "" && (c.belongsToCutover() || !c.state.Created) {
		c.last.Due = c.want.Digest
	}
	_, removable := setting.Removal(c.name)
	withheld, err := c.withheld(ctx, c.name, c.want, got)
	if err != nil {
		return fsm.BucketSetting{}, err
	}
	switch {
	case codes.Has(reasoncode.Addable):
		codes = append(codes, c.outlook(got)...)
	case reason != "":
	case sent || got.IsSet() && got.Digest != c.last.Digest:
		reason, codes = "it was changed at the destination", reasoncode.Set{reasoncode.Differs}
	case c.inUse() && got.IsSet() && c.name != fsm.SettingVersioning: // The last pass may have to suspend versioning.
		reason = "it differs from the source's, and is kept because applications may rely on it"
		codes = reasoncode.Set{reasoncode.Differs}
	case !c.want.IsSet() && !removable:
		reason = "the source no longer has it, but it cannot be removed"
	case c.name == fsm.SettingRetention && !c.wants(fsm.SettingObjectLock):
		reason = "requires object_lock in buckets.settings" // Writing it would enable Object Lock for good.
	case withheld != "":
		return c.notCopiedFor(withheld), nil
	case !c.due:
		v := c.outcome(fsm.OutcomePending, "applied after the last pass", c.outlook(got)...)
		v.Retry = c.last.Retry
		return v, nil
	default:
		return c.replace(ctx, got)
	}
	return c.outcome(fsm.OutcomeNotCopied, reason, codes...), nil
}

// outlook returns the codes that predict a later question about a value that is yet to replace got.
func (c *settingCopy) outlook(got setting.Value) reasoncode.Set {
	if c.name == fsm.SettingPolicy && setting.ExtendsPublicReads(got, c.want, keyPrefix(c.Destination.At, "")) {
		return reasoncode.Set{reasoncode.WouldPublish}
	}
	return nil
}

// replace writes the wanted value over old, and reads it back.
func (c *settingCopy) replace(ctx context.Context, old setting.Value) (fsm.BucketSetting, error) {
	const rejected = "the destination rejected it"
	err := c.write(ctx, c.want)
	if c.name == fsm.SettingPolicy && store.StatusOf(err) == http.StatusBadRequest {
		if plain, differs := setting.WithPlainAnyone(c.want); differs {
			err = c.write(ctx, plain)
		}
	}
	if err != nil {
		if store.IsDenied(err) && c.name == fsm.SettingPolicy && setting.IsPublic(c.want) {
			// Amazon's response does not always name this cause, and may be too long for a reason.
			return c.failed("the destination denied this public policy; if Block Public Access is on, as it is for "+
				"new Amazon S3 buckets, turn it off and run the job again", err)
		}
		if interrupts(err) || isWorthRepeating(c.name, err, old.IsSet()) {
			return c.failed(rejected, err)
		}
		if store.StatusOf(err) == http.StatusNotImplemented {
			return c.unsupported(reasonOf(leftbehind.ReasonNotImplemented, err), reasoncode.Unsupported), nil
		}
		return c.unsupported(reasonOf(rejected, err)), nil
	}
	got, err := c.readBack(ctx, old)
	switch {
	case err != nil:
		return c.failed("it was written, but cannot be read back", err)
	case c.matches(got):
		return c.matched(), nil
	case got.Unsupported:
		return c.unsupported("the destination accepted it, but does not return it", reasoncode.Unsupported), nil
	case got.Digest == old.Digest:
		return c.notVisible(), nil
	case !isLate(c.name) || !got.IsSet():
		return c.unsupported("the destination stored a different value"), nil
	}
	// A rule that has lost a condition could delete or expose more than the source's does.
	if err := c.write(ctx, setting.Value{}); err != nil {
		return c.unsupported(reasonOf("the destination stored a different value, which you must remove", err)), nil
	}
	return c.unsupported("the destination stored a different value, which was removed again"), nil
}

// write sets the setting at the destination, or removes it if v is not set.
func (c *settingCopy) write(ctx context.Context, v setting.Value) error {
	delete(c.atDestination, c.name)
	document := v.Document
	if !v.IsSet() {
		document, _ = setting.Removal(c.name)
	}
	return c.Destination.WrapError(c.retry(ctx, &c.Destination, func() error {
		return c.Destination.Store.(store.BucketConfigurer).WriteConfig(ctx, setting.ConfigOf(c.name), document)
	}))
}

// readBack returns the destination's value once it differs from old, or when the wait is over.
func (c *settingCopy) readBack(ctx context.Context, old setting.Value) (got setting.Value, err error) {
	deadline := c.deadline
	if !c.requires(c.name) && time.Until(deadline) > optionalWait {
		deadline = time.Now().Add(optionalWait)
	}
	stop := poll(ctx, deadline, func() bool {
		got, err = c.readDestination(ctx, c.name)
		return err != nil || got.Digest != old.Digest || got.Unsupported
	})
	return got, cmp.Or(stop, err)
}

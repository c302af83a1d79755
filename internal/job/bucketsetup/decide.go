package bucketsetup

import (
	"net/http"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/bucketsetup/setting"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// This file holds decisions about settings that need no requests. docs/reference/bucket-settings.md
// states their rules.

// ruleInForce describes a late setting that the job has installed, when another pass is about to start.
type ruleInForce struct {
	harmful         bool // it could publish, expire or lock objects that the source's present rule does not
	inUse           bool // applications have switched to the bucket
	ofCutover       bool // it was installed for a cutover
	ignoresOutdated bool // buckets.changed_rules is ignore
}

// ruleAction is the treatment of a ruleInForce.
type ruleAction int

const (
	keepRule ruleAction = iota
	removeRule
	refusePass
)

// beforePass returns the action that must precede the copying of more objects.
func (r ruleInForce) beforePass() ruleAction {
	if r.inUse { // Applications may rely on the rule, so it is never removed.
		if r.harmful && r.ofCutover && !r.ignoresOutdated {
			return refusePass
		}
		return keepRule
	}
	if r.harmful || r.ofCutover { // A cutover without a switch was called off.
		return removeRule
	}
	return keepRule
}

// mayBeOutdated reports whether the destination may have a cutover's rule that must not stay, when one
// side cannot be read. written is that rule's digest, or "" for none, and wanted is the digest of the
// source's rule, or "" if it is unknown. confirmed is set if the job has recorded its write.
func mayBeOutdated(written, wanted string, confirmed, inUse bool) bool {
	switch {
	case written == "":
		return false
	case written != wanted:
		return true
	}
	return confirmed && !inUse // Its cutover was called off.
}

// mayHaveWritten reports whether an outcome shows that the job has written a setting, or was about to.
func mayHaveWritten(last fsm.BucketSetting) bool { return last.Digest != "" || last.Due != "" }

// isWorthRepeating reports whether the next pass sends a value again that the destination has rejected
// with err. replaces is set if the destination has another value.
func isWorthRepeating(name string, err error, replaces bool) bool {
	switch {
	case store.IsDenied(err): // The permission may be granted.
		return true
	case replaces: // The outdated value is still in force.
		return true
	case name == fsm.SettingPolicy, name == fsm.SettingLifecycle:
		// These two name users and storage tiers, which may be added to the destination later.
		return store.StatusOf(err) == http.StatusBadRequest
	}
	return false
}

// differsOnlyByDefault reports whether one bucket lacks a setting, and the other has at most the value
// that its server gives to every bucket.
func differsOnlyByDefault(source, got setting.Value) bool {
	if !got.IsSet() {
		return !source.IsSet() || source.Automatic
	}
	return !source.IsSet() && got.Automatic
}

// tagCoverage describes how a pass that preserves tags treats the objects of its job.
type tagCoverage struct {
	lost      bool // some copy lacks a tag
	copiesAll bool // no copy is older than the pass
	refreshes bool // the pass compares the tags of unchanged objects
	skipsSome bool // the pass does not compare every object
}

// isComplete reports whether every copy has the source's tags once the pass has succeeded.
func (c tagCoverage) isComplete() bool {
	switch {
	case c.lost:
		return false
	case c.copiesAll:
		return true
	}
	return c.refreshes && !c.skipsSome
}

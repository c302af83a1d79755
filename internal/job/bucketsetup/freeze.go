package bucketsetup

import (
	"bytes"
	"encoding/json"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/bucketsetup/setting"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
)

// Operators often stop the writers of a bucket through its policy, just before the last pass installs
// that policy at the new server.

// reverted is stored as the change of a policy that fsm.RulesRevert has installed.
const reverted = "it is the policy from before writes were stopped"

// thaw compares the source's policy with the one that earlier passes saw, and returns the policy to
// install. It sets c.frozen if that is one which takes write access away.
func (c *settingCopy) thaw(source setting.Value) (_ setting.Value, isEarlier bool) {
	choice := c.Spec.Buckets.ChangedRules
	if c.name != fsm.SettingPolicy || choice == "" {
		return source, false
	}
	earlier, err := setting.Parse(c.name, []byte(c.state.Policy))
	if c.state.Policy != "" && err == nil && setting.RestrictsWrites(earlier, source) {
		if choice == fsm.RulesRevert || leftbehind.CodesOf(c.last).Has(reasoncode.Reverted) {
			return earlier, true
		}
		c.frozen = true
		return source, false
	}
	var document bytes.Buffer
	switch {
	case !source.IsSet():
		c.state.Policy = "{}"
	case json.Compact(&document, source.Document) == nil && document.Len() <= fsm.MaxPolicy:
		c.state.Policy = document.String()
	}
	return source, false
}

// beforeFreeze returns the policy that the destination had as the source of an earlier migration, if its
// present policy got takes write access away. That happens when users go back to the old server.
func (c *settingCopy) beforeFreeze(got setting.Value) (earlier setting.Value, frozen bool) {
	for _, d := range c.Job.BucketRecords {
		for _, w := range d.Writers {
			wentTheOtherWay := w.Source.SameBucket(&c.Ends.Destination) && d.At.SameBucket(&c.Ends.Source)
			if !wentTheOtherWay || w.Bucket == nil || w.Bucket.Policy == "" {
				continue
			}
			if earlier, err := setting.Parse(c.name, []byte(w.Bucket.Policy)); err == nil && setting.RestrictsWrites(earlier, got) {
				return earlier, true
			}
		}
	}
	return earlier, false
}

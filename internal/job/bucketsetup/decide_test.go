package bucketsetup

import (
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/bucketsetup/setting"
)

func TestRuleBeforeAPass(t *testing.T) {
	for name, c := range map[string]struct {
		rule ruleInForce
		want ruleAction
	}{
		"harmless":                {ruleInForce{}, keepRule},
		"harmful":                 {ruleInForce{harmful: true}, removeRule},
		"cutover was called off":  {ruleInForce{ofCutover: true}, removeRule},
		"switched":                {ruleInForce{inUse: true, ofCutover: true}, keepRule},
		"switched and harmful":    {ruleInForce{inUse: true, ofCutover: true, harmful: true}, refusePass},
		"switched by another job": {ruleInForce{inUse: true, harmful: true}, keepRule},
		"ignored":                 {ruleInForce{inUse: true, ofCutover: true, harmful: true, ignoresOutdated: true}, keepRule},
	} {
		if got := c.rule.beforePass(); got != c.want {
			t.Errorf("%s: beforePass() = %d, want %d", name, got, c.want)
		}
	}
}

func TestMayBeOutdated(t *testing.T) {
	for name, c := range map[string]struct {
		written, wanted        string
		confirmed, inUse, want bool
	}{
		"never written":          {"", "a", false, false, false},
		"source is unknown":      {"a", "", false, true, true},
		"source has changed":     {"a", "b", true, true, true},
		"only due":               {"a", "a", false, false, false},
		"cutover was called off": {"a", "a", true, false, true},
		"switched":               {"a", "a", true, true, false},
	} {
		if got := mayBeOutdated(c.written, c.wanted, c.confirmed, c.inUse); got != c.want {
			t.Errorf("%s: mayBeOutdated() = %t, want %t", name, got, c.want)
		}
	}
}

func TestIsWorthRepeating(t *testing.T) {
	for name, c := range map[string]struct {
		name           string
		err            error
		replaces, want bool
	}{
		"denied":            {fsm.SettingTags, errDenied, false, true},
		"invalid":           {fsm.SettingTags, errInvalid, false, false},
		"invalid update":    {fsm.SettingTags, errInvalid, true, true},
		"unknown principal": {fsm.SettingPolicy, errInvalid, false, true},
		"unknown tier":      {fsm.SettingLifecycle, errInvalid, false, true},
		"not implemented":   {fsm.SettingPolicy, errNotImplemented, false, false},
	} {
		if got := isWorthRepeating(c.name, c.err, c.replaces); got != c.want {
			t.Errorf("%s: isWorthRepeating() = %t, want %t", name, got, c.want)
		}
	}
}

func TestDiffersOnlyByDefault(t *testing.T) {
	none, chosen, automatic := setting.Value{}, setting.Value{Digest: "a"}, setting.Value{Digest: "b", Automatic: true}
	for _, c := range []struct {
		a, b setting.Value
		want bool
	}{{none, none, true}, {none, automatic, true}, {none, chosen, false}, {chosen, automatic, false}} {
		if got, reversed := differsOnlyByDefault(c.a, c.b), differsOnlyByDefault(c.b, c.a); got != c.want || reversed != c.want {
			t.Errorf("differsOnlyByDefault(%+v, %+v) = %t, and %t in reverse; want %t", c.a, c.b, got, reversed, c.want)
		}
	}
}

func TestTagCoverage(t *testing.T) {
	for c, want := range map[tagCoverage]bool{
		{}:                                 false,
		{copiesAll: true, skipsSome: true}: true,
		{copiesAll: true, lost: true}:      false,
		{refreshes: true}:                  true,
		{refreshes: true, skipsSome: true}: false,
	} {
		if got := c.isComplete(); got != want {
			t.Errorf("%+v: isComplete() = %t, want %t", c, got, want)
		}
	}
}

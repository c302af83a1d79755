package transfer

import "testing"

func TestIsSuperseded(t *testing.T) {
	for name, c := range map[string]struct {
		state arrivedCopy
		want  bool
	}{
		"deleted":                          {arrivedCopy{gone: true}, true},
		"overwritten":                      {arrivedCopy{recent: true, added: true}, true},
		"retagged":                         {arrivedCopy{intact: true, history: true, recent: true}, false},
		"damaged before the switch":        {arrivedCopy{added: true}, false},
		"an older copy arrived late":       {arrivedCopy{recent: true, own: true}, false},
		"a new version":                    {arrivedCopy{history: true, recent: true, added: true}, true},
		"a deleted version":                {arrivedCopy{history: true, own: true}, true},
		"a version from before the switch": {arrivedCopy{history: true, added: true}, false},
	} {
		if got := c.state.isSuperseded(); got != c.want {
			t.Errorf("%s: isSuperseded() = %v, want %v", name, got, c.want)
		}
	}
}

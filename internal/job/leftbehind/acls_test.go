package leftbehind

import (
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

func TestEntryForSampleOfACLs(t *testing.T) {
	for _, c := range []struct {
		sample    fsm.ACLSample
		preserved bool
		want      string
	}{
		{fsm.ACLSample{Read: 3, Public: 1, Complete: true}, false, "object.public_acl not_requested"},
		{fsm.ACLSample{Read: 3, Public: 1}, true, ""},
		{fsm.ACLSample{Read: 3, Complete: true}, false, ""},
		{fsm.ACLSample{Read: 64}, false, "object.unsampled_acl unknown"},
		{fsm.ACLSample{}, false, "object.access unknown"},
	} {
		spec := &fsm.Spec{Type: fsm.TypeCopy, Preserve: fsm.Preserve{ACL: c.preserved}}
		var got string
		for _, e := range List(spec, Facts{Survey: &fsm.Survey{ACLs: &c.sample}}) {
			got += e.Code + " " + e.Cause
		}
		if got != c.want {
			t.Errorf("List() = %q for %+v with preserve.acl=%t, want %q", got, c.sample, c.preserved, c.want)
		}
	}
}

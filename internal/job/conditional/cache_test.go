package conditional

import (
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

func TestBucketsShareTheFirstConclusiveProbe(t *testing.T) {
	unknown := fsm.Conditions{Create: fsm.FactUnknown, Replace: fsm.FactUnknown}
	ignored := fsm.Conditions{Create: fsm.FactUnsupported, Replace: fsm.FactUnsupported}
	enforced := fsm.Conditions{Create: fsm.FactSet, Replace: fsm.FactSet}
	var c Cache
	for i, step := range []struct {
		key          string
		probed, want fsm.Conditions
	}{{"a", unknown, unknown}, {"a", ignored, ignored}, {"a", enforced, ignored}, {"b", enforced, enforced}} {
		if got := c.Find(step.key, func() fsm.Conditions { return step.probed }); got != step.want {
			t.Errorf("call %d: Find(%q) = %v, want %v", i, step.key, got, step.want)
		}
	}
}

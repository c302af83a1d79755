package job

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestAdviceNamesOnlyOptionsThatTheJobAccepts(t *testing.T) {
	for name, c := range map[string]struct {
		job             fsm.Job
		spec            fsm.Spec
		keyList, always bool
	}{
		"copy":         {keyList: true, always: true},
		"all versions": {spec: fsm.Spec{Versions: fsm.VersionsAll}},
		"migration":    {spec: fsm.Spec{Migration: fsm.MigrationSpec{Check: true}}, keyList: true},
		"watch":        {spec: fsm.Spec{Watch: fsm.WatchSpec{Source: fsm.WatchAuto}}, always: true},
		"markers":      {spec: fsm.Spec{Filter: fsm.FilterSpec{ExcludeIfPresent: []string{".skip"}}}, always: true},
		"one bucket":   {job: fsm.Job{Child: &fsm.Child{}}, always: true},
	} {
		c.spec.Type = fsm.TypeCopy
		s := Sides{Source: &Side{}, Destination: &Side{}}.forJob(&c.job, c.spec)
		if advice := s.Source.needs.advice; strings.Contains(advice, "--files-from") != c.keyList {
			t.Errorf("%s: advice for the source = %q, want --files-from: %t", name, advice, c.keyList)
		}
		if advice := s.Destination.needs.advice; strings.Contains(advice, "compare=always") != c.always {
			t.Errorf("%s: advice for the destination = %q, want compare=always: %t", name, advice, c.always)
		}
	}
}

func TestUnexplainedDenialGetsNoAdvice(t *testing.T) {
	denial := store.DenyUnexplained(&store.Error{Op: "check", Class: store.Auth, Code: "SomethingNew"})
	if err := new(OpenedSide).excuseDenied(denial, sideNeeds{advice: "advice"}); err == nil || err.Error() != denial.Error() {
		t.Errorf("excuseDenied() = %v, want %v", err, denial)
	}
	if err := new(OpenedSide).excuseDenied(denial, sideNeeds{noListing: true}); err != nil {
		t.Errorf("excuseDenied() for a job without a listing = %v, want nil", err)
	}
}

package jobstatus

import (
	"cmp"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

func TestFindings(t *testing.T) {
	check := func(id, mode string, wrong, extra int64, edits ...func(*fsm.Job)) *fsm.Job {
		j := &fsm.Job{
			ID: id, Type: fsm.TypeVerify, State: fsm.Succeeded, Started: 20, Derived: &fsm.Derived{Job: "j"},
			Spec: []byte(`{"verify":"` + mode + `"}`), Classes: map[string]int64{"missing": wrong},
		}
		j.Counts.Extra = extra
		if wrong > 0 {
			j.State = fsm.Failed
		}
		for _, edit := range edits {
			edit(j)
		}
		return j
	}
	repaired := func(j *fsm.Job) { j.RepairedBy = "r" }
	broken := func(j *fsm.Job) { j.State = fsm.Failed }
	early := func(j *fsm.Job) { j.Started = 5 }
	outdated := func(j *fsm.Job) { j.Derived.Generation = 9 }
	first, all := check("a", "checksum", 2, 1), client.Findings{Check: "a", Wrong: 2, Extra: 1}
	for name, c := range map[string]struct {
		checks   []*fsm.Job
		switched bool
		want     client.Findings
	}{
		"one check":           {[]*fsm.Job{first}, false, all},
		"after a switch":      {[]*fsm.Job{first}, true, client.Findings{Check: "a", Wrong: 2}},
		"repaired":            {[]*fsm.Job{check("a", "size", 2, 1, repaired)}, false, client.Findings{Check: "a", Extra: 1}},
		"cleared":             {[]*fsm.Job{first, check("b", "reread", 0, 0)}, false, client.Findings{}},
		"weaker check":        {[]*fsm.Job{first, check("b", "size", 0, 0)}, false, all},
		"incomplete check":    {[]*fsm.Job{first, check("b", "reread", 0, 0, broken)}, false, all},
		"later findings":      {[]*fsm.Job{first, check("b", "size", 1, 0)}, false, client.Findings{Check: "b", Wrong: 1}},
		"before the pass":     {[]*fsm.Job{check("a", "size", 2, 1, early)}, false, client.Findings{}},
		"before an edit":      {[]*fsm.Job{check("a", "size", 2, 1, outdated)}, false, client.Findings{}},
		"accepted by cutover": {[]*fsm.Job{check(fsm.CheckID("j"), "size", 0, 1)}, false, client.Findings{}},
	} {
		base := &fsm.Job{ID: "j", Type: fsm.TypeCopy, State: fsm.Succeeded, Finished: 10}
		if c.switched {
			base.Watch = &fsm.Watch{Cutover: fsm.Cutover{Ready: 15}}
		}
		if got := *cmp.Or(Checks{"j": c.checks}.Findings(base), &client.Findings{}); got != c.want {
			t.Errorf("%s: Findings = %+v, want %+v", name, got, c.want)
		}
	}
}

func TestOnlyACutoverNeedsReview(t *testing.T) {
	for _, c := range []struct {
		protected bool
		findings  client.Findings
		want      Health
	}{
		{true, client.Findings{Wrong: 1}, NeedsReview},
		{true, client.Findings{Extra: 1}, OK},
		{false, client.Findings{Wrong: 1}, OK}, // Before a cutover, the verdict decides.
	} {
		j := &client.Job{State: fsm.Succeeded, Verdict: &client.Verdict{Proven: true}, Protected: c.protected, Findings: &c.findings}
		if got := StatusOf(j).Health; got != c.want {
			t.Errorf("health with %+v = %q, want %q", c, got, c.want)
		}
	}
}

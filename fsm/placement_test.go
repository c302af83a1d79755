package fsm

import (
	"errors"
	"slices"
	"testing"
)

// An earlier release would ignore a placement, so it must not reach a log that one may apply.
func TestPlacementNeedsLevel2(t *testing.T) {
	c := submit("j")
	c.Spec = []byte(`{"version":1,"placement":{"labels":["site=dc2"]}}`)
	c.Limits.Placement.Labels = []string{"site=dc2"}
	_, err := EncodeAt(1, c)
	if refusal, ok := errors.AsType[*LevelError](err); !ok || refusal.What != "placement" {
		t.Errorf("EncodeAt(1) of a job with a placement: %v, want a LevelError for the key placement", err)
	}
	if _, err := EncodeAt(2, c); err != nil {
		t.Errorf("EncodeAt(2) of a job with a placement: %v", err)
	}
}

func TestOriginSurvivesPassesAndRedo(t *testing.T) {
	b := newBench(t)
	c := submit("j")
	c.Origin = &Origin{Node: "n1", Source: []byte(`{"inode":5}`)}
	b.must(RaiseLevel{Level: 2})
	b.must(c)
	b.must(StartPass{Job: "j", Nonce: testNonce, Pass: 1, At: 1})
	b.must(AssignTasks{Grants: []Grant{{Task: 1, Node: "n2"}}})
	b.must(PauseJob{Job: "j", Nonce: testNonce})
	var job *Job
	b.m.Read(func(s *State) { job = s.Job("j") })
	if job.Origin == nil || !slices.Equal(job.Workers, []string{"n2"}) {
		t.Errorf("in a pass: Origin = %v, Workers = %q; want the origin and n2", job.Origin, job.Workers)
	}
	b.must(RedoJob{Job: "j", Nonce: testNonce, At: 2})
	b.m.Read(func(s *State) { job = s.Job("j") })
	if job.Origin == nil || job.Workers != nil {
		t.Errorf("after a redo: Origin = %v, Workers = %q; want the origin and no workers", job.Origin, job.Workers)
	}
}

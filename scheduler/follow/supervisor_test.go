package follow

import (
	"context"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

func TestParentWithADirectorySubscribesOnItsOrigin(t *testing.T) {
	job := &fsm.Job{Buckets: &fsm.Buckets{}, Origin: &fsm.Origin{Node: "b"}}
	other := Node{ID: "a", Eligible: true}
	for _, c := range []struct {
		nodes []Node
		want  []string
	}{
		{[]Node{other, {ID: "b", Eligible: true}}, []string{"b"}},
		{[]Node{other, {ID: "b"}}, []string{"a"}},
		{[]Node{other}, nil},
	} {
		if got := feedCandidates(job, c.nodes); !slices.Equal(got, c.want) {
			t.Errorf("feedCandidates(%+v) = %q, want %q", c.nodes, got, c.want)
		}
	}
}

// manualClock is a clock that only the test advances.
type manualClock struct {
	protocol.Clock
	elapsed time.Duration
}

func (c *manualClock) Now() time.Time           { return time.Unix(1, 0).Add(c.elapsed) }
func (c *manualClock) Monotonic() time.Duration { return c.elapsed }

func TestNextPassWaitsForTheApprovalOfDeletions(t *testing.T) {
	machine, nonce, index := fsm.NewMachine(), make([]byte, 16), uint64(0)
	apply := func(cmds ...fsm.Command) {
		t.Helper()
		for _, cmd := range cmds {
			data, err := fsm.EncodeAt(machine.Level(), cmd)
			if err == nil {
				index++
				err = machine.Apply(index, data).(fsm.Result).Err
			}
			if err != nil {
				t.Fatalf("Apply(%#v) = %v, want no error", cmd, err)
			}
		}
	}
	limits := fsm.JobLimits{Watch: fsm.WatchSpec{Source: fsm.WatchPoll}, Delete: fsm.DeleteLimits{Apply: true, Max: 1, Percent: 100}}
	apply(fsm.RaiseLevel{Level: fsm.MinLevel},
		fsm.SubmitJob{ID: "j", Nonce: nonce, Kind: fsm.TypeCopy, Spec: []byte(`{"delete":{"mode":"apply"}}`), Limits: limits, At: 1},
		fsm.StepCutover{Job: "j", Nonce: nonce, Step: fsm.StepStopped, At: 2},
		fsm.StartPass{Job: "j", Nonce: nonce, Pass: 1, At: 3, Clock: 3})
	var task uint64
	machine.Read(func(s *fsm.State) { task = s.LastTask() })
	apply(fsm.AssignTasks{Grants: []fsm.Grant{{Task: task, Node: "n"}}})
	apply(fsm.AdvanceTask{
		Task: task, Epoch: index, Done: true, Counts: fsm.Counts{Listed: 1, Copied: 1, Extra: 2, ToDelete: 2},
		ToDelete: &fsm.Segment{Name: make([]byte, 32), Lines: 2},
	}, fsm.FinishPass{Job: "j", Nonce: nonce, Pass: 1, At: 4})
	var job *fsm.Job
	machine.Read(func(s *fsm.State) { job = s.Job("j") })

	clock, passes := &manualClock{}, 0
	sv := newSupervisor(&jobEnv{id: "j", nonce: nonce, Config: &Config{
		Machine: machine, Clock: clock, Logger: slog.New(slog.DiscardHandler),
		Propose: func(context.Context, fsm.Command) error { passes++; return nil },
	}})
	sv.stage = job.Cutover().Stage
	for want, elapsed := range []time.Duration{reviewPeriod - time.Second, reviewPeriod} {
		clock.elapsed = elapsed
		if err := sv.planPass(t.Context(), job); err != nil || passes != want {
			t.Fatalf("planPass() after %v = %v with %d passes started, want %d", elapsed, err, passes, want)
		}
	}
}

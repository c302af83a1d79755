package api

import (
	"context"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

// planDeletions adds the job d, which has planned 250 deletions, and returns their review.
func (b *bench) planDeletions() string {
	b.must(fsm.RaiseLevel{Level: 2},
		fsm.SubmitJob{ID: "d", Nonce: testNonce, Kind: fsm.TypeCopy, Spec: []byte(`{"delete":{"mode":"plan"}}`), At: 1},
		fsm.StartPass{Job: "d", Nonce: testNonce, Pass: 1, At: 2, Clock: 2})
	var task uint64
	b.machine.Read(func(state *fsm.State) { task = state.LastTask() })
	b.must(fsm.AssignTasks{Grants: []fsm.Grant{{Task: task, Node: benchNode}}})
	b.must(fsm.AdvanceTask{
		Task: task, Epoch: b.index, Done: true, Counts: fsm.Counts{Listed: 1, Copied: 1, Extra: 250, ToDelete: 250},
		ToDelete: &fsm.Segment{Name: make([]byte, 32), Lines: 250},
	}, fsm.FinishPass{Job: "d", Nonce: testNonce, Pass: 1, At: 3})
	return b.job("d").DeletionReview()
}

// Derive implements jobDeriver.
func (b *bench) Derive(_ context.Context, base, _ *fsm.Job, wanted client.DerivedJob, nonce []byte) (fsm.SubmitJob, error) {
	return fsm.SubmitJob{ID: wanted.ID, Nonce: nonce, Kind: fsm.TypeVerify, Spec: base.Spec}, nil
}

func TestApprovalNeedsTheCurrentReview(t *testing.T) {
	b := newBench(t)
	b.planDeletions()
	list, err := b.client.Deletions(t.Context(), "d", 0)
	if err != nil || list.Total != 250 || list.Obstacle != "" {
		t.Fatalf("Deletions() = %+v, %v; want 250 that can be approved", list, err)
	}
	for _, review := range []string{"", "other", list.Review} {
		_, err := b.client.ApproveDeletions(t.Context(), "d", review)
		if want := review == list.Review; (err == nil) != want || b.job("d").DeletionsApproved() != want {
			t.Errorf("ApproveDeletions(%q) = %v, want approved: %t", review, err, want)
		}
	}
}

func TestDeriveNeedsOneKindOfJob(t *testing.T) {
	b := newBench(t)
	b.bring(fsm.Succeeded)
	for _, wanted := range []client.DerivedJob{{ID: "c"}, {Verify: "size"}, {ID: "c", Verify: "size", Repair: "j"}, {ID: "c", Repair: "gone"}} {
		if _, err := b.client.Derive(t.Context(), "j", wanted); err == nil {
			t.Errorf("Derive(%+v) succeeded, want an error", wanted)
		}
	}
}

package fsm

import (
	"strings"
	"testing"
)

// TestShareAfterRestore saves a job whose destination holds 9 objects. The former cluster then
// copies 9000 objects from a wrong source, and refuses to delete the 9.
func TestShareAfterRestore(t *testing.T) {
	inSync := Counts{Listed: 9, Copied: 9}
	wrong := Counts{Listed: 9000, Skipped: 9000, Held: 9000, Extra: 9, ToDelete: 9}
	share := func(b *bench, percent float64) {
		limits := JobLimits{Delete: DeleteLimits{Apply: true, Max: 10, Percent: percent}}
		b.must(SetJobLimits{Job: "j", Nonce: testNonce, Spec: []byte(`{}`), Limits: limits})
	}
	resume := func(b *bench) { b.must(ContinueJob{Job: "j", Nonce: testNonce, At: 1500}) }
	redo := func(b *bench) { b.must(RedoJob{Job: "j", Nonce: testNonce, At: 1600}) }
	// finish restores the job during a pass, and then ends that pass.
	finish := func(b *bench, c Counts) {
		b.restore()
		resume(b)
		scan := b.pending("j")
		end := AdvanceTask{Task: scan, Epoch: b.lease(scan), Done: true, Counts: c}
		if c.ToDelete > 0 {
			end.ToDelete = segment('d', c.ToDelete)
		}
		b.must(end, FinishPass{Job: "j", Nonce: testNonce, Pass: b.job("j").Pass, At: 1700})
	}
	for name, test := range map[string]struct {
		prepare func(*bench)
		deletes bool // whether the next pass deletes the 9 objects
	}{
		"between passes": {func(b *bench) { b.finds(inSync); b.restore() }, false},
		"during a pass":  {func(b *bench) { finish(b, inSync) }, false},
		"before a pass":  {func(b *bench) { b.finds(inSync); redo(b); b.restore(); resume(b) }, false},
		"refused before": {func(b *bench) { b.finds(Counts{Listed: 500, Copied: 500, Extra: 9, ToDelete: 9}); b.restore() }, false},
		"refused again":  {func(b *bench) { b.finds(inSync); b.restore(); b.next(2, wrong) }, false},
		"restored twice": {func(b *bench) { b.finds(inSync); b.restore(); b.next(2, wrong); b.restore() }, false},
		"redone":         {func(b *bench) { b.finds(inSync); b.restore(); redo(b) }, false},
		"edited":         {func(b *bench) { b.finds(inSync); b.restore(); b.next(2, wrong); share(b, 50) }, false},
		"only planned when saved": {func(b *bench) {
			b.finds(inSync)
			b.must(SetJobLimits{Job: "j", Nonce: testNonce, Spec: []byte(`{"delete":{"mode":"plan"}}`)})
			b.restore()
			b.next(2, wrong)
			share(b, 10)
		}, false},
		"no deletes when saved": {func(b *bench) {
			b.must(SetJobLimits{Job: "j", Nonce: testNonce, Spec: []byte(`{}`)})
			b.finds(inSync)
			b.restore()
			share(b, 10)
		}, false},
		"accepted":      {func(b *bench) { b.finds(inSync); b.restore(); b.next(2, wrong); share(b, 100) }, true},
		"within bounds": {func(b *bench) { b.finds(Counts{Listed: 90, Copied: 90}); b.restore() }, true},
		"in sync since": {func(b *bench) {
			b.finds(inSync)
			b.restore()
			b.next(2, Counts{Listed: 9009, Copied: 9000, Skipped: 9, Held: 9})
		}, true},
	} {
		t.Run(name, func(t *testing.T) {
			b := deleting(t)
			b.must(RaiseLevel{Level: 2})
			test.prepare(b)
			j := b.next(b.job("j").Pass+1, wrong)
			refused := strings.Contains(j.Reason, "9 of 9 objects") && strings.Contains(j.Reason, "restore")
			if deletes := len(b.deletions()) > 0; deletes != test.deletes || refused == test.deletes {
				t.Errorf("the pass deletes = %v with the reason %q, want %v", deletes, j.Reason, test.deletes)
			}
		})
	}
	t.Run("a later pass is restored", func(t *testing.T) {
		b := deleting(t)
		b.must(RaiseLevel{Level: 2})
		b.finds(inSync)
		b.must(StartPass{Job: "j", Nonce: testNonce, Pass: 2, At: 900, Clock: 900})
		finish(b, wrong)
		if reason := b.job("j").Reason; !strings.Contains(reason, "9 of 9 objects") {
			t.Errorf("the pass ended with %q, want a refusal to delete 9 of 9 objects", reason)
		}
	})
	t.Run("a restored first pass keeps its own count", func(t *testing.T) {
		b := deleting(t)
		finish(b, wrong) // These objects were there before the pass began.
		if len(b.deletions()) == 0 {
			t.Errorf("the pass ended with %q, want it to delete", b.job("j").Reason)
		}
	})
}

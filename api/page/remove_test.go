package page

import (
	"net/http"
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

func TestRemovalOffersTheDerivedJobsThatHaveEnded(t *testing.T) {
	b, nonce := signedInAs(t, fsm.Operator), make([]byte, 16)
	b.must(fsm.RaiseLevel{Level: fsm.MaxLevel}, fsm.SubmitJob{ID: "m", Nonce: nonce, Kind: fsm.TypeCopy, Spec: []byte(`{}`)})
	for _, id := range []string{"chosen", "declined", "paused", "restarted", "moves"} {
		c := fsm.SubmitJob{ID: id, Nonce: nonce, Kind: fsm.TypeCopy, Spec: []byte(`{}`), Derived: &fsm.Derived{Job: "m", Nonce: nonce}}
		c.Limits.Move = id == "moves"
		b.must(c, fsm.PauseJob{Job: id, Nonce: nonce, Class: fsm.OperatorClass})
		if id != "paused" {
			b.must(fsm.CancelJob{Job: id, Nonce: nonce})
		}
	}
	question := b.get("/jobs/m/remove")
	wantVisible(t, question.text, "chosen  declined  restarted", "moves paused")
	shown, err := b.admin.Job(t.Context(), "m")
	if err != nil {
		t.Fatal(err)
	}
	form := question.hiddenInputs()
	for _, d := range shown.DerivedJobs {
		if d.ID != "declined" {
			form.Add(derivedField, d.ID+" "+d.Instance)
		}
	}
	b.must(fsm.RedoJob{Job: "restarted", Nonce: nonce, At: 5})
	b.post("/jobs/m/remove", form).expect(t, http.StatusOK, "could not be removed")
	var left []string
	b.machine.Read(func(s *fsm.State) {
		for _, j := range s.Jobs() {
			left = append(left, j.ID)
		}
	})
	if want := []string{"declined", "moves", "paused", "restarted"}; !slices.Equal(left, want) {
		t.Errorf("the jobs after the removal are %q, want %q", left, want)
	}
}

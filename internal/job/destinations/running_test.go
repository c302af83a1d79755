package destinations

import (
	"context"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

func TestMoveCountsAsKilledWithoutItsLock(t *testing.T) {
	m := &Member{Record: newStateDir(t).record()}
	move := fsm.Writer{ID: "e", Job: fsm.ChildID("j", "bucket"), MoveActivity: fsm.MoveActivity{Activity: fsm.MoveBusy}}
	c := &contents{Destinations: []*fsm.Destination{{Writers: []fsm.Writer{move, {ID: "copy", Job: "c"}}}}}
	wantKilled := func(when string, want int) {
		t.Helper()
		if got := m.Record.killedMoves(c); len(got) != want {
			t.Errorf("%s: killedMoves() = %v, want %d entries", when, got, want)
		}
	}
	others := map[string]entry{"loaded": {Writer: move, stored: move}, "copy": {Writer: fsm.Writer{Job: "j"}}}
	must(t, m.markRunning(t.Context(), others))
	wantKilled("without a move of its own", 1)
	own := map[string]entry{"e": {Writer: move}}
	must(t, m.markRunning(t.Context(), own))
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	must(t, m.markRunning(canceled, own)) // It must not wait for its own lock.
	wantKilled("running", 0)
	m.markStopped()
	wantKilled("stopped", 1)
	must(t, m.markRunning(t.Context(), own))
	must(t, m.running.Close())
	wantKilled("killed", 1)
}

package localrun

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

type notingUI struct {
	UI
	notes []string
}

func (u *notingUI) Notef(format string, args ...any) {
	u.notes = append(u.notes, fmt.Sprintf(format, args...))
}

func TestLateWriteIsNotedOnce(t *testing.T) {
	ui, stopped := &notingUI{}, time.Now().UnixNano()
	w := &watchRun{Runner: &Runner{ui: ui}}
	j := &fsm.Job{State: fsm.Waiting, Watch: &fsm.Watch{Cutover: fsm.Cutover{Stage: fsm.CutoverDraining, Stopped: stopped}}}
	j.Limits.Watch.Source = fsm.WatchAuto
	for _, step := range []struct {
		after time.Duration
		notes int
	}{{time.Second, 0}, {time.Minute, 1}, {time.Hour, 1}} {
		j.Watch.LastChange = stopped + int64(step.after)
		if due := w.dueStep(j); due != "" || len(ui.notes) != step.notes {
			t.Fatalf("dueStep() = %q after a change at %v, with the notes %q; want no step and %d", due, step.after, ui.notes, step.notes)
		}
	}
	if !strings.Contains(ui.notes[0], "may still be arriving") {
		t.Errorf("the note is %q, want one about late writes", ui.notes[0])
	}
}

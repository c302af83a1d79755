package render

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

func TestUnfinishedLocalJobIsNotSaidToRun(t *testing.T) {
	for runner, want := range map[Runner]bool{ThisCommand: true, OtherCommand: false, Cluster: true} {
		var out strings.Builder
		r := &Report{Job: client.Job{ID: "j", State: fsm.Running, Pass: 1}, Runner: runner}
		if err := r.Write(&out); err != nil {
			t.Fatal(err)
		}
		for _, text := range []string{"is running", "ctl status"} {
			if got := strings.Contains(out.String(), text); got != want {
				t.Errorf("Runner = %v: the report contains %q = %v, want %v:\n%s", runner, text, got, want, &out)
			}
		}
	}
}

func TestAdviceOnEmptyDirectoriesFitsTheRunner(t *testing.T) {
	const flag, commands = "--empty-dirs", "ctl redo j --paused"
	for runner, want := range map[Runner]string{ThisCommand: flag, OtherCommand: flag, Cluster: commands} {
		var out strings.Builder
		r := &Report{Job: client.Job{ID: "j", SkippedEmptyDirs: true}, Type: fsm.TypeCopy, Runner: runner}
		r.printSkippedKinds(&Printer{W: &out})
		if !strings.Contains(out.String(), want) {
			t.Errorf("Runner = %v: the advice is %q, want it to contain %q", runner, &out, want)
		}
	}
}

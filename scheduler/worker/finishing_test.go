package worker

import (
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/transfer"
)

func TestFinishingReturnsTheNotesOfTheLatestAdvance(t *testing.T) {
	spool := segmentSpool{}
	task := &leasedTask{w: &Worker{cfg: Config{Spool: spool}}}
	if in := task.finishing(t.Context()); in.NotesLost {
		t.Errorf("finishing() = %+v for a new task, want no lost notes", in)
	}

	notes := []transfer.Segment{{Name: [32]byte{1}, Lines: 2}, {Name: [32]byte{3}, Lines: 4}}
	var err error
	if task.job.FinishNotes, err = task.joinNotes(t.Context(), notes); err != nil {
		t.Fatal(err)
	}
	if in := task.finishing(t.Context()); in.Notes != nil {
		t.Errorf("finishing() = %+v for a task that has not advanced, want it to ignore an earlier task's notes", in)
	}
	task.task.From = []byte("a")
	if in := task.finishing(t.Context()); in.NotesLost || !slices.Equal(in.Notes, notes) {
		t.Errorf("finishing() = %+v, want the notes %+v", in, notes)
	}

	clear(spool)
	if in := task.finishing(t.Context()); !in.NotesLost {
		t.Errorf("finishing() = %+v without the manifest, want NotesLost", in)
	}
}

package journal

import (
	"os"
	"strconv"
	"testing"
	"time"
)

func TestNotesSurviveOnlyUnfinishedTasks(t *testing.T) {
	expired := time.Now().Add(-maxAge - time.Hour)
	for name, c := range map[string]struct {
		end  func(*Writer) error
		want bool
	}{
		"finished": {func(w *Writer) error { w.Close(); return nil }, false},
		"failed":   {func(w *Writer) error { w.Keep(); w.Close(); return nil }, true},
		"killed":   {func(w *Writer) error { return w.file.Close() }, true},
		"torn":     {func(w *Writer) error { _, err := w.file.WriteString("half"); return err }, true},
		"expired":  {func(w *Writer) error { return os.Chtimes(w.file.Name(), expired, expired) }, false},
	} {
		j, id := &Journal{Dir: t.TempDir()}, NewID("a", "b")
		w := j.NewWriter()
		t.Cleanup(w.Close)
		w.Note(id, time.Unix(900, 0))
		w.Note(id, time.Unix(10, 0))
		if err := c.end(w); err != nil {
			t.Fatal(err)
		}
		if _, found := j.Deadline(id); !found {
			t.Errorf("%s: Deadline() found no note in memory, want one", name)
		}
		if _, found := j.Deadline(NewID("ab", "")); found {
			t.Errorf("%s: Deadline() found a note for another write, want none", name)
		}
		got, found := (&Journal{Dir: j.Dir}).Deadline(id)
		if found != c.want || found && got.Unix() != 11 {
			t.Errorf("%s: after a restart, Deadline() = %d, %t, want 11, %t", name, got.Unix(), found, c.want)
		}
	}
}

func TestLaterWritesDoNotDisplaceThoseOfAFailedTask(t *testing.T) {
	j, id := &Journal{Dir: t.TempDir()}, NewID("lost")
	j.Deadline(id)
	w := j.NewWriter()
	w.Note(id, time.Now())
	w.Keep()
	w.Close()
	for i := range 2 * maxNotes {
		j.remember(NewID(strconv.Itoa(i)), 0)
	}
	if _, found := j.Deadline(id); !found {
		t.Error("Deadline() found no note, want that of the failed task")
	}
}

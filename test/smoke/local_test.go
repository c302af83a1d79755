package smoke_test

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/fakes/memory"
)

func TestCopy(t *testing.T) {
	w := newWorld(t)
	w.run("copy", w.source, w.url)
	w.checkCopy(w.objects())

	if got := w.run("copy", w.source, w.url).Objects; got.Skipped != files || w.writes.Load() != files {
		t.Errorf("a second copy skipped %d objects after %d writes in all, want %d for both", got.Skipped, w.writes.Load(), files)
	}
	back := t.TempDir()
	w.run("copy", w.url, back)
	w.checkCopy(w.filesIn(back))
}

func TestResumeAfterKill(t *testing.T) {
	const before = 25
	w := newWorld(t)
	release := w.holdWritesAfter(before)
	first, err := w.program.Start("copy", w.source, w.url, "--yes")
	w.must(err)
	defer first.Kill()
	w.awaitHeldWrite(before)
	first.Kill()
	release()
	arrived := map[string]*memory.Object{}
	for key := range w.objects() {
		arrived[key] = w.bucket.Get(key)
	}

	if job := w.run("copy", w.source, w.url); job.Pass != 1 || job.Objects.Copied != files {
		t.Errorf("the resumed copy ended pass %d with %+v, want pass 1 with %d copied", job.Pass, job.Objects, files)
	}
	w.checkCopy(w.objects())
	for key, object := range arrived {
		if w.bucket.Get(key) != object {
			t.Errorf("the resumed copy wrote %s again", key)
		}
	}
}

func TestSync(t *testing.T) {
	w := newWorld(t)
	w.run("sync", w.source, w.url)
	w.write("d0/f07", "changed")
	w.write("new", "new")
	w.remove("d0/f08")
	// A pass keeps an object that may be newer than the pass itself. Nor do such objects count toward
	// delete.max_share, so the test lifts that limit.
	extra := *w.bucket.Get("d0/f08")
	extra.Modified = extra.Modified.Add(-time.Minute)
	w.must(w.bucket.Put(&extra, nil))

	got := w.run("sync", w.source, w.url, "--set", "delete.max_share=100%").Objects
	if got.Copied != 2 || got.Deleted != 1 || got.Skipped != files-2 {
		t.Errorf("the second sync has the counts %+v, want 2 copied, 1 deleted and %d skipped", got, files-2)
	}
	w.checkCopy(w.objects())
}

func TestMove(t *testing.T) {
	w := newWorld(t)
	w.run("move", w.source, w.url)
	w.checkCopy(w.objects())
	if left := w.filesIn(w.source); len(left) > 0 {
		t.Errorf("after the move, the source has %v, want nothing", left)
	}
}

func TestMigrate(t *testing.T) {
	w := newWorld(t)
	destination, report := t.TempDir(), filepath.Join(w.home, "migration.html")
	w.run("migrate", w.source, destination)
	w.write("late", "written before the pause")

	_, err := w.program.Run(0, "migrate", w.source, destination, "--final", "--yes", "-o", report)
	w.must(err)
	w.checkCopy(w.filesIn(destination))
	_, err = w.program.Run(0, "verify-report", report)
	w.must(err)
}

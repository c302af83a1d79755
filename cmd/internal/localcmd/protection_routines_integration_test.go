//go:build integration

package localcmd_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// quietNight runs a sync that must succeed without any output.
func quietNight(b *treetest.Bench, from, to string, flags ...string) {
	b.T.Helper()
	if out := syncWithoutLimits(b, exitcode.OK, from, to, append(flags, "--quiet")...); out != "" {
		b.T.Errorf("the sync printed %s, want nothing", out)
	}
}

// withheldNight runs a sync that must print one line, and returns the words that follow lead in it.
func withheldNight(b *treetest.Bench, code int, from, to, lead string) []string {
	b.T.Helper()
	out := syncWithoutLimits(b, code, from, to, "--quiet", "--retries=0")
	_, remedy, found := strings.Cut(out, lead)
	if !found || strings.Count(out, "\n") != 1 {
		b.T.Fatalf("the sync printed %s, want one line with %q", out, lead)
	}
	return strings.Fields(remedy)
}

func deleteFile(b *treetest.Bench, path ...string) {
	b.T.Helper()
	if err := os.Remove(filepath.Join(path...)); err != nil {
		b.T.Fatal(err)
	}
}

// moveInto moves new files with the content "only" to a directory.
func moveInto(b *treetest.Bench, dir string, names ...string) {
	b.T.Helper()
	for _, name := range names {
		writeFile(b, filepath.Join(b.Dir, "inbox", name), "only")
	}
	b.Run(exitcode.OK, "move", filepath.Join(b.Dir, "inbox"), dir, "--yes", atOnce)
}

func TestJobFromBeforeTheSwitchIsReleasedByItself(t *testing.T) {
	t.Parallel()
	b := moveBench(t)
	from, to := filepath.Join(b.Dir, "feed"), filepath.Join(b.Dst, "feed")
	for _, name := range []string{"own", "taken", "consumed"} {
		writeFile(b, filepath.Join(from, name), "monday")
	}
	quietNight(b, from, to)
	finish(b, exitcode.OK, "--exclude", "/feed/**")
	writeFile(b, filepath.Join(from, "own"), "tuesday")
	deleteFile(b, to, "consumed")
	quietNight(b, from, to)
	wantFile(b, "feed/own", "tuesday")

	writeFile(b, filepath.Join(to, "taken"), "application")
	writeFile(b, filepath.Join(to, "added"), "application")
	release := withheldNight(b, exitcode.Differs, from, to, "run brigade ")
	wantFile(b, "feed/taken", "application")
	wantFile(b, "feed/added", "application")
	b.Run(exitcode.OK, release...)
	quietNight(b, from, to)
	wantFile(b, "feed/taken", "monday")
	wantFile(b, "feed/added", "")

	writeFile(b, filepath.Join(b.Dst, "d", "1"), "application")
	withheldNight(b, exitcode.Differs, filepath.Join(b.Src, "d"), filepath.Join(b.Dst, "d"), "run brigade ")
	wantFile(b, "d/1", "application")
}

func TestMovedObjectThatWasReadBack(t *testing.T) {
	t.Parallel()
	b := moveBench(t)
	moveInto(b, b.Dst, "edited", "discarded", "reused")
	b.Write("edited", "only")
	b.Write("discarded", "only")
	quietNight(b, b.Src, b.Dst)
	b.Write("edited", "edit")
	deleteFile(b, b.Src, "discarded")
	quietNight(b, b.Src, b.Dst)
	wantFile(b, "edited", "edit")

	b.Write("discarded", "unrelated")
	b.Write("reused", "unrelated")
	flags := withheldNight(b, exitcode.Failed, b.Src, b.Dst, ", add ")
	wantFile(b, "discarded", "only")
	wantFile(b, "reused", "only")
	quietNight(b, b.Src, b.Dst, flags...)
	wantFile(b, "reused", "unrelated")
	deleteFile(b, b.Src, "reused")
	quietNight(b, b.Src, b.Dst)
	wantFile(b, "reused", "") // The moved file has left for the backup directory.
	if saved, _ := filepath.Glob(filepath.Join(b.Dst, flags[1], "*", "*")); len(saved) != 2 {
		t.Errorf("the backup directory has %q, want the two moved files", saved)
	}
}

func TestEqualSizeDoesNotEndProtection(t *testing.T) {
	t.Parallel()
	b := moveBench(t)
	moveInto(b, b.Dst, "name")
	b.Write("name", "else")
	quietNight(b, b.Src, b.Dst, "--set", "compare=size")
	b.Write("name", "longer")
	withheldNight(b, exitcode.Failed, b.Src, b.Dst, "--backup-dir")
	wantFile(b, "name", "only")
}

func TestProtectionEndsWhenTheObjectHasLeft(t *testing.T) {
	t.Parallel()
	b := moveBench(t)
	moveInto(b, b.Dst, "deleted", "again", "back/1")
	b.Run(exitcode.OK, "move", filepath.Join(b.Dst, "back"), filepath.Join(b.Dir, "desk"), "--yes", atOnce)
	for _, name := range []string{"deleted", "again"} {
		deleteFile(b, b.Dst, name)
		b.Write(name, "only")
	}
	quietNight(b, b.Src, b.Dst)
	writeFile(b, filepath.Join(b.Dst, "back", "1"), "else")
	moveInto(b, b.Dst, "again")
	deleteFile(b, b.Src, "deleted")
	deleteFile(b, b.Src, "again")
	quietNight(b, b.Src, b.Dst, "--id", "another")
	wantFile(b, "deleted", "")
	wantFile(b, "back/1", "")
	wantFile(b, "again", "only")
}

func TestMovedObjectsStayProtectedAfterAMigration(t *testing.T) {
	t.Parallel()
	b := moveBench(t)
	moveInto(b, b.Src, "kept", "expired")
	b.Run(exitcode.OK, migration(b, "--yes")...)
	deleteFile(b, b.Src, "expired")
	data := filepath.Join(b.Dir, "data")
	writeFile(b, filepath.Join(data, "new"), "x")
	quietNight(b, data, filepath.Join(b.Dir, "elsewhere")) // Meanwhile, the copy gets old enough to be deleted.
	finish(b, exitcode.OK)
	wantFile(b, "expired", "")
	quietNight(b, data, b.Dst)
	wantFile(b, "d/1", "")
	wantFile(b, "kept", "only")

	renamed := b.Dst + "-renamed"
	if err := errors.Join(os.Rename(b.Dst, renamed), os.Symlink(renamed, b.Dst)); err != nil {
		t.Fatal(err)
	}
	quietNight(b, data, renamed)
	wantFile(b, "kept", "only")
}

func TestDeletionsWaitOnlyWhileAMoveIsAtWork(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	n.Write("kept", "x")
	writeFile(n.Bench, filepath.Join(n.Dst, "stray"), "x")
	writeFile(n.Bench, filepath.Join(n.Dir, "inbox", "young"), "x")
	time.Sleep(300 * time.Millisecond) // Only then is the stray file visibly older than the move.
	n.Run(exitcode.OK, "ctl", "set", "allow_move=on")
	n.Run(exitcode.OK, "ctl", "add", filepath.Join(n.Dir, "inbox"), n.Dst, "--id", "m", "--yes",
		"--set", "move.enabled=true", "--set", "move.min_age=5m")
	n.Eventually("the move has begun", func() bool { return n.Status("m").Pass == 1 })
	n.Run(exitcode.OK, "ctl", "add", n.Src, n.Dst, "--id", "s", "--yes", "--set", "delete.mode=apply", "--set", "delete.max_share=100%")
	if out, log := n.Run(exitcode.Differs, "ctl", "status", "s", "--watch"); !strings.Contains(out+log, "at work") {
		t.Errorf("ctl status printed %s, want it to name the move as the cause", out+log)
	}
	wantFile(n.Bench, "stray", "x")

	n.Run(exitcode.OK, "ctl", "pause", "m")
	n.Run(exitcode.OK, "ctl", "run", "s")
	n.Eventually("the second pass has begun", func() bool { return n.Status("s").Pass == 2 })
	n.Run(exitcode.OK, "ctl", "status", "s", "--watch")
	wantFile(n.Bench, "stray", "")
}

func TestOnlyAMigrationExpectsTheObjectsOfApplications(t *testing.T) {
	t.Parallel()
	b := moveBench(t)
	finish(b, exitcode.OK)
	writeFile(b, filepath.Join(b.Dst, "added"), "application")
	b.Run(exitcode.OK, migration(b, "--yes")...)
	release := withheldNight(b, exitcode.Differs, b.Src, b.Dst, "run brigade ")
	wantFile(b, "added", "application")
	b.Run(exitcode.OK, release...)
	quietNight(b, b.Src, b.Dst)
	wantFile(b, "added", "")
}

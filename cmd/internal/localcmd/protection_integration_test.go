//go:build integration

package localcmd_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// writeFile writes a file as an application does.
func writeFile(b *treetest.Bench, path, content string) {
	b.T.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		b.T.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
		b.T.Fatal(err)
	}
}

// wantFile checks the content of a file at the destination. "" stands for a missing file.
func wantFile(b *treetest.Bench, name, want string) {
	b.T.Helper()
	if got, _ := os.ReadFile(filepath.Join(b.Dst, name)); string(got) != want {
		b.T.Errorf("%s at the destination has %q, want %q", name, got, want)
	}
}

// syncWithoutLimits runs a sync without limits, once the files are old enough to be deleted.
func syncWithoutLimits(b *treetest.Bench, code int, from, to string, flags ...string) (output string) {
	b.T.Helper()
	time.Sleep(300 * time.Millisecond)
	out, log := b.Run(code, append([]string{"sync", from, to, "--yes", "--set", "delete.max_share=100%"}, flags...)...)
	return out + log
}

// onlyDestination returns the one record of the local jobs.
func onlyDestination(b *treetest.Bench) client.Destination {
	b.T.Helper()
	var list client.DestinationList
	out, _ := b.Run(exitcode.OK, "ctl", "destinations", "--local", "--json")
	if err := json.Unmarshal([]byte(out), &list); err != nil || len(list.Destinations) != 1 {
		b.T.Fatalf("ctl destinations printed %s (%v), want one destination", out, err)
	}
	return list.Destinations[0]
}

func TestMovedObjectsAreProtectedFromEveryPath(t *testing.T) {
	t.Parallel()
	b := moveBench(t)
	for _, name := range []string{"2019/a/1", "2019/b/1", "2019/c/1"} {
		b.Write(name, "only")
	}
	b.Run(exitcode.OK, "move", filepath.Join(b.Src, "2019"), filepath.Join(b.Dst, "2019"), "--yes", atOnce, "--id", "m")
	b.Run(exitcode.OK, "copy", filepath.Join(b.Src, "d"), filepath.Join(b.Dir, "elsewhere"), "--id", "m", "--restart")
	writeFile(b, filepath.Join(b.Dst, "2019", "stray"), "x")
	if out := syncWithoutLimits(b, exitcode.OK, b.Src, b.Dst, "--dry-run"); strings.Contains(out, "2019/b/1") {
		t.Errorf("the dry run printed %s, want it to keep the moved files", out)
	}
	syncWithoutLimits(b, exitcode.OK, b.Src, b.Dst)
	wantFile(b, "2019/a/1", "only")
	wantFile(b, "2019/stray", "")
	b.Run(exitcode.OK, "check", b.Src, b.Dst)

	b.Run(exitcode.OK, "ctl", "destinations", "release", onlyDestination(b).ID, "--local", "--yes")
	b.Run(exitcode.OK, "ctl", "destinations", "release", onlyDestination(b).ID, "--local", "--yes", "--moved", "--path", "b/")
	b.Write("2019/b/2", "x")
	syncWithoutLimits(b, exitcode.OK, b.Src, b.Dst)
	wantFile(b, "2019/b/1", "")
	wantFile(b, "2019/c/1", "only")

	other := filepath.Join(b.Dir, "other")
	writeFile(b, filepath.Join(other, "1"), "else")
	replace := []string{"copy", other, filepath.Join(b.Dst, "2019", "c"), "--retries=0"}
	out, log := b.Run(exitcode.Failed, replace...)
	wantFile(b, "2019/c/1", "only")
	if strings.Count(out+log, "--backup-dir") != 1 {
		t.Fatalf("the copy printed %s, want it to advise --backup-dir once", out+log)
	}
	b.Run(exitcode.OK, "ctl", "destinations", "release", onlyDestination(b).ID, "--local", "--yes", "--moved", "--path", "c/1")
	b.Run(exitcode.OK, replace...)
	wantFile(b, "2019/c/1", "else")
}

func TestSwitchedDestinationBelongsToApplications(t *testing.T) {
	t.Parallel()
	b := moveBench(t)
	b.Write("logs/1", "old")
	finish(b, exitcode.OK)
	intact := useDestination(b)
	syncWithoutLimits(b, exitcode.Differs, filepath.Join(b.Src, "d"), filepath.Join(b.Dst, "d"))
	removeFromSource(b, "d/3")
	syncWithoutLimits(b, exitcode.Differs, b.Src, b.Dst)
	if _, err := os.Stat(filepath.Join(b.Dst, "d", "3")); err != nil || !intact() {
		t.Fatalf("a sync from the old source changed the switched destination (%v)", err)
	}

	// A later job from another source is one of the applications.
	from, to := filepath.Join(b.Dir, "reports"), filepath.Join(b.Dst, "reports")
	for _, name := range []string{"changes", "goes", "taken"} {
		writeFile(b, filepath.Join(from, name), "monday")
	}
	syncWithoutLimits(b, exitcode.OK, from, to)
	syncWithoutLimits(b, exitcode.OK, from, to)
	writeFile(b, filepath.Join(from, "changes"), "tuesday")
	if err := os.Remove(filepath.Join(from, "goes")); err != nil {
		t.Fatal(err)
	}
	syncWithoutLimits(b, exitcode.OK, from, to)
	wantFile(b, "reports/changes", "tuesday")
	wantFile(b, "reports/goes", "")
	writeFile(b, filepath.Join(to, "taken"), "friday")
	writeFile(b, filepath.Join(from, "taken"), "tuesday")
	syncWithoutLimits(b, exitcode.OK, from, to)
	wantFile(b, "reports/taken", "tuesday")

	// Such a job also deletes the migrated files that its source lacks.
	writeFile(b, filepath.Join(b.Dir, "logs", "2"), "new")
	syncWithoutLimits(b, exitcode.OK, filepath.Join(b.Dir, "logs"), filepath.Join(b.Dst, "logs"))
	wantFile(b, "logs/1", "")

	// A release is as narrow as its command.
	writeFile(b, filepath.Join(b.Dst, "logs", "1"), "application")
	b.Run(exitcode.OK, "migrate", filepath.Join(b.Src, "logs"), filepath.Join(b.Dst, "logs"), "--yes", "--release",
		"--set", "delete.max_share=100%")
	wantFile(b, "logs/1", "old")
	b.Run(exitcode.Differs, migration(b, "--yes")...)
	if d := onlyDestination(b); !intact() || d.ProtectedSince == nil || len(d.Released) != 1 {
		t.Errorf("after the release of logs/, the record is %+v and intact() = %t, want the rest protected", d, intact())
	}
}

func TestMigrationWithoutARecordKeepsNewerObjects(t *testing.T) {
	t.Parallel()
	b := moveBench(t)
	finish(b, exitcode.OK, "--state-dir", filepath.Join(b.Dir, "lost"))
	writeFile(b, filepath.Join(b.Dst, "d", "1"), "application")
	writeFile(b, filepath.Join(b.Dst, "added"), "application")
	time.Sleep(300 * time.Millisecond) // Only then could the pass delete the new file.
	b.Write("d/3", "late write")
	b.Run(exitcode.Differs, migration(b, "--yes")...)
	wantFile(b, "d/1", "application")
	wantFile(b, "added", "application")
	wantFile(b, "d/3", "late write")

	b.Write("d/3", "restored") // An older file replaces the job's own copy.
	if err := os.Chtimes(filepath.Join(b.Src, "d", "3"), time.Time{}, time.Now().Add(-time.Hour)); err != nil {
		t.Fatal(err)
	}
	b.Run(exitcode.Differs, migration(b, "--yes")...)
	wantFile(b, "d/3", "restored")
	finish(b, exitcode.OK, "--release")
	wantFile(b, "added", "")
	b.Run(exitcode.OK, "check", b.Src, b.Dst)
}

func TestMigrationKnowsTheCopiesOfAnotherOneFromItsSource(t *testing.T) {
	t.Parallel()
	b := moveBench(t)
	b.Run(exitcode.OK, migration(b, "--id", "other")...)
	time.Sleep(1500 * time.Millisecond) // The next copy is then later than the others, even in whole seconds.
	b.Write("d/last", "x")
	b.Run(exitcode.OK, migration(b, "--id", "other")...)
	removeFromSource(b, "d/last")
	time.Sleep(300 * time.Millisecond) // Only then may a pass delete it.
	finish(b, exitcode.OK, "--id", "final")
	wantFile(b, "d/last", "")
}

func TestRemovedMoveJobStillProtectsItsObjects(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	n.Write("2019/only", "only")
	n.Run(exitcode.OK, "ctl", "set", "allow_move=on")
	n.Run(exitcode.OK, "ctl", "add", filepath.Join(n.Src, "2019"), filepath.Join(n.Dst, "2019"), "--id", "m", "--yes",
		"--set", "move.enabled=true", "--set", "move.min_age=0s")
	n.Run(exitcode.OK, "ctl", "status", "m", "--watch")
	n.Run(exitcode.OK, "ctl", "rm", "m")
	writeFile(n.Bench, filepath.Join(n.Dst, "2019", "stray"), "x")
	time.Sleep(300 * time.Millisecond) // Only then may the pass delete it.
	n.Write("2019/later", "x")
	n.Run(exitcode.OK, "ctl", "add", n.Src, n.Dst, "--id", "s", "--yes", "--set", "delete.mode=apply", "--set", "delete.max_share=100%")
	n.Run(exitcode.OK, "ctl", "status", "s", "--watch")
	wantFile(n.Bench, "2019/only", "only")
	wantFile(n.Bench, "2019/stray", "")
}

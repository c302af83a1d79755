//go:build integration

package localcmd_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

// finalLine returns the command line that finishes the migration of a bench.
func finalLine(b *treetest.Bench, flags ...string) []string {
	return migration(b, append(flags, "--final", "--yes", "-o", filepath.Join(b.Dir, "report.html"))...)
}

func TestAdviceLeavesOutAnEarlierWave(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	const wave = "a,[1]"
	b.Write(wave+"/live", "old")
	b.Run(exitcode.OK, "migrate", filepath.Join(b.Src, wave), filepath.Join(b.Dst, wave), "--final", "--yes", "-o", filepath.Join(b.Dir, "1.html"))
	writeFile(b, filepath.Join(b.Dst, wave, "live"), "application")
	out, _ := b.Run(exitcode.Differs, finalLine(b, "--exclude", "*.tmp")...)
	followAdvice(b, out, 1)
	wantFile(b, wave+"/live", "application")
}

func TestAdviceLeavesOutAnEarlierWaveOnANode(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	n.Write("rest", "x")
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("m", "preset: migrate", `filter: {include: ["/d/**"]}`), "--yes")
	n.Reaches("m", fsm.Succeeded)
	n.Run(exitcode.OK, "ctl", "cutover", "m", "--step", "stopped", "--timeout", treetest.Patience.String())
	writeFile(n.Bench, filepath.Join(n.Dst, "d", "1"), "application")
	n.Run(exitcode.OK, "ctl", "edit", "m", "--set", "filter.include=", "--set", "filter.exclude=*.tmp")
	_, log := n.Run(exitcode.Differs, "ctl", "cutover", "m", "--step", "stopped", "--timeout", treetest.Patience.String())
	followAdvice(n.Bench, log, 2)
	wantFile(n.Bench, "d/1", "application")
	wantFile(n.Bench, "rest", "x")
}

func TestFiltersLimitCutoversAndReleases(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	for _, name := range []string{"y/changes", "y/goes", "y/stays"} {
		b.Write(name, "old")
	}
	b.Run(exitcode.OK, migration(b)...)
	finish(b, exitcode.OK, "--include", "/d/**")
	writeFile(b, filepath.Join(b.Dst, "d", "1"), "application")
	removeFromSource(b, "y/goes")
	finish(b, exitcode.OK, "--include", "/y/**")
	wantFile(b, "y/goes", "")

	mustSucceed(t, os.Remove(filepath.Join(b.Dst, "y", "stays")))
	b.Run(exitcode.Differs, migration(b, "--yes", "--include", "/y/**")...)
	wantFile(b, "y/stays", "")
	for _, filter := range [][]string{{"--include", "/y/**"}, {"--exclude", "/d/**"}} {
		b.Run(exitcode.OK, migration(b, append(filter, "--yes", "--release")...)...)
		wantFile(b, "y/stays", "old")
		b.Run(exitcode.Differs, migration(b, "--yes", "--set", "migration.keep_newer=false")...)
		wantFile(b, "d/1", "application")
	}
}

func TestReleaseEndsACutoverWithTheSameFilter(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.Write("tmp/1", "x")
	if out, _ := b.Run(exitcode.OK, finalLine(b, "--exclude", "/tmp/**")...); strings.Contains(out, "matched no keys") {
		t.Errorf("migrate printed %s, want no unmatched pattern", out)
	}
	b.Run(exitcode.OK, migration(b, "--yes", "--release", "--exclude", "/tmp/**")...)
	out, _ := b.Run(exitcode.OK, "ctl", "destinations", "--local")
	output.Contains(t, "ctl destinations", out, "no records")
}

func TestMigrationWithAnotherStateKeepsNewObjects(t *testing.T) {
	t.Parallel()
	b := moveBench(t)
	mustSucceed(t, os.Link(filepath.Join(b.Src, "d", "1"), filepath.Join(b.Src, "link")))
	writeFile(b, filepath.Join(b.Dst, "junk"), "x")
	time.Sleep(300 * time.Millisecond) // Only then may a pass delete a file.
	b.Run(exitcode.OK, migration(b, "--yes")...)
	wantFile(b, "junk", "")
	time.Sleep(1100 * time.Millisecond) // Times within a second of the first pass prove nothing.
	b.Write("late", "x")
	mustSucceed(t, os.Link(filepath.Join(b.Src, "late"), filepath.Join(b.Src, "late link")))
	b.Run(exitcode.OK, migration(b, "--yes")...)
	removeFromSource(b, "late")
	removeFromSource(b, "late link")
	time.Sleep(300 * time.Millisecond)
	b.Run(exitcode.OK, migration(b, "--yes")...)
	wantFile(b, "late", "")

	writeFile(b, filepath.Join(b.Dst, "order"), "application")
	fresh := []string{"--yes", "--state-dir", filepath.Join(b.Dir, "fresh")}
	for _, flags := range [][]string{{"--yes"}, fresh, fresh} {
		time.Sleep(300 * time.Millisecond)
		out, _ := b.Run(exitcode.Differs, migration(b, flags...)...)
		output.Contains(t, "migrate", out, "1 in conflict")
		wantFile(b, "order", "application")
	}
}

func TestFailedAttemptKeepsTheChangesOfApplications(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.Run(exitcode.OK, migration(b)...)
	finish(b, exitcode.Differs, "--min-age", "1000d")
	intact := useDestination(b)
	b.Write("d/1", "a later write at the source")
	mustSucceed(t, os.Chtimes(filepath.Join(b.Src, "d", "1"), time.Time{}, time.Now().Add(time.Minute)))
	b.Run(exitcode.Differs, migration(b, "--yes")...)
	if !intact() {
		t.Error("a pass after the failed attempt has undone a change at the destination")
	}
}

func TestAdviceAboutMovedObjects(t *testing.T) {
	t.Parallel()
	b := moveBench(t)
	cold := filepath.Join(b.Dir, "cold")
	writeFile(b, filepath.Join(cold, "kept"), "only")
	writeFile(b, filepath.Join(cold, "replaced"), "only")
	b.Run(exitcode.OK, "move", cold, filepath.Join(b.Dst, "cold"), "--yes", atOnce)
	b.Write("cold/replaced", "else")
	mustSucceed(t, os.Chtimes(filepath.Join(b.Src, "cold", "replaced"), time.Time{}, time.Now().Add(time.Minute)))
	out, _ := b.Run(exitcode.Failed, finalLine(b, "--retries=0")...)
	followAdvice(b, out, 2)
	wantFile(b, "cold/kept", "only")
	wantFile(b, "cold/replaced", "else")
}

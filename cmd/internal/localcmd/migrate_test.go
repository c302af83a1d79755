//go:build integration

package localcmd_test

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/localcmd"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// patientStop is a time scale that gives a watching run three minutes to apply its last changes.
const patientStop = 36

// migration returns the command line that migrates a bench's source and may delete everything.
func migration(b *treetest.Bench, flags ...string) []string {
	return slices.Concat([]string{"migrate", b.Src, b.Dst, "--set", "delete.max_share=100%"}, flags)
}

// finish runs a migration with --final, and checks that it writes a valid report.
func finish(b *treetest.Bench, code int, flags ...string) (result localcmd.MigrationResult) {
	b.T.Helper()
	out, _ := b.Run(code, append(migration(b, flags...), "--final", "--yes", "--json", "-o", filepath.Join(b.Dir, "report.csv"))...)
	if err := json.Unmarshal([]byte(out), &result); err != nil || result.SafeToSwitch != (code == exitcode.OK) {
		b.T.Fatalf("migrate --final printed %s (%v), want safe_to_switch only with exit code 0", out, err)
	}
	if _, err := os.Stat(result.Report); err != nil {
		b.T.Errorf("migrate --final wrote no report: %v", err)
	}
	return result
}

// useDestination does what applications do after the switch, and returns a function that reports
// whether all of it is still in place.
func useDestination(b *treetest.Bench) (intact func() bool) {
	b.T.Helper()
	changed, added, deleted := filepath.Join(b.Dst, "d", "1"), filepath.Join(b.Dst, "added"), filepath.Join(b.Dst, "d", "2")
	for _, err := range []error{os.WriteFile(changed, []byte("new"), 0o600), os.WriteFile(added, nil, 0o600), os.Remove(deleted)} {
		if err != nil {
			b.T.Fatal(err)
		}
	}
	return func() bool {
		text, _ := os.ReadFile(changed)
		_, addedErr := os.Stat(added)
		_, deletedErr := os.Stat(deleted)
		return string(text) == "new" && addedErr == nil && deletedErr != nil
	}
}

func TestMigrateWritesNothingWithoutConfirmation(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	report := filepath.Join(b.Dir, "report.html")
	for _, flags := range [][]string{
		{"--final", "-o", report}, {"--watch"}, {"--final", "--watch", "--yes"}, {"--yes", "-o", report},
		{"--final", "--yes", "-o", filepath.Join(b.Dir, "missing", "report.html")}, {"--final", "--yes", "-o", report + ".txt"},
	} {
		b.Run(exitcode.Usage, migration(b, flags...)...)
	}
	b.Run(exitcode.OK, migration(b, "--dry-run", "--final")...)
	onTerminal(b, strings.NewReader("n\n"))
	b.Run(exitcode.Fatal, migration(b)...)
	if entries, _ := os.ReadDir(b.Dst); len(entries) > 0 {
		t.Fatalf("the destination has %v, want nothing", entries)
	}
	onTerminal(b, strings.NewReader("y\n"))
	b.Run(exitcode.OK, migration(b)...)
	b.CheckCopied()
}

func TestMigrateNeedsYesToReplaceOrDelete(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.Run(exitcode.OK, "copy", b.Src, b.Dst, "--id", "other")
	b.Write("d/1", "changed")
	b.Run(exitcode.Usage, migration(b)...)
	b.Run(exitcode.OK, migration(b, "--yes")...)
	b.Write("d/1", "changed again")
	b.Run(exitcode.OK, migration(b)...)
	removeFromSource(b, "d/1")
	awaitSelected(b, 1, deleteAll...)
	b.Run(exitcode.Usage, migration(b)...)
}

func TestMigrateKeepsWhatApplicationsDoAfterFinal(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.Run(exitcode.OK, "verify-report", finish(b, exitcode.OK).Report, "--against", b.Dst)
	intact := useDestination(b)
	b.Write("late", "x")
	for _, c := range []struct {
		code int
		line []string
	}{
		{exitcode.Differs, migration(b, "--yes")},
		{exitcode.Differs, migration(b, "--yes", "--restart")},
		{exitcode.Differs, migration(b, "--yes", "--final", "-o", filepath.Join(b.Dir, "again.html"))},
		{exitcode.Differs, []string{"sync", b.Src, b.Dst, "--set", "delete.max_share=100%"}},
		{exitcode.Usage, migration(b, "--yes", "--watch")},
		{exitcode.Differs, migration(b, "--yes", "--id", "other")},
		{exitcode.Differs, []string{"migrate", filepath.Join(b.Src, "d"), filepath.Join(b.Dst, "d"), "--yes"}},
		{exitcode.Usage, migration(b, "--release")},
	} {
		b.Run(c.code, c.line...)
		if !intact() {
			t.Fatalf("%q undid a change at the destination", c.line)
		}
	}
	if _, err := os.Stat(filepath.Join(b.Dst, "late")); err != nil {
		t.Errorf("a late write to the source was not copied: %v", err)
	}
	b.Run(exitcode.OK, migration(b, "--yes", "--release")...)
	b.CheckCopied()
	b.Run(exitcode.OK, migration(b, "--yes", "--id", "other")...)
}

func TestMigrateProtectsOnlyAfterASuccessfulFinal(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.Write("bad", "x")
	b.Put = func(_ context.Context, key string) error {
		if key == "bad" {
			return &store.Error{Op: "put", Key: key, Class: store.Permanent, Err: errors.New("rejected")}
		}
		return nil
	}
	if result := finish(b, exitcode.Failed); result.Check != nil {
		t.Errorf("a check ran after the failed pass: %s", result.Check)
	}
	b.Put = nil
	b.Write("d/1", "changed after the failed pass")
	removeFromSource(b, "d/2")
	finish(b, exitcode.Differs, "--delete=off") // Only the check fails.
	b.Write("d/1", "changed after the failed check")
	finish(b, exitcode.OK)
	removeFromSource(b, "d/1")
	finish(b, exitcode.Differs)
}

func TestFinalPassDeletesAFreshCopy(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.Run(exitcode.OK, migration(b)...)
	removeFromSource(b, "d/1")
	finish(b, exitcode.OK)
}

func TestMigrateIsNotSafeIfTheCheckFindsDifferences(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.Run(exitcode.OK, migration(b)...)
	removeFromSource(b, "d/1")
	if result := finish(b, exitcode.Differs, "--delete=off"); result.Check == nil {
		t.Error("no check ran after the last pass")
	}
}

func TestMigrateGuidesACutover(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	answers := strings.NewReader("not yet\nyes\nyes\n")
	onTerminal(b, readerFunc(func(p []byte) (int, error) {
		switch answers.Len() {
		case len("yes\nyes\n"):
			b.Write("last", "x")
		case len("yes\n"):
			if _, err := os.Stat(filepath.Join(b.Dst, "last")); err != nil {
				t.Errorf("it is safe to switch, but the last write is missing: %v", err)
			}
		}
		return answers.Read(p)
	}))
	report := filepath.Join(b.Dir, "report.html")
	b.Run(exitcode.OK, migration(b, "--watch", "--yes", "-o", report)...)
	b.Run(exitcode.OK, "verify-report", report)
	intact := useDestination(b)
	b.Run(exitcode.Differs, migration(b, "--yes")...)
	if !intact() {
		t.Error("a pass after the cutover undid a change at the destination")
	}
}

func TestMigrateInterruptedWhenItIsSafeToSwitch(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.App.TimeScale = patientStop
	answers := strings.NewReader("yes\n")
	onTerminal(b, readerFunc(func(p []byte) (int, error) {
		if answers.Len() == 0 {
			b.Signals <- os.Interrupt
		}
		return answers.Read(p)
	}))
	out, log := b.Run(exitcode.OK, migration(b, "--watch", "--yes", "-o", filepath.Join(b.Dir, "report.html"))...)
	if text := out + log; strings.Contains(text, "do not switch") || !strings.Contains(text, "still safe to switch") {
		t.Errorf("the interrupted run printed %s, want it to repeat that it is safe to switch", text)
	}
	finish(b, exitcode.OK)
}

func TestClusterJobKeepsOverridesOfThePreset(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("j", "preset: migrate", "preserve: {tags: false}"), "--yes")
	n.Reaches("j", fsm.Succeeded)
	n.Run(exitcode.OK, "ctl", "edit", "j", "--set", "priority=1")
	out, _ := n.Run(exitcode.OK, "ctl", "look", "j", "--json")
	var spec struct {
		Versions string
		Preserve fsm.Preserve
		Buckets  fsm.BucketsSpec
	}
	err := json.Unmarshal([]byte(out), &spec)
	if err != nil || spec.Versions != fsm.VersionsAll || spec.Preserve.Tags || spec.Buckets.LateSettings != fsm.LateAtCutover {
		t.Errorf("ctl look printed %s (%v), want the keys of the preset, except preserve.tags", out, err)
	}
}

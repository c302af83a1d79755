//go:build integration

package localcmd_test

import (
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

var advisedCommand = regexp.MustCompile(`run this command:\n  brigade (.*)`)

// followAdvice runs the commands that a text advises. Each must succeed, and there must be at most limit.
func followAdvice(b *treetest.Bench, text string, limit int) {
	b.T.Helper()
	commands := advisedCommand.FindAllStringSubmatch(text, -1)
	if len(commands) == 0 || len(commands) > limit {
		b.T.Fatalf("the output advises %d commands, want 1 to %d:\n%s", len(commands), limit, text)
	}
	for _, command := range commands {
		b.Run(exitcode.OK, strings.Fields(strings.ReplaceAll(command[1], "'", ""))...)
	}
}

func damageCopy(b *treetest.Bench) {
	source, err := os.Stat(filepath.Join(b.Src, "d", "1"))
	mustSucceed(b.T, err)
	damaged := filepath.Join(b.Dst, "d", "1")
	mustSucceed(b.T, os.WriteFile(damaged, []byte("CONTENT 1"), 0o600), os.Chtimes(damaged, source.ModTime(), source.ModTime()))
}

// leaveOldCopy leaves a copy from two days ago, whose source has been deleted. It must be called before
// the first pass, because a migration attributes later changes at the destination to applications.
func leaveOldCopy(b *treetest.Bench) {
	old := filepath.Join(b.Dst, "d", "1")
	mustSucceed(b.T, os.MkdirAll(filepath.Dir(old), 0o755))
	mustSucceed(b.T, os.Rename(filepath.Join(b.Src, "d", "1"), old))
	mustSucceed(b.T, os.Chtimes(old, time.Time{}, time.Now().Add(-48*time.Hour)))
}

// obstacle is a state in which a migration cannot be finished.
type obstacle struct {
	set    []string              // the job's keys
	before func(*treetest.Bench) // if set, called before the first pass
	after  func(*treetest.Bench) // if set, called after the first pass
	code   int
	want   string // a part of the output
}

var obstacles = map[string]obstacle{
	"a damaged copy": {
		// With the default comparison, the last pass would replace the copy before the check.
		set:   []string{"versions=current", "compare=mtime"},
		after: damageCopy,
		code:  exitcode.Differs, want: "to copy the missing and different objects again",
	},
	"too many deletes": {
		set:   []string{"delete.max_share=1%"},
		after: func(b *treetest.Bench) { removeFromSource(b, "d/1") },
		code:  exitcode.Failed, want: "if the source is complete",
	},
	"an emptied source": {
		after: func(b *treetest.Bench) { mustSucceed(b.T, os.RemoveAll(filepath.Join(b.Src, "d"))) },
		code:  exitcode.Failed, want: "is empty; if that is right",
	},
	"a folder that never had objects": {
		before: func(b *treetest.Bench) { mustSucceed(b.T, os.RemoveAll(filepath.Join(b.Src, "d"))) },
		code:   exitcode.Differs, want: "no run has found an object",
	},
	"an age filter": {
		set:   []string{"versions=current", "filter.min_age=1h"},
		after: func(b *treetest.Bench) { b.Write("last", "x") },
		code:  exitcode.Differs, want: "an age filter may have left out",
	},
	"a maximum age": {
		set:    []string{"filter.max_age=1h", "filter.since=2020-01-01"},
		before: leaveOldCopy,
		code:   exitcode.Differs, want: "an age filter may have left out",
	},
	"no deletions": {
		set:   []string{"delete.mode=off"},
		after: func(b *treetest.Bench) { removeFromSource(b, "d/1") },
		code:  exitcode.Differs, want: "1 object exists only at the destination",
	},
	"a newer object": {
		after: func(b *treetest.Bench) {
			mustSucceed(b.T, os.WriteFile(filepath.Join(b.Dst, "d", "1"), []byte("an application's"), 0o600))
		},
		code: exitcode.Differs, want: "applications may have written",
	},
}

// arrange runs the first pass and creates the obstacle.
func (o obstacle) arrange(b *treetest.Bench, firstPass func()) {
	if o.before != nil {
		o.before(b)
	}
	firstPass()
	if o.after != nil {
		o.after(b)
	}
}

func (o obstacle) flags() (flags []string) {
	for _, assignment := range o.set {
		flags = append(flags, "--set", assignment)
	}
	return flags
}

func TestAdviceFinishesALocalMigration(t *testing.T) {
	t.Parallel()
	for name, o := range obstacles {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := treetest.NewBench(t)
			line := slices.Concat([]string{"migrate", b.Src, b.Dst, "--yes"}, o.flags())
			o.arrange(b, func() { b.Run(exitcode.OK, line...) })
			out, _ := b.Run(o.code, append(line, "--final", "-o", filepath.Join(b.Dir, "report.html"))...)
			output.Contains(t, "migrate --final", out, "NOT complete", o.want)
			records, _ := b.Run(exitcode.OK, "ctl", "destinations", "--local")
			output.Contains(t, "the record", records, "tried to finish")
			followAdvice(b, out, 1)
			b.Run(exitcode.OK, "check", b.Src, b.Dst)
		})
	}
}

func TestAdviceFinishesAMigrationOnANode(t *testing.T) {
	t.Parallel()
	for name, o := range obstacles {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := treetest.StartNode(t)
			line := slices.Concat([]string{"ctl", "add", n.JobFile("m", "preset: migrate"), "--yes"}, o.flags())
			o.arrange(n.Bench, func() {
				n.Run(exitcode.OK, line...)
				n.Reaches("m", fsm.Succeeded)
			})
			_, log := n.Run(o.code, "ctl", "cutover", "m", "--step", "stopped", "--timeout", treetest.Patience.String())
			output.Contains(t, "ctl cutover", log, o.want)
			n.Run(exitcode.Fatal, "ctl", "cutover", "m", "--step", "switched")
			followAdvice(n.Bench, log, 2)
			n.Run(exitcode.OK, "check", n.Src, n.Dst)
			report := filepath.Join(n.Dir, "report.csv")
			n.Run(exitcode.OK, "ctl", "cutover", "m", "--step", "switched", "-o", report)
			n.Run(exitcode.OK, "verify-report", report)
			if j := n.Status("m"); !j.Protected {
				t.Errorf("after the cutover, the job is %+v, want it to be protected", j)
			}
		})
	}
}

func TestWatchingMigrationChecksBeforeTheSwitch(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("m", "preset: migrate", "watch: {source: webhook}"), "--yes")
	n.Run(exitcode.OK, "ctl", "cutover", "m", "--step", "wait")
	damageCopy(n.Bench)
	n.Run(exitcode.OK, "ctl", "cutover", "m", "--step", "stopped", "--timeout", treetest.Patience.String())
	n.CheckCopied() // The last pass has no evidence for the altered copy, so it compares the content.
	if check := n.Status(fsm.CheckID("m")); check.Objects.Found < 10 {
		t.Errorf("the check found %d objects, want at least 10", check.Objects.Found)
	}
}

func TestFinishedTrialJobMustNotKeepDeletedObjects(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	n.Run(exitcode.OK, "ctl", "add", filepath.Join(n.Src, "d")+"/", filepath.Join(n.Dst, "d")+"/", "--id", "trial", "--yes")
	n.Reaches("trial", fsm.Succeeded)
	n.Run(exitcode.OK, "ctl", "add", filepath.Join(n.Src, "d")+"/", filepath.Join(n.Dst, "d")+"/", "--id", "second", "--yes")
	n.Reaches("second", fsm.Succeeded)
	removeFromSource(n.Bench, "d/1")
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("m", "preset: migrate", "migration: {check: false}"), "--yes")
	n.Reaches("m", fsm.Succeeded)
	aged(t)
	_, log := n.Run(exitcode.Differs, "ctl", "cutover", "m", "--step", "stopped", "--timeout", treetest.Patience.String())
	followAdvice(n.Bench, log, 3)
	n.Run(exitcode.OK, "check", n.Src, n.Dst)
}

func TestAdviceAtAProtectedDestination(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.Write("rest", "x")
	report := filepath.Join(b.Dir, "report.html")
	b.Run(exitcode.OK, "migrate", filepath.Join(b.Src, "d"), filepath.Join(b.Dst, "d"), "--final", "--yes", "-o", report)
	intact := useDestination(b)
	mustSucceed(t, os.Remove(filepath.Join(b.Dst, "added")))
	out, _ := b.Run(exitcode.Differs, migration(b, "--final", "--yes", "-o", report)...)
	followAdvice(b, out, 1)
	mustSucceed(t, os.WriteFile(filepath.Join(b.Dst, "added"), nil, 0o600))
	if !intact() {
		t.Fatalf("the second wave has undone a change in the first, after this advice:\n%s", out)
	}
	out, _ = b.Run(exitcode.Differs, "copy", b.Src, b.Dst, "--id", "plain")
	output.Contains(t, "the copy", out, "applications may have written", "may be overwritten or deleted")
	followAdvice(b, out, 2)
	b.Run(exitcode.OK, "check", b.Src, b.Dst, "--one-way")
}

func TestMigrationGoesBackAndForwardAgain(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	finish(b, exitcode.OK)
	useDestination(b)
	final := []string{"--final", "--yes", "--set", "delete.max_share=100%", "-o", filepath.Join(b.Dir, "report.html")}
	b.Run(exitcode.OK, append([]string{"migrate", b.Dst, b.Src}, final...)...)
	b.Write("d/1", "changed after going back")
	removeFromSource(b, "added")
	out, _ := b.Run(exitcode.Differs, append([]string{"migrate", b.Src, b.Dst}, final...)...)
	followAdvice(b, out, 1)
	b.Run(exitcode.OK, "check", b.Src, b.Dst)
}

func TestCutoverAdvisesAboutASourceThatWasDrained(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("m", "preset: migrate", "watch: {source: webhook}"), "--yes")
	n.Run(exitcode.OK, "ctl", "cutover", "m", "--step", "wait")
	mustSucceed(t, os.RemoveAll(filepath.Join(n.Src, "d")))
	n.App.In = strings.NewReader("d/0\nd/1\nd/2\nd/3\nd/4\nd/5\nd/6\nd/7\nd/8\nd/9\n")
	n.Run(exitcode.OK, "ctl", "changes", "m", "-")
	var edit string
	n.Eventually("the job has a remedy", func() bool {
		if r := n.Status("m").Remedy; r != nil {
			edit = r.Commands[0]
		}
		return edit != ""
	})
	n.Run(exitcode.OK, strings.Fields(edit)[1:]...)
	n.Run(exitcode.OK, "ctl", "cutover", "m", "--step", "stopped", "--timeout", treetest.Patience.String())
	n.Run(exitcode.OK, "check", n.Src, n.Dst)
}

func TestMigrationWithoutItsKeysResumes(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.Run(exitcode.Fatal, migration(b, "--set", "migration.check=false", "--set", "migration.keep_newer=false", "--stop-after", "objects=4")...)
	_, log := b.Run(exitcode.OK, migration(b)...)
	output.Contains(t, "the next run", log, "resuming pass 1")
}

func TestGuidedCutoverEndsAtADamagedCopy(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	// With the default comparison, the pass would replace the copy before the check.
	const current, byTime = "--set=versions=current", "--set=compare=mtime"
	b.Run(exitcode.OK, migration(b, current, byTime)...)
	damageCopy(b)
	onTerminal(b, strings.NewReader("yes\n"))
	out, _ := b.Run(exitcode.Differs, migration(b, current, byTime, "--watch", "--yes", "-o", filepath.Join(b.Dir, "report.html"))...)
	output.Contains(t, "migrate --watch", out, "NOT complete", "to copy the missing and different objects again")
}

// interrupter is a terminal on which the user presses Ctrl-C at the first advice about stopping writes.
type interrupter struct {
	io.Writer
	signals chan<- os.Signal
}

func (w interrupter) Write(p []byte) (int, error) {
	if text := string(p); strings.Contains(text, "Do not stop writes") || strings.Contains(text, "When you are ready") {
		w.signals <- os.Interrupt
	}
	return w.Writer.Write(p)
}

func TestGuidedCutoverDoesNotAskDespiteAnObstacle(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.App.TimeScale, b.Src = patientStop, t.TempDir()
	onTerminal(b, strings.NewReader(""))
	b.App.Err = interrupter{b.App.Err, b.Signals}
	_, log := b.Run(exitcode.OK, migration(b, "--watch", "--yes", "-o", filepath.Join(b.Dir, "report.html"))...)
	output.Contains(t, "migrate --watch", log, "Do not stop writes", "no run has found an object", "migration.allow_empty=true")
	if strings.Contains(log, "When you are ready") {
		t.Errorf("migrate --watch printed %s, want no request to stop writes", log)
	}
}

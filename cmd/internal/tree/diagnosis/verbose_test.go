//go:build integration

// Package diagnosis_test tests -v, the logging flags, --dump, profiles and queries of local jobs through
// the command line.
package diagnosis_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/cmd/internal/localcmd"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func readFile(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile(name)
	must(t, err)
	return string(data)
}

// failKey makes every write of a key fail permanently.
func failKey(b *treetest.Bench, key string) {
	b.Put = func(_ context.Context, written string) error {
		if written != key {
			return nil
		}
		return &store.Error{Op: "put", Key: key, Class: store.Permanent, Err: errors.New("no room for this name")}
	}
}

var objectLine = regexp.MustCompile(`(?m)^([a-z]+) {2,}(\S+)  \d+ B`)

// wantLines checks the actions and keys of the lines that -v printed.
func wantLines(t *testing.T, text string, want ...string) {
	t.Helper()
	var got []string
	for _, m := range objectLine.FindAllStringSubmatch(text, -1) {
		if strings.Contains(m[2], "/") { // the report's table has no keys
			got = append(got, m[1]+" "+m[2])
		}
	}
	if diff := cmp.Diff(slices.Sorted(slices.Values(want)), slices.Sorted(slices.Values(got))); diff != "" {
		t.Errorf("lines of -v (-want +got):\n%s\noutput:\n%s", diff, text)
	}
}

// each returns the lines for the keys d/from to d/to-1.
func each(action string, from, to int) (lines []string) {
	for i := from; i < to; i++ {
		lines = append(lines, fmt.Sprintf("%s d/%d", action, i))
	}
	return lines
}

// awaitDeletable waits until a pass would select n objects for deletion. It spares those that were
// written just before it began.
func awaitDeletable(t *testing.T, b *treetest.Bench, n int64) {
	t.Helper()
	(&treetest.Node{Bench: b}).Eventually("the objects are old enough to be deleted", func() bool {
		out, _ := b.Run(exitcode.OK, "import", "--dry-run", "--delete", "--json", b.Src, b.Dst)
		var p struct{ Delete struct{ Objects int64 } }
		must(t, json.Unmarshal([]byte(out), &p))
		return p.Delete.Objects == n
	})
}

func TestVerbosePrintsEachChange(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	failKey(b, "d/9")
	out, _ := b.Run(exitcode.Failed, "import", "-v", b.Src, b.Dst)
	wantLines(t, out, append(each("copied", 0, 9), "failed d/9")...)

	b.Put = nil
	must(t, os.Remove(filepath.Join(b.Src, "d/0")))
	awaitDeletable(t, b, 1)
	out, _ = b.Run(exitcode.OK, "import", "-v", "--delete", "--set", "delete.max_share=50%", "--quiet", b.Src, b.Dst)
	wantLines(t, out, "copied d/9", "deleted d/0")

	out, _ = b.Run(exitcode.OK, "import", "-vv", "--exclude", "d/1", b.Src, b.Dst)
	wantLines(t, out, append(each("skipped", 2, 10), "filtered d/1")...)
}

func TestVerbosePrintsEachDifference(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.Run(exitcode.OK, "import", b.Src, b.Dst)
	b.Write("d/1", "longer than before")
	b.Write("d/new", "x")
	must(t, os.Remove(filepath.Join(b.Src, "d/0")))
	out, _ := b.Run(exitcode.Differs, "import", "--type", "verify", "-v", b.Src, b.Dst)
	wantLines(t, out, "extra d/0", "differs d/1", "missing d/new")
}

func TestVerboseDryRunListsEveryKey(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	must(t, os.MkdirAll(filepath.Join(b.Dst, "old"), 0o700))
	want := each("copy", 0, 30)
	for i := range 30 {
		b.Write(fmt.Sprint("d/", i), "x")
		must(t, os.WriteFile(filepath.Join(b.Dst, "old", fmt.Sprint(i)), nil, 0o600))
		want = append(want, fmt.Sprint("delete old/", i))
	}
	awaitDeletable(t, b, 30)
	out, _ := b.Run(exitcode.OK, "import", "--dry-run", "--delete", b.Src, b.Dst)
	output.Contains(t, "the dry run", out, "and 10 more; -n -v lists them all")

	out, _ = b.Run(exitcode.OK, "import", "--dry-run", "--delete", "-v", b.Src, b.Dst)
	wantLines(t, out, want...)
	if strings.Count(out, " d/0 ") != 1 || strings.Contains(out, " more") {
		t.Errorf("the summary repeats the list:\n%s", out)
	}
	out, _ = b.Run(exitcode.OK, "plan", "--set", "delete.mode=apply", "-v", b.Src, b.Dst)
	wantLines(t, out, want...)
}

func TestVerboseLeavesJSONIntact(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	for _, c := range []struct{ flag, action string }{{"--dry-run", "copy"}, {"--yes", "copied"}} {
		out, errs := b.Run(exitcode.OK, "import", "-v", "--json", c.flag, b.Src, b.Dst)
		if !json.Valid([]byte(out)) {
			t.Errorf("stdout with %s is not one JSON document:\n%s", c.flag, out)
		}
		var got []string
		for text := range strings.Lines(errs) {
			var line localcmd.TrailLine
			must(t, json.Unmarshal([]byte(text), &line))
			got = append(got, line.Action+" "+line.Key)
		}
		if slices.Sort(got); !slices.Equal(got, each(c.action, 0, 10)) {
			t.Errorf("stderr with %s has the lines %q, want %s for d/0 to d/9", c.flag, got, c.action)
		}
	}
}

func TestVerboseEscapesKeys(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	if os.WriteFile(filepath.Join(b.Src, "a\x1b[2J\nb"), nil, 0o600) != nil {
		t.Skip("this file system does not allow control characters in names")
	}
	out, errs := b.Run(exitcode.OK, "import", "-v", b.Src, b.Dst)
	if strings.Contains(out+errs, "\x1b") || !strings.Contains(out, `[2J\nb`) {
		t.Errorf("output = %q, want the key with its control characters escaped", out+errs)
	}
}

func TestLinesAppearAboveTheBar(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.App.Terminals.Out, b.App.Terminals.Err, b.App.Out = true, true, &b.Stderr
	b.Put = func(ctx context.Context, _ string) error {
		for !strings.Contains(b.Stderr.String(), " objects") && ctx.Err() == nil { // wait for the bar
			time.Sleep(time.Millisecond)
		}
		return nil
	}
	_, shown := b.Run(exitcode.OK, "import", "-v", b.Src, b.Dst)
	// Apply the sequences that erase the bar, as a terminal would.
	screen := regexp.MustCompile(`[^\n]*\n\x1b\[1A\x1b\[J`)
	for screen.MatchString(shown) {
		at := screen.FindStringIndex(shown)
		shown = shown[:at[0]] + shown[at[1]:]
	}
	wantLines(t, shown, each("copied", 0, 10)...)
	if strings.Contains(shown, "of 10 objects") {
		t.Errorf("a bar remains on the screen:\n%s", shown)
	}
}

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
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// sourceOf returns a bench with the real providers, whose source holds only the given files.
func sourceOf(t *testing.T, names ...string) *treetest.Bench {
	t.Helper()
	b := treetest.NewBench(t)
	b.App.Stores = job.Providers()
	removeFromSource(b, "d")
	for _, name := range names {
		b.Write(name, "text")
	}
	return b
}

// importWith imports the bench's source and returns all output.
func importWith(b *treetest.Bench, code int, flags ...string) string {
	b.T.Helper()
	stdout, stderr := b.Run(code, append([]string{"import", b.Src, b.Dst}, flags...)...)
	return stdout + stderr
}

func setAge(b *treetest.Bench, name string, age time.Duration) {
	b.T.Helper()
	if err := os.Chtimes(filepath.Join(b.Src, name), time.Time{}, time.Now().Add(-age)); err != nil {
		b.T.Fatal(err)
	}
}

func wantText(t *testing.T, got string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(got, part) {
			t.Errorf("the output does not contain %q:\n%s", part, got)
		}
	}
}

func TestLaterPatternFlagsWin(t *testing.T) {
	t.Parallel()
	b := sourceOf(t, "a.txt", "b.log", "s/c.txt", "s/keep/d/e.txt")
	if out := importWith(b, exitcode.OK, "-qy", "--exclude", "*", "--include", "*.txt", "--exclude", "s/*", "--include", "s/keep/*"); out != "" {
		t.Errorf("the output is %q, want none", out)
	}
	wantTree(b, "a.txt", "s", "s/keep", "s/keep/d", "s/keep/d/e.txt")
}

func TestSizeAndAgeLimitsNeverDelete(t *testing.T) {
	t.Parallel()
	b := sourceOf(t, "gone", "gone-old", "grown", "kept", "old", "young")
	for name, hours := range map[string]time.Duration{"gone": 2, "gone-old": 99, "grown": 2, "kept": 2, "old": 2, "young": 2} {
		setAge(b, name, hours*time.Hour)
	}
	importWith(b, exitcode.OK)
	removeFromSource(b, "gone", "gone-old")
	b.Write("grown", strings.Repeat("x", 1025))
	b.Write("new", strings.Repeat("x", 1024))
	b.Write("young", "changed")
	for name, hours := range map[string]time.Duration{"grown": 2, "new": 2, "old": 99} {
		setAge(b, name, hours*time.Hour)
	}
	flags := []string{"--max-size", "1K", "--min-age", "1h", "--max-age", "1d", "--delete", "--set", "delete.max_share=100%"}
	awaitSelected(b, 1, flags...)
	wantText(t, importWith(b, exitcode.OK, flags...), "above the maximum size of 1024 B", "below the minimum age", "above the maximum age")
	wantTree(b, "gone-old", "grown", "kept", "new", "old", "young")
	importWith(b, exitcode.OK, "--type", "verify", "--max-size", "1K", "--min-age", "1h", "--max-age", "1d")
}

func TestLaterPassCopiesWhatWasTooYoung(t *testing.T) {
	t.Parallel()
	b := sourceOf(t, "first", "young")
	setAge(b, "first", 2*time.Hour)
	setAge(b, "young", 30*time.Minute)
	importWith(b, exitcode.OK, "--since", "3h", "--min-age", "1h")
	wantTree(b, "first")
	// The file is older than --since and was present in the first pass, but that pass left it out.
	importWith(b, exitcode.OK, "--since", "1m", "--min-age", "1s")
	wantTree(b, "first", "young")
}

func TestPatternAndNameFiles(t *testing.T) {
	t.Parallel()
	b := sourceOf(t, "a.txt", "b.log", "c.txt", "d.txt")
	excludes := filepath.Join(b.Dir, "excludes")
	treetest.Rewrite(t, excludes, "\ufeff# logs\r\n\r\n*.log\r\n")
	const names = "; names\r\n/a.txt\r\nb.log\r\n./c.txt \r\na.txt\r\n"
	flags := []string{"--files-from", "-", "--exclude-from", excludes}
	b.App.In = strings.NewReader(names)
	wantText(t, importWith(b, exitcode.OK, append(flags, "-n")...), "2 objects, 8 B would be copied")
	b.App.In = strings.NewReader(names)
	importWith(b, exitcode.OK, flags...)
	wantTree(b, "a.txt", "c.txt")
}

func TestFlagMistakes(t *testing.T) {
	t.Parallel()
	b := sourceOf(t, "a")
	for flags, want := range map[string]string{
		"--bwlimit 1M --bandwidth 1M":       "--bandwidth and --bwlimit",
		"--transfers 2 --concurrency 2":     "--concurrency and --transfers",
		"-c --compare size":                 "--checksum conflicts with --compare size",
		"-c --type verify --verify size":    "--checksum conflicts with --verify size",
		"--transfers 0":                     "flag --transfers: 0 is out of range",
		"-l -L":                             "--links and --copy-links conflict",
		"--links follow":                    "write --links=follow",
		"--min-age 2d --max-age 1d":         "no object would be selected",
		"--min-size 2KiB --max-size 1K":     "no object would be selected",
		"--max-age 1d12h":                   "not a valid age",
		"--include-from -":                  "standard input has no patterns",
		"--exclude-from - --include-from -": "already reads standard input",
		"--exclude-from absent":             "read absent: ",
		"--exclude -n":                      "followed by --dry-run",
	} {
		b.App.In = strings.NewReader("# nothing\n")
		b.Stderr.Reset()
		wantText(t, importWith(b, exitcode.Usage, strings.Fields(flags)...), want)
	}
}

func TestReportNamesFlagsForLinksAndEmptyDirectories(t *testing.T) {
	t.Parallel()
	b := sourceOf(t, "f", "void/x")
	removeFromSource(b, "void/x")
	if err := os.Symlink("f", filepath.Join(b.Src, "l")); err != nil {
		t.Skipf("cannot create a symbolic link: %v", err)
	}
	hints := []string{"--links", "links=keep", "--empty-dirs", "empty_dirs=true"}
	wantText(t, importWith(b, exitcode.OK, "-n"), hints...)
	forecast, _ := b.Run(exitcode.OK, "plan", b.Src, b.Dst, "--max-age", "1d", "--transfers", "4", "--bwlimit", "1024")
	wantText(t, forecast, hints...)
	wantText(t, importWith(b, exitcode.OK), hints...)
	if out := importWith(b, exitcode.OK, "-l", "--exclude", "void/"); strings.Contains(out, "--links") || strings.Contains(out, "--empty-dirs") {
		t.Errorf("the report suggests a flag although nothing selected was skipped:\n%s", out)
	}
	importWith(b, exitcode.OK, "--links", "--empty-dirs")
	wantTree(b, "f", "l", "void")
	if target, err := os.Readlink(filepath.Join(b.Dst, "l")); target != "f" {
		t.Errorf("the copied link points to %q, %v, want f", target, err)
	}
}

func TestFilterFlagsOfCtlAdd(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	for _, name := range []string{"d/1", "d/2", "d/3"} {
		setAge(n.Bench, name, 2*time.Hour)
	}
	n.App.In = strings.NewReader("d/0\nd/1\nd/2\n")
	stdout, stderr := n.Run(exitcode.OK, "ctl", "add", n.Src, n.Dst, "-qy", "--id", "aged", "--files-from", "-", "--min-age", "1h",
		"--max-size", "1K", "--bwlimit", "512", "--set", "filter.rules=exclude d/**,include {0,1,3}")
	if stdout+stderr != "" {
		t.Errorf("the output is %q, want none", stdout+stderr)
	}
	n.Reaches("aged", fsm.Succeeded)
	wantTree(n.Bench, "d", "d/1")
	n.Run(exitcode.OK, "ctl", "edit", "aged", "--set", "filter.min_age=off")
	shown, _ := n.Run(exitcode.OK, "ctl", "look", "aged", "--json")
	wantText(t, shown, `"rules":["exclude d/**","include {0,1,3}"],"max_size":1024,"keys_from":"standard input"`, `"bandwidth":"512K"`)
}

//go:build integration

package localcmd_test

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

// diverged returns a bench whose source has lost "gone", changed "changed" and gained "new" since it was copied.
func diverged(t *testing.T) *treetest.Bench {
	if runtime.GOOS == "windows" {
		t.Skip("nothing is deleted from its disks")
	}
	b := treetest.NewBench(t)
	b.Write("gone", "gone")
	b.Write("changed", "changed")
	b.Run(exitcode.OK, "import", b.Src, b.Dst)
	if err := os.Remove(filepath.Join(b.Src, "gone")); err != nil {
		t.Fatal(err)
	}
	planned(b)
	b.Write("changed", "another version")
	b.Write("new", "new")
	return b
}

func TestDryRunPredictsDeletes(t *testing.T) {
	t.Parallel()
	b := diverged(t)
	flags := []string{b.Src, b.Dst, "--set", "delete.mode=apply", "--set", "delete.trash=.t"}
	var refusal string
	for _, verb := range [][]string{{"import", "--dry-run"}, {"plan"}} {
		run := func(more ...string) string {
			out, _ := b.Run(exitcode.OK, append(append(verb, flags...), more...)...)
			return out
		}
		output.Contains(t, "within bounds", run("--set", "delete.max_share=100%"), "1 object, 4 B would be deleted:\n  gone\n", "backed up")
		output.Contains(t, "JSON", run("--json"), `"delete":`, `"gone"`, `"refused":`)
		out := run()
		output.Contains(t, "beyond bounds", out, "the pass would delete nothing (1 of ", "  gone\n")
		if strings.Contains(out, "backed up") {
			t.Errorf("nothing would be saved: %s", out)
		}
		_, refusal, _ = strings.Cut(out, "delete nothing (")
		refusal, _, _ = strings.Cut(refusal, ")")
	}
	out, _ := b.Run(exitcode.Failed, append([]string{"import"}, flags...)...)
	output.Contains(t, "the run", out, "nothing was deleted: "+refusal)
	out, _ = b.Run(exitcode.OK, "import", t.TempDir(), b.Dst, "--delete", "--dry-run")
	output.Contains(t, "empty source", out, "would delete nothing (the job selects no objects at the source")
}

func TestRestoreFromBackup(t *testing.T) {
	t.Parallel()
	b := diverged(t)
	b.Run(exitcode.OK, "import", b.Src, b.Dst, "--delete", "--set", "delete.max_share=100%", "--backup-dir", ".old")
	saved, _ := filepath.Glob(filepath.Join(b.Dst, ".old", "*"))
	if len(saved) != 1 {
		t.Fatalf("saved in %q", saved)
	}
	for _, args := range [][]string{
		{saved[0], b.Dst, "--delete"}, {saved[0], saved[0]}, {saved[0], filepath.Join(saved[0], "x")}, {filepath.Dir(saved[0]), b.Dst},
		{saved[0] + "/..", b.Dst}, {saved[0], b.Dst, "--backup-dir", ".old/" + filepath.Base(saved[0])},
	} {
		b.Run(exitcode.Usage, append([]string{"import"}, args...)...)
	}
	b.Run(exitcode.OK, "import", saved[0], b.Dst, "--backup-dir", ".old")
	for _, path := range []string{b.Dst + "/gone", b.Dst + "/changed", b.Dst + "/new", saved[0] + "/gone", saved[0] + "/changed"} {
		if text, err := os.ReadFile(path); string(text) != filepath.Base(path) {
			t.Errorf("ReadFile(%s) = %q, %v; want the file's base name", path, text, err)
		}
	}
}

// TestBackupFolderShadowsSource: no filter of the user's left these objects out, so the report must not sound complete.
func TestBackupFolderShadowsSource(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.Write("old/letter", "text")
	args := []string{"import", b.Src, b.Dst, "--backup-dir", "old"}
	out, _ := b.Run(exitcode.OK, append(args, "--dry-run")...)
	output.Contains(t, "dry run", out, "1 of the filtered objects would be written into the trash or backup directory")
	out, _ = b.Run(exitcode.OK, args...)
	output.Contains(t, "report", out, "finished, but 1 object was not copied")
	out, _ = b.Run(exitcode.OK, append(args, "--exclude", "old/**")...)
	output.Contains(t, "excluded", out, "finished, nothing to copy", "excluded by")
}

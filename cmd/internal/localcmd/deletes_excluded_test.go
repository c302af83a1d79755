//go:build integration

package localcmd_test

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/file"
)

// mirrored returns a bench whose source holds only the given files, which have been copied.
func mirrored(t *testing.T, names ...string) *treetest.Bench {
	t.Helper()
	b := treetest.NewBench(t)
	disks := b.App.Stores["file"]
	disks.Open, disks.Options = file.Open, file.Options()
	b.App.Stores = store.Registry{"file": disks}
	removeFromSource(b, "d")
	for _, name := range names {
		b.Write(name, "text")
	}
	b.Run(exitcode.OK, "import", b.Src, b.Dst)
	return b
}

func removeFromSource(b *treetest.Bench, names ...string) {
	b.T.Helper()
	for _, name := range names {
		if err := os.RemoveAll(filepath.Join(b.Src, name)); err != nil {
			b.T.Fatal(err)
		}
	}
}

// awaitSelected waits until n objects are old enough for a pass with these flags to delete them.
func awaitSelected(b *treetest.Bench, n int64, flags ...string) {
	b.T.Helper()
	for end := time.Now().Add(treetest.Patience); dryRun(b, flags...).Delete.Objects != n; time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			b.T.Fatalf("a dry run with %q selects %+v, want %d objects", flags, dryRun(b, flags...).Delete, n)
		}
	}
}

// wantTree checks the files and directories at the destination, apart from those in the trash.
func wantTree(b *treetest.Bench, want ...string) {
	b.T.Helper()
	var got []string
	err := fs.WalkDir(os.DirFS(b.Dst), ".", func(name string, _ fs.DirEntry, err error) error {
		if name != "." && !strings.HasPrefix(name, "trash/") {
			got = append(got, name)
		}
		return err
	})
	if err != nil || !slices.Equal(got, want) {
		b.T.Errorf("the destination has %q, %v, want %q", got, err, want)
	}
}

func TestDeleteExcluded(t *testing.T) {
	t.Parallel()
	b := mirrored(t, "a.txt", "b.log", "cache/deep/c", "gone.log")
	removeFromSource(b, "gone.log")
	line := []string{"import", b.Src, b.Dst, "--exclude", "*.log", "--exclude", "cache/", "--delete-excluded", "--prune-dirs", "--trash", "trash"}
	awaitSelected(b, 3, slices.Concat(line[3:], deleteAll)...)

	out, _ := b.Run(exitcode.OK, append(line, "--delete=plan")...)
	output.Contains(t, "plan", out, "3 excluded or only at the destination, and selected for deletion")
	held := b.Document(exitcode.Failed, append(line, "--delete")...)
	b.CheckReason(held, reasoncode.DeleteLimit)
	output.Contains(t, "the reason", held.Reason, "3 of 4", "delete.max_share")
	out, _ = b.Run(exitcode.Failed, slices.Concat(line, deleteAll, []string{"--include", "*.typo"})...)
	output.Contains(t, "nothing selected", out, "nothing was deleted")
	wantTree(b, "a.txt", "b.log", "cache", "cache/deep", "cache/deep/c", "gone.log")

	out, _ = b.Run(exitcode.OK, slices.Concat(line, deleteAll)...)
	output.Contains(t, "report", out, "3 deleted at the destination (excluded, or not at the source)")
	b.Run(exitcode.OK, slices.Concat(line, deleteAll)...) // The excluded files in the trash stay.
	wantTree(b, "a.txt", "trash")
	wantFiles(b, "text", "trash/*/b.log", "trash/*/cache/deep/c", "trash/*/gone.log")
}

func TestDeleteExcludedJudgesSizeAndAgeAtTheSource(t *testing.T) {
	t.Parallel()
	b := mirrored(t, "aged", "grown", "kept")
	b.Write("grown", "much more text")
	old := time.Now().Add(-48 * time.Hour)
	if err := os.Chtimes(filepath.Join(b.Src, "aged"), old, old); err != nil {
		t.Fatal(err)
	}
	flags := append([]string{"--delete-excluded", "--max-size", "10B"}, deleteAll...)
	awaitSelected(b, 2, append(flags, "--max-age", "1d")...)
	if d := dryRun(b, append(flags, "--since", "24h")...).Delete; d.Objects != 1 {
		t.Errorf("a dry run with --since selects %+v, want only the object that grew", d)
	}
	b.Run(exitcode.OK, append([]string{"import", b.Src, b.Dst, "--max-age", "1d"}, flags...)...)
	wantTree(b, "kept")
}

func TestDeleteExcludedRejectsDoubtfulCommandLines(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	for want, flags := range map[string][]string{
		"requires delete.mode": nil,
		"ambiguous pattern":    {"--delete", "--include", "*.{jpg, png}"},
	} {
		_, stderr := b.Run(exitcode.Usage, append([]string{"import", b.Src, b.Dst, "--delete-excluded"}, flags...)...)
		output.Contains(t, "error", stderr, want)
	}
	_, stderr := b.Run(exitcode.OK, "import", b.Src, b.Dst, "--delete", "--delete-excluded", "--min-size", "1", "--min-size", "2")
	output.Contains(t, "warning", stderr, "deletions will be listed but not carried out")
}

func TestPruneDirs(t *testing.T) {
	t.Parallel()
	for option, stays := range map[string][]string{"": nil, "?empty_dirs=true": {"hollow"}} {
		t.Run(option, func(t *testing.T) {
			t.Parallel()
			names := []string{"a", "half/x", "hollow/x", "kept/x", "kept/y"}
			for i := range 40 { // Many workers empty sibling directories at the same time.
				names = append(names, fmt.Sprintf("gone/%d/%d/x", i%4, i))
			}
			b := mirrored(t, names...)
			if err := os.Mkdir(filepath.Join(b.Dst, "half", "empty"), 0o755); err != nil {
				t.Fatal(err)
			}
			removeFromSource(b, "gone", "half", "hollow/x", "kept/x")
			awaitSelected(b, 43, deleteAll...)
			b.Run(exitcode.OK, append([]string{"import", "file://" + filepath.ToSlash(b.Src) + option, b.Dst, "--prune-dirs"}, deleteAll...)...)
			wantTree(b, slices.Concat([]string{"a", "half", "half/empty"}, stays, []string{"kept", "kept/y"})...)
		})
	}
}

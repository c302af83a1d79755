//go:build integration && unix

package localcmd_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

func TestMoveWithinAFileSystemKeepsTheFile(t *testing.T) {
	t.Parallel()
	b := moveBench(t)
	files := map[string]os.FileInfo{}
	b.Write("new", "new")
	b.Write("dir/linked", "linked")
	mustSucceed(t, os.Link(filepath.Join(b.Src, "dir/linked"), filepath.Join(b.Src, "second name")))
	for _, name := range []string{"new", "dir/linked", "second name"} {
		files[name], _ = os.Stat(filepath.Join(b.Src, name))
	}
	b.Run(exitcode.OK, "move", b.Src, b.Dst, atOnce, "--yes")
	wantAtSource(b, "the move", 0)
	for name, was := range files {
		if now, err := os.Stat(filepath.Join(b.Dst, name)); err != nil || !os.SameFile(was, now) {
			t.Errorf("%q is another file at the destination (error: %v), want the source's", name, err)
		}
	}
	b.Run(exitcode.OK, "check", b.Src, b.Dst)
	mustSucceed(t, os.WriteFile(filepath.Join(b.Dst, "new"), []byte("NEW"), 0o644))
	b.Run(exitcode.Differs, "check", b.Src, b.Dst)
}

// TestKeptFileSharesNothingWithItsCopy has a file that turns out not to be movable after it was hashed.
func TestKeptFileSharesNothingWithItsCopy(t *testing.T) {
	t.Parallel()
	b := moveBench(t)
	b.Write("private/f", "text")
	// The copy's directory is open, so the file would lose its privacy.
	open, err := os.MkdirTemp("", "open")
	mustSucceed(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(open) })
	source, copied := filepath.Join(b.Src, "private", "f"), filepath.Join(open, "private", "f")
	mustSucceed(t, os.Chmod(filepath.Dir(source), 0o700), os.Chmod(source, 0o644), os.Mkdir(filepath.Dir(copied), 0o755),
		os.Chmod(filepath.Dir(copied), 0o755), os.Chmod(open, 0o755))
	if info, err := os.Stat(os.TempDir()); err != nil || info.Mode()&0o001 == 0 {
		t.Skip("the temporary directory is private")
	}
	b.Run(exitcode.Failed, "move", b.Src, open, atOnce, "--yes")
	mustSucceed(t, os.WriteFile(source, []byte("rewritten"), 0o644))
	if got, err := os.ReadFile(copied); string(got) != "text" {
		t.Errorf("after a write to the source, the copy holds %q (error: %v), want its own content", got, err)
	}
}

func TestMoveHonorsRcloneFlagsForEmptyDirectories(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		flags          []string
		stays, arrives bool
	}{
		{[]string{"--delete-empty-src-dirs"}, false, false},
		{[]string{"--create-empty-src-dirs"}, true, true},
		{[]string{"--create-empty-src-dirs", "--delete-empty-src-dirs"}, false, true},
	} {
		b := moveBench(t)
		b.Write("film/f", "text")
		mustSucceed(t, os.Mkdir(filepath.Join(b.Src, "film", "subtitles"), 0o755))
		b.Run(exitcode.OK, append([]string{"move", b.Src, b.Dst, atOnce, "--yes", "--patterns=rclone"}, c.flags...)...)
		left, _ := os.ReadDir(b.Src)
		_, errSource := os.Stat(filepath.Join(b.Src, "film", "subtitles"))
		_, errCopy := os.Stat(filepath.Join(b.Dst, "film", "subtitles"))
		if (errSource == nil) != c.stays || (len(left) > 0) != c.stays || (errCopy == nil) != c.arrives {
			t.Errorf("with %q, the source has %v and the directory has the errors %v and %v, want that it stays: %v, arrives: %v",
				c.flags, left, errSource, errCopy, c.stays, c.arrives)
		}
	}
}

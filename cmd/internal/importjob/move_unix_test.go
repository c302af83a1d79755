//go:build integration && unix

package importjob_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/bucketbrigade/brigade/internal/exitcode"
)

func TestMoveWithinAFileSystemKeepsTheFile(t *testing.T) {
	t.Parallel()
	b := moveBench(t)
	files := map[string]os.FileInfo{}
	for _, name := range []string{"new", "linked before a crash", "replacing"} {
		b.Write(name, name)
		files[name], _ = os.Stat(filepath.Join(b.Src, name))
	}
	mustSucceed(t, os.MkdirAll(b.Dst, 0o755), os.WriteFile(filepath.Join(b.Dst, "replacing"), []byte("old"), 0o644),
		os.Link(filepath.Join(b.Src, "linked before a crash"), filepath.Join(b.Dst, "linked before a crash")))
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

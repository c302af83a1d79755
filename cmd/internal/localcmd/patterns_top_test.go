//go:build integration

package localcmd_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

func TestAnyDepthWarnsOnlyIfRcloneWouldKeep(t *testing.T) {
	t.Parallel()
	const sync, jpg = "sync SRC DST --set delete.max_share=100% ", " --include **/*.jpg "
	for _, c := range []struct {
		line, file   string
		warns, stays bool
	}{
		{sync + jpg, "DST/logo.jpg", true, false},
		{sync + jpg + "--quiet", "DST/logo.jpg", true, false},
		{sync + jpg + "--dry-run", "DST/logo.jpg", true, true},
		{sync + "--include **/album/**", "DST/album/x", true, false},
		{sync + jpg, "DST/album/x.jpg", false, false},
		{sync + jpg, "DST/logo.png", false, true},
		{sync + jpg, "SRC/logo.jpg", false, true},
		{sync + jpg + "--include /logo.*", "DST/logo.jpg", false, false},
		{sync + jpg + "--delete-excluded", "DST/logo.jpg", false, false},
		{sync + jpg + "--patterns brigade", "DST/logo.jpg", false, false},
		{sync + jpg + "--patterns rclone", "DST/logo.jpg", false, true},
		{"move SRC DST --move-min-age 0s" + jpg, "SRC/logo.jpg", true, false},
		{"move SRC DST --move-min-age 0s --dry-run" + jpg, "SRC/logo.jpg", true, true},
		{"move SRC DST --move-min-age 0s" + jpg, "SRC/album/x.jpg", false, false},
		{"rm SRC --set delete.max_share=100%" + jpg, "SRC/logo.jpg", true, false},
		{"rm SRC --set delete.max_share=100%" + jpg, "SRC/album/x.jpg", false, false},
	} {
		t.Run(c.file, func(t *testing.T) {
			t.Parallel()
			b := treetest.NewBench(t)
			expand, old := strings.NewReplacer("SRC", b.Src, "DST", b.Dst).Replace, time.Now().Add(-time.Hour)
			for _, name := range []string{expand("SRC/album/1.jpg"), expand(c.file)} {
				err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, nil, 0o600), os.Chtimes(name, old, old))
				if err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(300 * time.Millisecond) // A pass keeps the files that were created just before it.
			_, log := b.Run(exitcode.OK, strings.Fields(expand(c.line))...)
			_, err := os.Stat(expand(c.file))
			if warns, stays := strings.Contains(log, "top level"), err == nil; warns != c.warns || stays != c.stays {
				t.Errorf("%s with %s: warns, stays = %v, %v, want %v, %v\n%s", c.line, c.file, warns, stays, c.warns, c.stays, log)
			}
		})
	}
}

//go:build integration

package localcmd_test

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/needs"
)

// TestPurgeKeepsTheLimitsAtAMountPoint uses a bind mount, which is on the same device as its parent.
func TestPurgeKeepsTheLimitsAtAMountPoint(t *testing.T) {
	needs.WithMounts(t, func(t *testing.T) {
		b := sourceOf(t, "day1/a", "day2/a")
		link := filepath.Join(b.Dir, "link")
		err := errors.Join(os.Mkdir(b.Dst, 0o755), os.Symlink(b.Dst, link), syscall.Mount(b.Src, b.Dst, "", syscall.MS_BIND, ""))
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = syscall.Unmount(b.Dst, syscall.MNT_DETACH) }() // The namespace ends anyway.
		for _, top := range []string{b.Dst, b.Dst + "//", link + "/", filepath.Dir(b.Dst)} {
			_, stderr := b.Run(exitcode.Failed, "purge", top)
			wantText(t, stderr, "mount point")
		}
		wantOutput(b, "", "purge", filepath.Join(b.Dst, "day1"), "--quiet")
		checkKeys(b, b.Dst, "day2/a")
	})
}

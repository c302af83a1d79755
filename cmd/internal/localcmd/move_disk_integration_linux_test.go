//go:build integration

package localcmd_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/test/output"
)

func TestMoveNeedsOnlyTheReserveOfItsState(t *testing.T) {
	t.Parallel()
	needs.WithMounts(t, func(t *testing.T) {
		b, disk := mirrored(t), t.TempDir()
		mustSucceed(t, syscall.Mount("tmpfs", disk, "tmpfs", 0, "size=40m"))
		defer syscall.Unmount(disk, syscall.MNT_DETACH)
		move := []string{"move", b.Src, b.Dst, "--move-min-age", "0s", "--state-dir", filepath.Join(disk, "state")}
		b.Write("0", "text")
		output.Contains(t, "the error", oneLine(b, exitcode.Fatal, move...), disk, "needs 64 MiB", "free some space")
		_, err := os.Stat(filepath.Join(b.Src, "0"))
		mustSucceed(t, err, syscall.Mount("", disk, "", syscall.MS_REMOUNT, "size=100m"))
		for _, name := range []string{"1", "2"} {
			b.Write(name, "text")
			b.Run(exitcode.OK, move...)
		}
		wantTree(b, "0", "1", "2")
	})
}

func TestMoveTakesReplacedObjectsAlong(t *testing.T) {
	t.Parallel()
	b := mirrored(t)
	cold := filepath.Join(b.Dir, "cold")
	for day := 1; day <= 4; day++ {
		b.Write("db", strings.Repeat("x", day))
		b.Run(exitcode.OK, "move", b.Src, b.Dst, "--move-min-age", "0s")
		if day%2 == 0 {
			b.Run(exitcode.OK, "move", b.Dst, cold, "--move-min-age", "0s", "--prune-dirs")
			wantTree(b)
		}
	}
	if saved, err := filepath.Glob(cold + "/.brigade-replaced/*/db"); len(saved) != 3 {
		t.Errorf("the saved versions are %q, %v; want 3", saved, err)
	}
	b.Run(exitcode.OK, "check", b.Dst, cold)

	b.Write("old/mine", "text")
	line := oneLine(b, exitcode.OK, "move", b.Src, b.Dst, "--backup-dir", "old")
	output.Contains(t, "the warning", line, "1 object was not moved")
}

func TestMoveByRootKeepsTheOwnersOfDirectories(t *testing.T) {
	t.Parallel()
	needs.Root(t, "only root can change owners")
	for want, flags := range map[uint32][]string{1234: nil, 0: {"--accept-loss", "all"}} {
		b := mirrored(t)
		b.Write("private/f", "text")
		for _, name := range []string{"", "private", "private/f"} {
			mustSucceed(t, os.Chown(filepath.Join(b.Src, name), 1234, 1234), os.Chmod(filepath.Join(b.Src, name), 0o750))
		}
		to := filepath.Join(b.Dir, fmt.Sprint("new", want))
		b.Run(exitcode.OK, append([]string{"move", b.Src, to, "--move-min-age", "0s"}, flags...)...)
		for _, name := range []string{"", "private"} {
			var st syscall.Stat_t
			if err := syscall.Stat(filepath.Join(to, name), &st); err != nil || st.Uid != want {
				t.Errorf("with %q, directory %q belongs to %d (%v), want %d", flags, name, st.Uid, err, want)
			}
		}
	}
}

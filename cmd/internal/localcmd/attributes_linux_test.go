//go:build integration

package localcmd_test

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/xattr"
)

const keepOwner = "--set=preserve.owner=true"

// Replacing one name of a file changes the ctime that its other names show.
func TestEveryNameOfALinkedCopyIsReplaced(t *testing.T) {
	for _, flag := range []string{"--update", "--backup-dir=old"} {
		t.Run(flag, func(t *testing.T) {
			const names = 24
			b := realStoresBench(t)
			b.Write("0", "text")
			for i := 1; i < names; i++ {
				linkNames(t, b.Src, "0", fmt.Sprint(i))
			}
			copyLinks(b)
			attrs := store.Xattrs{xattr.AccessACL: aclFor(1234)}
			setXattrs(t, filepath.Join(b.Src, "0"), attrs)
			wantCounts(t, b, 0, objectCounts{"copied": names}, "copy", b.Src, b.Dst, keepXattrs, flag)
			for i := range names {
				wantXattrs(t, filepath.Join(b.Dst, fmt.Sprint(i)), attrs)
			}
		})
	}
}

func TestChangedXattrsPassThroughTwoBuckets(t *testing.T) {
	b := realStoresBench(t)
	b.Write("file", "x")
	mustSucceed(t, os.Mkdir(filepath.Join(b.Src, "empty"), 0o755))
	_, first := seededBucket(t, "")
	_, second := seededBucket(t, "")
	hops := [][2]string{{b.Src, first}, {first, second}, {second, b.Dst}}
	for round, value := range []string{"old", "new"} {
		want := map[string]store.Xattrs{
			"file":  {xattr.AccessACL: aclFor(uint32(1234 + round))},
			"empty": {"user.k": value, xattr.DefaultACL: aclFor(uint32(1234 + round))},
		}
		for name, attrs := range want {
			setXattrs(t, filepath.Join(b.Src, name), attrs)
		}
		for _, hop := range hops {
			run := func(command string, code int, counts objectCounts) {
				t.Helper()
				args := []string{command, hop[0], hop[1], keepXattrs}
				if hop[0] == b.Src {
					args = append(args, "--empty-dirs")
				}
				wantCounts(t, b, code, counts, args...)
			}
			if round > 0 {
				run("check", 4, objectCounts{"failed": 2})
			}
			run("copy", 0, objectCounts{"copied": 2})
			run("copy", 0, objectCounts{"copied": 0})
			run("check", 0, objectCounts{"failed": 0})
		}
		for name, attrs := range want {
			wantXattrs(t, filepath.Join(b.Dst, name), attrs)
		}
	}
}

func TestMergingKeepsTheAttributesOfProtectedFiles(t *testing.T) {
	for name, change := range map[string]func(t *testing.T, path string){
		"mode":  func(t *testing.T, path string) { mustSucceed(t, os.Chmod(path, 0o640)) },
		"xattr": func(t *testing.T, path string) { setXattrs(t, path, store.Xattrs{"user.mine": "1"}) },
	} {
		for _, flag := range []string{"--compare=missing", "--backup-dir=old"} {
			t.Run(name+flag, func(t *testing.T) {
				b := snapshots(t)
				importWith(b, 0, "--id", "nas")
				change(t, filepath.Join(b.Dst, "wed/f"))
				if d := copyLinks(b, flag); d.Objects.Lossy == 0 {
					t.Errorf("the pass has the objects %+v, want a loss", d.Objects)
				}
				if os.SameFile(lstat(t, b.Dst, "mon/f"), lstat(t, b.Dst, "wed/f")) {
					t.Error("the two copies were merged, want each to keep its attributes")
				}
			})
		}
	}
}

func TestSeparatedNameGetsItsOwnOwner(t *testing.T) {
	needs.Root(t, "only root can change the owner of a file")
	b := sourceOf(t, "a", "b")
	mtime := lstat(t, b.Src, "a").ModTime()
	mustSucceed(t, os.Chtimes(filepath.Join(b.Src, "b"), mtime, mtime), os.Chown(filepath.Join(b.Src, "b"), 5, 5))
	linkNames(t, b.Src, "b", "c")
	copyLinks(b, keepOwner)
	mustSucceed(t, os.Remove(filepath.Join(b.Dst, "b")), os.Remove(filepath.Join(b.Dst, "c")))
	linkNames(t, b.Dst, "a", "b", "c")
	copyLinks(b, keepOwner, "--backup-dir=old")
	wantLinks(b, "b c")
	for name, want := range map[string]uint32{"a": 0, "b": 5} {
		if got := lstat(t, b.Dst, name).Sys().(*syscall.Stat_t).Uid; got != want {
			t.Errorf("%s belongs to the user %d, want %d", name, got, want)
		}
	}
}

// This test can fail only without root privileges.
func TestOwnFilesDoNotLoseTheirOwner(t *testing.T) {
	b := realStoresBench(t)
	b.Write("dir/a", "x")
	wantCounts(t, b, 0, objectCounts{"copied": 1, "lossy": 0}, "copy", b.Src, b.Dst, keepOwner)
}

//go:build integration

package localcmd_test

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"testing"
	"time"

	fusefs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/test/slowfs"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// The tests with a slowfs are not parallel, because a process that forks while it serves its own
// open files may deadlock.

// benchOnNAS returns a bench whose source and destination are in one mount with a long cache. The
// server has them in the directories src and dst below behind.
func benchOnNAS(t *testing.T, fill func(src string)) (b *treetest.Bench, nas *slowfs.FS, behind string) {
	t.Helper()
	b, behind = treetest.NewBench(t), t.TempDir()
	fill(filepath.Join(behind, "src"))
	nas = slowfs.New(t, behind, slowfs.Options{Cache: time.Hour})
	b.Src, b.Dst = filepath.Join(nas.Dir, "src"), filepath.Join(nas.Dir, "dst")
	return b, nas, behind
}

const plainDirs, plainFiles = 12, 400

// fillPlain writes plainFiles files in plainDirs directories, and two names of one more file.
func fillPlain(t *testing.T, root string) {
	t.Helper()
	for i := range plainFiles {
		dir := filepath.Join(root, fmt.Sprint(i%plainDirs))
		mustSucceed(t, errors.Join(os.MkdirAll(dir, 0o755), writeShared(filepath.Join(dir, fmt.Sprint(i)), "text"[:i%5])))
	}
	mustSucceed(t, errors.Join(writeShared(root+"/0/twin", "twin"), os.Link(root+"/0/twin", root+"/1/twin")))
}

func TestUnchangedLastPassWalksTwiceAndOpensNoFile(t *testing.T) {
	b, nas, _ := benchOnNAS(t, func(src string) { fillPlain(t, src) })
	migrateTwice(b)
	b.Run(exitcode.OK, append(migration(b), "--yes")...) // A pass that skips a file must hand its evidence on.
	src, err := b.Open(t.Context(), store.Config{Location: store.Location{Scheme: "file", Path: b.Src + "/"}, Role: store.RoleSource})
	mustSucceed(t, err)
	nas.TakeStats()
	mustSucceed(t, errors.Join(transfer.Walk(t.Context(), src, func(*store.Object) error { return nil }), src.Close()))
	oneWalk := nas.TakeStats().Calls["readdir"]

	finish(b, exitcode.OK)
	stats := nas.TakeStats()
	const walks = 5 // Two of each side, and less than one more for the checks of the two roots.
	if got, most := stats.Calls["readdir"], walks*oneWalk; got > most {
		t.Errorf("migrate --final read directories in %d calls, want at most %d for two walks of each side", got, most)
	}
	if stats.Calls["open"]+stats.Calls["create"] > 0 || stats.Total() > 8*plainFiles {
		t.Errorf("migrate --final made the calls %v, want no open or create, and at most 8 calls per file", stats.Calls)
	}
}

// changesInPlace returns the changes that give no name another inode. FUSE keeps a cached name
// until it expires, whereas NFS drops it when its directory has changed.
func changesInPlace(changes map[string]treeChange) map[string]treeChange {
	changes = maps.Clone(changes)
	for _, name := range []string{"replaced file", "link target", "equal files become one", "hard link becomes a file"} {
		delete(changes, name)
	}
	return changes
}

func TestLastPassCopiesChangesThatTheCacheHides(t *testing.T) {
	changes := changesInPlace(allChanges())
	delete(changes, "deleted file") // Its cached name would prevent the deletion, and the check would fail.
	b, _, behind := benchOnNAS(t, func(src string) { fillShare(t, src, changes) })
	migrateTwice(b)
	mustSucceed(t, applyChanges(behind+"/src", changes))
	finish(b, exitcode.OK)
	checkEqualTrees(t, behind+"/src", behind+"/dst")
}

func TestCheckFindsChangesThatTheCacheHides(t *testing.T) {
	changes := maps.Clone(contentChanges)
	maps.Copy(changes, inodeChanges)
	changes = changesInPlace(changes)
	for _, side := range []string{"src", "dst"} {
		t.Run(side, func(t *testing.T) {
			b, _, behind := benchOnNAS(t, func(src string) { fillShare(t, src, changes) })
			migrateTwice(b)
			checkFindsChanges(b, filepath.Join(behind, side), changes)
		})
	}
}

func TestLastPassOpensTheFilesOfASourceThatCannotBeProbed(t *testing.T) {
	b, nas, _ := benchOnNAS(t, func(src string) { fillPlain(t, src) })
	b.Dst = filepath.Join(b.Dir, "dst")
	migrateTwice(b)
	finish(b, exitcode.OK)
	calls := nas.TakeStats().Calls
	if calls["create"]+calls["setattr"]+calls["setxattr"] > 0 {
		t.Errorf("the source got the calls %v, want no write", calls)
	}
	b.Run(exitcode.OK, append(migration(b), "--yes")...)
	if got := nas.TakeStats().Calls["listxattr"]; got < plainFiles {
		t.Errorf("a pass listed attributes %d times, want at least once for each of %d files", got, plainFiles)
	}
}

// frozenCtimes is a file system that reports the same ctime for all files, whatever happens to
// them.
type frozenCtimes struct{ fuse.RawFileSystem }

func freeze(a *fuse.Attr, status fuse.Status) fuse.Status {
	a.Ctime, a.Ctimensec = uint64(shareTime.Unix()), 1
	return status
}

func (f frozenCtimes) Lookup(stop <-chan struct{}, in *fuse.InHeader, name string, out *fuse.EntryOut) fuse.Status {
	return freeze(&out.Attr, f.RawFileSystem.Lookup(stop, in, name, out))
}

func (f frozenCtimes) GetAttr(stop <-chan struct{}, in *fuse.GetAttrIn, out *fuse.AttrOut) fuse.Status {
	return freeze(&out.Attr, f.RawFileSystem.GetAttr(stop, in, out))
}

func TestLastPassCopiesChangesThatNoCtimeShows(t *testing.T) {
	needs.Root(t, "it mounts a FUSE file system")
	b, behind, mount := treetest.NewBench(t), t.TempDir(), t.TempDir()
	changes := map[string]treeChange{"attribute": contentChanges["changed attribute"], "mode": inodeChanges["mode"]}
	fillShare(t, behind+"/src", changes)
	root, err := fusefs.NewLoopbackRoot(behind)
	mustSucceed(t, err)
	server, err := fuse.NewServer(frozenCtimes{fusefs.NewNodeFS(root, &fusefs.Options{})}, mount, &fuse.MountOptions{DirectMount: true})
	mustSucceed(t, err)
	go server.Serve()
	t.Cleanup(func() { mustSucceed(t, server.Unmount()) })
	mustSucceed(t, server.WaitMount())

	b.Src, b.Dst = mount+"/src", mount+"/dst"
	migrateTwice(b)
	mustSucceed(t, applyChanges(behind+"/src", changes))
	finish(b, exitcode.OK)
	checkEqualTrees(t, behind+"/src", behind+"/dst")
}

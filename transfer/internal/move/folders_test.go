package move

import (
	"context"
	"os"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// marker adds a folder marker and its copy.
func marker(key string) step {
	return func(s *scene) {
		s.from.add(&store.Object{Key: key, Kind: store.KindDir})
		s.to.add(&store.Object{Key: key, Kind: store.KindDir})
	}
}

func sourceObject(key string) step {
	return func(s *scene) { s.from.add(&store.Object{Key: key, Size: 1}) }
}

func pruning(s *scene) { s.Options.PruneDirs = true }

func TestOnlyEmptyFoldersAreRemoved(t *testing.T) {
	const none = "src.delete=0"
	checkMoves(t, folder, []moveCase{
		{"empty", sourceObject("e"), moved, "src.delete=1"},
		{"not empty", sourceObject("d/k"), stays, none + " src.list=1 src.find=1"},
		{"filled at the last moment", before("src.list#2", sourceObject("d/k")), stays, none + " src.find=1"},
		{"unordered", func(s *scene) { s.from.able.Order = store.OrderNone }, stays, none},
		{"costly listings", func(s *scene) { s.from.able.ListsByKeys = false }, stays, none},
		{"the listing fails", failing("src.list", errPermanent), "injected", none},
		{"the deletion fails", failing("src.delete", errPermanent), "injected", ""},
		{"the server keeps it", fact("ignores deletions"), stays, ""},
		{"the lease is lost", fact("fenced"), aborted, none},
		{"a directory", fromDisk, moved, "src.rmdir=1"},
		{"a directory with a file", all(fromDisk, sourceObject("d/k")), stays, ""},
		{"directories are kept", all(fromDisk, func(s *scene) { s.Options.EmptyDirs = KeepEmptyDirs }), stays, ""},
	})
	uncopied := func(s *scene) { s.to.drop("d/e/") }
	checkMoves(t, all(folder, marker("d/e/")), []moveCase{
		{"inner markers", all(marker("d/e/f/"), marker("d/g/")), moved, "src.delete=4"},
		{"an object in an inner folder", sourceObject("d/e/k"), stays, none},
		{"an object beside it", sourceObject("d/k"), stays, "src.delete=1"},
		{"not in the key list", func(s *scene) { s.Listed = true }, stays, none},
		{"not copied", uncopied, stays, none},
		{"handed off", all(uncopied, handoff), moved, ""},
		{"an unknown copy", all(handoff, failing("dst.find#2", errPermanent)), "injected", none},
		{"an unknown marker", failing("src.find#2", errPermanent), "injected", none},
		{"forbidden", before("src.list", forbidden), stays, none},
		{"a lossy copy", before("losses#2", losing("tag: no")), stays, none},
		{"removed during its check", failing("losses#2", errMissing), stays, "src.list=2 losses=2"},
		{"unknown losses", failing("losses#2", errPermanent), "injected", none},
		{"removed by its own task", before("src.find#2", func(s *scene) { s.from.drop("d/e/") }), moved, "src.delete=1"},
	})
	checkMoves(t, named("d/"), []moveCase{
		{"a marker with content", ordinary, moved, "src.ifMatch:source=1"},
		{"a marker with content and keys", sourceObject("d/k"), "not empty", none},
	})
}

func TestEmptiedParentsArePruned(t *testing.T) {
	otherOwners := func(s *scene) { s.from.place, s.to.place, s.from.status.Owner.UID = ".", ".", os.Geteuid()+5 }
	checkMoves(t, all(named("d/e/k"), fromDisk), []moveCase{
		{"not asked for", ordinary, moved, "src.rmdir=0"},
		{"up to the root", pruning, moved, "src.rmdir=2"},
		{"up to a file", all(pruning, sourceObject("d/e/other")), moved, "src.rmdir=1"},
		{"the object is kept", all(pruning, forbidden), "forbidden", "src.rmdir=0"},
		{"the folder stays", all(pruning, folder, named("d/e/"), sourceObject("d/e/k")), stays, "src.rmdir=1"},
		{"a failure", all(pruning, failing("src.rmdir", errPermanent)), moved, ""},
		{"canceled", all(pruning, sourceGone, failing("src.rmdir", context.Canceled)), aborted, ""},
		{"the owner would be lost", all(pruning, toDisk, otherOwners), moved, "src.rmdir=0"},
		{"a bucket has no owners", all(pruning, otherOwners), moved, "src.rmdir=2"},
		{"already removed", all(pruning, toDisk, func(s *scene) { s.to.place = "." }), moved, "src.rmdir=2"},
	})
	checkMoves(t, pruning, []moveCase{
		{"a pass moves markers itself", marker("d/"), moved, "src.delete=1"},
		{"between passes", all(marker("d/"), follower), moved, "src.delete=2"},
		{"a marker with content", all(sourceObject("d/"), handoff, follower), moved, "src.delete=1"},
	})
	for calls, change := range map[string]step{"src.rmdir=1": ordinary, "src.rmdir=0": forbidden} {
		s := newScene(fromDisk, change)
		if err := s.PruneDir(t.Context(), s, "empty/"); err != nil {
			t.Errorf("PruneDir() = %v, want nil", err)
		}
		s.wantCalls(t, calls)
	}
}

package transfer

import (
	"context"
	"io/fs"
	"os"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/internal/move"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// ownedFiles is a disk whose files all have the given status, or are missing if it is nil.
type ownedFiles struct {
	*memStore
	store.FileSystem
	status *store.FileStatus
}

func (ownedFiles) OpenDir(string) (*os.File, error) { return nil, fs.ErrNotExist }

func (f ownedFiles) Status(string) (store.FileStatus, error) {
	if f.status == nil {
		return store.FileStatus{}, fs.ErrNotExist
	}
	return *f.status, nil
}

func TestMoveComparesTheModesOfFiles(t *testing.T) {
	type x = *extraScene
	mode := func(m fs.FileMode) *store.FileStatus { return &store.FileStatus{Mode: m} }
	handoff := func(s x) { s.job.Move.Handoff = true }
	for name, c := range map[string]struct {
		file, copied *store.FileStatus
		change       extraStep
		lost         bool
	}{
		"equal":                {mode(0o700), mode(0o700), nil, false},
		"no longer executable": {mode(0o700), mode(0o600), handoff, true},
		"a link":               {mode(0o700), mode(0o600), listedAs(store.KindSymlink), false},
		"a missing copy":       {mode(0o700), nil, nil, true},
		"a copy that is taken": {mode(0o700), nil, handoff, false},
		"a missing file":       {nil, mode(0o644), nil, false},
	} {
		s, run := newExtraScene(t, x.moves, c.change, func(s x) {
			s.job.Source, s.job.Destination = ownedFiles{memStore: s.src, status: c.file}, ownedFiles{memStore: s.dst, status: c.copied}
		})
		if got := newCopier(*run.taskEnv, *s.o, nil, nil).meta.lostAccess(); (len(got) > 0) != c.lost {
			t.Errorf("%s: lostAccess() = %v, want a loss: %t", name, got, c.lost)
		}
	}
}

// renamingDisk reports whether a file could be renamed into it.
type renamingDisk struct {
	*memStore
	store.FileMover
	can bool
}

func (d renamingDisk) PrepareRename(context.Context, store.Source, string) bool { return d.can }

func TestOnlyFilesThatMayLeaveAreRenamed(t *testing.T) {
	type x = *extraScene
	renames := func(can bool) extraStep {
		return func(s x) { s.job.Destination = renamingDisk{memStore: s.dst, can: can} }
	}
	for name, change := range map[string]extraStep{
		"":                    renames(true),
		"a bucket":            nil,
		"another file system": renames(false),
		"a protected key":     inOrder(renames(true), func(s x) { s.job.Filter.Protect = []string{"k"} }),
	} {
		s, run := newExtraScene(t, x.moves, x.backAtSource, change)
		done, err := newCopier(*run.taskEnv, s.src.listed(extraKey), nil, nil).planRename(t.Context())
		if err != nil || done != (name == "") {
			t.Errorf("%q: planRename() = %t, %v; want %t", name, done, err, name == "")
		}
	}
}

func TestEmptyDirectoriesAreRemovedOnlyOnRequest(t *testing.T) {
	for m, want := range map[*Move]bool{nil: false, {}: false, {MoveOptions: MoveOptions{EmptyDirs: move.DeleteEmptyDirs}}: true} {
		if got := m.takeEmptyDir("d/"); got != want {
			t.Errorf("takeEmptyDir() = %t, want %t", got, want)
		}
	}
}

package transfer

import (
	"context"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/internal/move"
	"github.com/bucketbrigade/brigade/transfer/internal/objectcopy"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// renamingDisk reports whether a file could be renamed into it.
type renamingDisk struct {
	*memstore.Store
	store.FileMover
	can bool
}

func (d renamingDisk) PrepareRename(context.Context, store.Source, string) bool { return d.can }

func TestOnlyFilesThatMayLeaveAreRenamed(t *testing.T) {
	type x = *extraScene
	renames := func(can bool) extraStep {
		return func(s x) { s.job.Destination = renamingDisk{Store: s.dst, can: can} }
	}
	for name, change := range map[string]extraStep{
		"":                    renames(true),
		"a bucket":            nil,
		"another file system": renames(false),
		"a protected key":     inOrder(renames(true), func(s x) { s.job.Filter.Protect = []string{"k"} }),
		"copy":                inOrder(renames(true), func(s x) { s.job.Move = nil }),
		"handoff":             inOrder(renames(true), func(s x) { s.job.Move.Handoff = true }),
		"move task":           inOrder(renames(true), func(s x) { s.task.Move = true }),
		"the name is taken":   renames(true),
	} {
		s, run := newExtraScene(t, x.moves, x.backAtSource, change)
		req := objectcopy.Request{Source: new(s.src.Listed(extraKey)), MayRename: run.mayLeaveToRename(extraKey)}
		if name == "the name is taken" {
			req.Existing = s.o
		}
		res, _ := objectcopy.Copy(t.Context(), run.copyEnv(), req)
		if renamed := res.How == move.HowRenamed; res.Err != nil || renamed != (name == "") {
			t.Errorf("%q: Copy() leaves the file to be renamed: %t, %v; want %t", name, renamed, res.Err, name == "")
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

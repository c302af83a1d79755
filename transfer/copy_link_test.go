package transfer

import (
	"cmp"
	"context"
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/hardlink"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestIsExactNewCopy(t *testing.T) {
	for name, c := range map[string]struct {
		res  Result
		want bool
	}{
		"copied":          {Result{Outcome: record.Copied}, true},
		"failed":          {Result{Outcome: record.Failed}, false},
		"already there":   {Result{Outcome: record.Copied, Found: true}, false},
		"the source grew": {Result{Outcome: record.Copied, Grew: true}, false},
	} {
		if got := isExactNewCopy(&c.res); got != c.want {
			t.Errorf("%s: isExactNewCopy() = %t, want %t", name, got, c.want)
		}
	}
}

// oneFileDisk is a file system in which every key names one file, and every symbolic link leads to
// it.
type oneFileDisk struct {
	*memstore.Store
	store.FileSystem
	id  store.FileID
	err error
}

func (d oneFileDisk) Status(string) (store.FileStatus, error) {
	return store.FileStatus{ID: d.id, Links: 2}, d.err
}
func (d oneFileDisk) LinkTargets(string) []store.FileID { return []store.FileID{d.id} }

func TestReplacesOwnTarget(t *testing.T) {
	disk, other := oneFileDisk{id: store.FileID{Inode: 1}}, oneFileDisk{id: store.FileID{Inode: 2}}
	for name, c := range map[string]struct {
		kind     store.Kind
		from, to store.Destination
		want     bool
	}{
		"a link to its copy":     {store.KindSymlink, disk, disk, true},
		"a link to another file": {store.KindSymlink, disk, other, false},
		"a file":                 {store.KindObject, disk, disk, false},
		"no copy":                {store.KindSymlink, disk, oneFileDisk{id: disk.id, err: errInScene}, false},
		"no file IDs":            {store.KindSymlink, oneFileDisk{}, oneFileDisk{}, false},
		"from a bucket":          {store.KindSymlink, memstore.New(), disk, false},
		"to a bucket":            {store.KindSymlink, disk, memstore.New(), false},
	} {
		job := &Job{Stores: Stores{Source: c.from, Destination: c.to}}
		if got := job.replacesOwnTarget(&store.Object{Key: "k", Kind: c.kind}); got != c.want {
			t.Errorf("%s: replacesOwnTarget() = %t, want %t", name, got, c.want)
		}
	}
}

func (d oneFileDisk) Link(_ context.Context, _ string, _ store.FileStatus, _ string, opts store.PutOptions) (store.Object, error) {
	return store.Object{}, cmp.Or(d.err, opts.BeforeCommit())
}

func TestWhichEntriesTakeTurns(t *testing.T) {
	disks := func(s *scene) {
		s.job.Source, s.job.Destination = oneFileDisk{Store: s.sides[theSrc].mem}, oneFileDisk{Store: s.sides[theDst].mem}
	}
	sceneRows{
		{"a file with two names", disks, true},
		{"a symbolic link", given(disks, theSrc.isLink), false},
		{"an object in a bucket", nil, false},
	}.check(t, nil, func(s *scene) any {
		it := s.item()
		turn, err := it.worker.enterLinks(s.ctx, it, new(hardlink.Tracker))
		return valueOr(turn != nil, err)
	})
}

func TestWhatTheNextNameInherits(t *testing.T) {
	link, mtime, xattr := store.Loss{What: "hard link"}, store.Loss{What: "mtime"}, store.Loss{What: "xattr"}
	for _, grew := range []bool{false, true} {
		var tracker hardlink.Tracker
		first, _ := tracker.Enter(t.Context(), nil, oneFileDisk{}, oneFileDisk{}, "a", nil)
		res := &Result{Outcome: record.Copied, Grew: grew, Lost: []store.Loss{link, mtime, xattr}}
		noteLink(nil, res)
		noteLink(first, res)
		first.Leave()
		if want := []store.Loss{mtime, xattr}; !slices.Equal(res.Lost, want) {
			t.Errorf("noteLink() leaves the losses %v, want %v", res.Lost, want)
		}
		second, _ := tracker.Enter(t.Context(), nil, oneFileDisk{}, oneFileDisk{}, "b", nil)
		if got := second.CanLink(&store.Object{}); got == grew {
			t.Errorf("CanLink() = %t if the source grew: %t, want %t", got, grew, !grew)
		}
		_, proof, _ := second.Link(t.Context(), store.PutOptions{BeforeCommit: func() error { return nil }})
		if want := []store.Loss{xattr}; !grew && !slices.Equal(proof.Lost, want) {
			t.Errorf("Link() returns the losses %v, want %v", proof.Lost, want)
		}
	}
}

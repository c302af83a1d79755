package objectcopy

import (
	"cmp"
	"context"
	"errors"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/hardlink"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/store"
)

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

func (d oneFileDisk) Link(_ context.Context, _ string, _ store.FileStatus, _ string, opts store.PutOptions) (store.Object, error) {
	return store.Object{}, cmp.Or(d.err, opts.BeforeCommit())
}

// A link that is refused for the sake of the destination's file must not be followed by a copy.
func TestWhichFailedLinksBecomeCopies(t *testing.T) {
	precondition := errorOfClass(store.Precondition)
	for name, c := range map[string]struct {
		link, lastCheck error
		done            bool
	}{
		"linked":               {nil, nil, true},
		"too many links":       {errInScene, nil, false},
		"the file has changed": {precondition, nil, true},
		"the last check fails": {nil, precondition, true},
		"the lease is lost":    {limit.ErrFenced, nil, true},
	} {
		s := newScene(t)
		copier := s.copier()
		copier.link, _ = new(hardlink.Tracker).Enter(s.ctx, nil, oneFileDisk{}, oneFileDisk{err: c.link}, "k", nil)
		if c.lastCheck != nil {
			copier.meta.beforeCommit = func() error { return c.lastCheck }
		}
		want := cmp.Or(c.link, c.lastCheck)
		if done, err := copier.putHardLink(s.ctx); done != c.done || !errors.Is(err, want) {
			t.Errorf("%s: putHardLink() = %t, %v, want %t, %v", name, done, err, c.done, want)
		}
	}
}

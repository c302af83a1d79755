package objectcopy

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/store"
)

type sceneHider struct {
	*memstore.Store
	hides store.Hiding
}

func (h sceneHider) Hides() store.Hiding { return h.hides }

func dstHides(h store.Hiding) sceneFact {
	return func(s *scene) { s.job.Destination = sceneHider{s.sides[theDst].mem, h} }
}

func TestCheckVisible(t *testing.T) {
	shared := given(keyIs("a/b"), dstHides(store.HidesChildren), theDst.isMissing)
	sceneRows{
		{"not listed", nil, store.Permanent},
		{"listed", theDst.alsoHas("a/b"), nil},
		{"listing fails", theDst.fails("list"), errInScene},
		{"no parent", keyIs("a"), nil},
		{"key list", jobHasList, nil},
		{"the server hides no children", dstHides(store.HidesParent), nil},
	}.check(t, shared, func(s *scene) any { return s.copier().verifier.checkVisible(s.ctx) })
}

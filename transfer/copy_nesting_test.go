package transfer

import (
	"errors"
	"fmt"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestKeyThatWouldHideAnotherFails(t *testing.T) {
	for _, c := range []struct {
		hides           store.Hiding
		present, hiding string
	}{{store.HidesParent, "a", "a/b/c"}, {store.HidesChildren, "a/b/c", "a"}} {
		for _, equal := range []int{0, 20} { // the scan cuts a range, or a list
			src, dst := memstore.New(), memstore.New()
			for _, key := range []string{"a", "a.txt", "a/b/c", "b", "b.txt", "c/d"} {
				src.Set(key, content(50, 1))
			}
			dst.Set(c.present, content(50, 1))
			for i := range equal {
				src.Set(fmt.Sprint("z", i), content(50, 1))
				dst.Set(fmt.Sprint("z", i), content(50, 1))
			}
			b := newBench(t, src, hiding{dst, c.hides})
			b.pass()
			b.retry()
			if b.totals.Failed != 1 || b.totals.Copied != 4 || dst.Count("put") != 4 {
				t.Errorf("with %q present and %d equal keys: totals = %+v, want 4 copies and a failure of %q", c.present, equal, b.totals, c.hiding)
			}
		}
	}
}

type sceneHider struct {
	*memstore.Store
	hides store.Hiding
}

func (h sceneHider) Hides() store.Hiding { return h.hides }

func dstHides(h store.Hiding) sceneFact {
	return func(s *scene) { s.job.Destination = sceneHider{s.sides[theDst].mem, h} }
}

func TestCheckNesting(t *testing.T) {
	srcHides := func(s *scene) { s.job.Source = sceneHider{s.sides[theSrc].mem, store.HidesChildren} }
	shared := given(keyIs("ab/c"), dstHides(store.HidesChildren), theDst.isMissing)
	sceneRows{
		{"unrelated key", theDst.alsoHas("a"), nil},
		{"parent at the destination", theDst.alsoHas("ab"), store.Permanent},
		{"child at the destination", theDst.alsoHas("ab/c/d"), store.Permanent},
		{"parent at the source", theSrc.alsoHas("ab"), store.Permanent},
		{"child at the source", theSrc.alsoHas("ab/c/d"), store.Permanent},
		{"the key exists", given(theDst.alsoHas("ab"), theDst.with(func(o *sceneSide) { o.missing = false })), nil},
		{"the server hides nothing", given(theDst.alsoHas("ab"), dstHides(store.HidesNothing)), nil},
		{"it hides no children", given(theDst.alsoHas("ab/c/d"), dstHides(store.HidesParent)), nil},
		{"a marker hides no children", given(keyIs("ab/"), theDst.gets(0, "list")), nil},
		{"the parent is to be deleted", given(theDst.alsoHas("ab"), jobDeletes), nil},
		{"write-only", given(theDst.alsoHas("ab"), jobOnlyWrites), nil},
		{"key list", given(theSrc.alsoHas("ab"), jobHasList), nil},
		{"single key", given(theSrc.alsoHas("ab"), jobHasOneKey), nil},
		{"disk", given(theSrc.alsoHas("ab"), theSrc.isFile), nil},
		{"the source hides keys too", given(theSrc.alsoHas("ab"), srcHides), nil},
		{"filtered at the source",
			given(theSrc.alsoHas("ab"), theSrc.alsoHas("ab/c/d"), func(s *scene) { s.job.Filter.Since = hour(1) }), nil},
		{"denied at the destination", given(theDst.denies("stat"), theSrc.alsoHas("ab")), store.Permanent},
		{"denied at the source", theSrc.denies("stat"), nil},
		{"cannot list below an object", theDst.fails("list"), nil},
		{"fenced", theDst.returns("stat", ErrFenced), ErrFenced},
	}.check(t, shared, func(s *scene) any {
		it := s.item()
		return it.worker.checkNesting(s.ctx, it, nil)
	})
}

func TestCheckNestingRemembersDirectories(t *testing.T) {
	s := newScene(t, keyIs("a/b"), dstHides(store.HidesParent), theDst.isMissing)
	it, plain := s.item(), new(recentDirectories)
	it.childless = true
	err := errors.Join(it.worker.checkNesting(s.ctx, it, plain), it.worker.checkNesting(s.ctx, it, plain))
	if n := s.sides[theDst].mem.Count("stat"); n != 1 || err != nil {
		t.Errorf("two checks sent %d stats and returned %v, want 1 and nil", n, err)
	}
}

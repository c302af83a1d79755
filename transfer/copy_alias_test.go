package transfer

import (
	"context"
	"io"
	"path"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// cleaning is a store over folders: "x//y" and "/x/y" reach "x/y", and it is listed as that.
type cleaning struct{ *memStore }

func cleaned(key string) string { return path.Clean("/" + key)[1:] }

func (s cleaning) Stat(ctx context.Context, key string) (store.Object, error) {
	o, err := s.memStore.Stat(ctx, cleaned(key))
	o.Key = key
	return o, err
}

func (s cleaning) Open(ctx context.Context, key string, opts store.OpenOptions) (io.ReadCloser, store.Object, error) {
	return s.memStore.Open(ctx, cleaned(key), opts)
}

func (s cleaning) Put(ctx context.Context, key string, body store.Body, opts store.PutOptions) (store.Object, error) {
	return s.memStore.Put(ctx, cleaned(key), body, opts)
}

// TestKeysThatReachAnother: what a key that the destination takes for another reaches is not overwritten, whether the destination
// heeds conditions or not; the key fails.
func TestKeysThatReachAnother(t *testing.T) {
	for _, conditional := range []bool{true, false} {
		for _, byKeys := range []bool{true, false} {
			src, dst := newMemStore(), newMemStore()
			dst.ab.Conditional, dst.ab.ListsByKeys = conditional, byKeys
			odd := []string{"/x/y", "x//y", "x/./y", "z/../x/y"}
			for i, key := range odd {
				src.set(key, content(50, uint64(10+i)))
			}
			src.set("x/y", content(50, 1))
			dst.set("x/y", content(50, 1))
			b := newBench(t, src, cleaning{dst})
			b.pass()
			if b.totals.Failed != int64(len(odd)) || b.totals.Skipped != 1 || b.totals.Copied != 0 {
				t.Errorf("conditions %v, lists by keys %v: %+v", conditional, byKeys, b.totals)
			}
			if string(dst.data("x/y")) != string(content(50, 1)) {
				t.Errorf("conditions %v, lists by keys %v: another key's content was changed", conditional, byKeys)
			}
			if n := dst.count("put"); !byKeys && n > 0 || n > len(odd) {
				t.Errorf("conditions %v, lists by keys %v: %d writes", conditional, byKeys, n)
			}
		}
	}
}

// TestOddKeysOfTheirOwn: where such keys are kept as they are they are copied, and copied again once they changed.
func TestOddKeysOfTheirOwn(t *testing.T) {
	src, dst := newMemStore(), newMemStore()
	for i, key := range []string{"/x/y", "x//y", "x/./y", "x/y"} {
		src.set(key, content(50, uint64(i)))
	}
	b := newBench(t, src, dst)
	b.pass()
	b.equal(src, dst)
	if b.totals.Copied != 4 || b.totals.Failed != 0 {
		t.Errorf("totals = %+v, want 4 copied and 0 failed", b.totals)
	}
}

func TestAmbiguousKeys(t *testing.T) {
	for key, want := range map[string]bool{
		"a": false, "a/b": false, "a/": false, "a.b/..c/.d/e.": false, "": false,
		"/a": true, "a//b": true, "a//": true, "./a": true, "a/.": true, "a/./b": true, "../a": true, "a/..": true, ".": true,
	} {
		if got := isAmbiguousKey(key); got != want {
			t.Errorf("isAmbiguousKey(%q) = %v, want %v", key, got, want)
		}
	}
}

// hiding is a store whose server is known to list only one of "a" and "a/b".
type hiding struct {
	*memStore
	hides store.Hiding
}

func (s hiding) Hides() store.Hiding { return s.hides }

func TestCheckAlias(t *testing.T) {
	exists := theDst.with(func(o *sceneSide) { o.missing = false })
	appears := given(afterListing, exists)
	shared := given(keyIs("x//y"), theDst.isMissing)
	sceneRows{
		{"free key", nil, nil},
		{"ordinary key", given(keyIs("x/y"), theDst.gets(0, "stat")), nil},
		{"file system", given(theDst.isFile, theDst.gets(0, "stat")), nil},
		{"the server ignores the spelling", theDst.alsoHas("x/////////y"), store.Permanent},
		{"it ignores dots", given(keyIs("x/./y"), theDst.alsoHas("x/././././././././y")), store.Permanent},
		{"it ignores double dots", given(keyIs("x/../y"), theDst.alsoHas("x/./././././././../y")), store.Permanent},
		{"a directory is not probed", given(keyIs("x//"), theDst.gets(1, "stat")), nil},
		{"listed key, probe rejected", given(exists, theDst.fails("stat")), nil},
		{"listed key, probe denied", given(exists, theDst.denies("stat")), nil},
		{"new key, denied", theDst.denies("stat"), store.Auth},
		{"appeared under its own name", given(appears, theDst.differs), nil},
		{"appeared with equal content", given(appears, jobHasOneKey), nil},
		{"appeared, single key", given(appears, theDst.differs, jobHasOneKey), store.Permanent},
		{"appeared, write-only", given(appears, theDst.differs, jobHasOneKey, jobOnlyWrites), store.Permanent},
		{"appeared, no listing by key",
			given(appears, theDst.differs, theDst.with(func(o *sceneSide) { o.mem.ab.ListsByKeys = false })), store.Permanent},
		{"appeared, listing fails", given(appears, theDst.differs, theDst.fails("list")), errInScene},
		{"a marker resolves to an object", given(bothFolders, appears, theDst.differs), store.Permanent},
		{"marker, denied", given(bothFolders, theDst.denies("stat")), nil},
		{"marker, stat fails", given(bothFolders, theDst.fails("stat")), errInScene},
		{"marker from a disk", given(bothFolders, theSrc.isFile, theDst.gets(0, "stat")), nil},
		{"marker, write-only", given(bothFolders, jobOnlyWrites, theDst.gets(0, "stat")), nil},
		{"appeared, unordered listing",
			given(appears, theDst.differs, theDst.with(func(o *sceneSide) { o.mem.ab.Order = store.OrderNone })), store.Permanent},
	}.check(t, shared, func(s *scene) any { return s.copier().verifier.checkAlias(s.ctx) })
}

func TestCheckListed(t *testing.T) {
	sceneRows{
		{"listed", nil, nil},
		{"not listed", theDst.isMissing, store.Permanent},
	}.check(t, nil, func(s *scene) any { return s.copier().verifier.checkListed(s.ctx) })
}

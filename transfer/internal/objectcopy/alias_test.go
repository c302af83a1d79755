package objectcopy

import (
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestAmbiguousKeys(t *testing.T) {
	for key, want := range map[string]bool{
		"a": false, "a/b": false, "a/": false, "a.b/..c/.d/e.": false, "": false,
		"/a": true, "a//b": true, "a//": true, "./a": true, "a/.": true, "a/./b": true, "../a": true, "a/..": true, ".": true,
	} {
		if got := IsAmbiguousKey(key); got != want {
			t.Errorf("IsAmbiguousKey(%q) = %v, want %v", key, got, want)
		}
	}
}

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
			given(appears, theDst.differs, theDst.with(func(o *sceneSide) { o.mem.Caps.ListsByKeys = false })), store.Permanent},
		{"appeared, listing fails", given(appears, theDst.differs, theDst.fails("list")), errInScene},
		{"a marker resolves to an object", given(bothFolders, appears, theDst.differs), store.Permanent},
		{"marker, denied", given(bothFolders, theDst.denies("stat")), nil},
		{"marker, stat fails", given(bothFolders, theDst.fails("stat")), errInScene},
		{"marker from a disk", given(bothFolders, theSrc.isFile, theDst.gets(0, "stat")), nil},
		{"marker, write-only", given(bothFolders, jobOnlyWrites, theDst.gets(0, "stat")), nil},
		{"appeared, unordered listing",
			given(appears, theDst.differs, theDst.with(func(o *sceneSide) { o.mem.Caps.Order = store.OrderNone })), store.Permanent},
	}.check(t, shared, func(s *scene) any { return s.copier().verifier.checkAlias(s.ctx) })
}

func TestCheckListed(t *testing.T) {
	sceneRows{
		{"listed", nil, nil},
		{"not listed", theDst.isMissing, store.Permanent},
	}.check(t, nil, func(s *scene) any { return s.copier().verifier.checkListed(s.ctx) })
}

package transfer

import (
	"testing"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestIsFolderObject(t *testing.T) {
	for name, c := range map[string]struct {
		entry store.Object
		want  bool
	}{
		"listed":              {store.Object{Key: "d/", Kind: store.KindDir, ETag: "d41d"}, true},
		"encrypted":           {store.Object{Key: "d/", Kind: store.KindDir, Meta: &store.Metadata{}}, true},
		"root":                {store.Object{Kind: store.KindDir, ETag: "d41d"}, false},
		"real directory":      {store.Object{Key: "d/", Kind: store.KindDir}, false},
		"SeaweedFS directory": {store.Object{Key: "d/", Kind: store.KindDir, ETag: "d41d-0"}, false},
		"object":              {store.Object{Key: "d", ETag: "d41d"}, false},
	} {
		if got := isFolderObject(&c.entry); got != c.want {
			t.Errorf("isFolderObject(%s) = %t, want %t", name, got, c.want)
		}
	}
}

func TestCountsAsOwn(t *testing.T) {
	for _, c := range []struct {
		author            Author
		kind              store.Kind
		trustsEqual, want bool
	}{
		{AuthorJob, store.KindObject, false, true},
		{AuthorEqual, store.KindObject, true, true},
		{AuthorEqual, store.KindObject, false, false},
		{AuthorAlike, store.KindObject, true, false},
		{AuthorAlike, store.KindDir, false, true},
		{AuthorUnknown, store.KindDir, true, false},
	} {
		if got := countsAsOwn(c.author, c.kind, c.trustsEqual); got != c.want {
			t.Errorf("countsAsOwn(%v, %v, %t) = %t, want %t", c.author, c.kind, c.trustsEqual, got, c.want)
		}
	}
}

func TestIsStaleFolder(t *testing.T) {
	shared := given(bothFolders, jobMigrates)
	sceneRows{
		{"folder object", nil, true},
		{"markers are filtered", func(s *scene) { s.job.Filter.NoDirMarkers = true }, false},
		{"no filter", func(s *scene) { s.job.Filter = nil }, true},
		{"upload from a disk", theSrc.isFile, false},
		{"root", keyIs(""), false},
		{"link", theDst.isLink, false},
		{"created by the server", theDst.etag("0-0"), false},
		{"listed without an ETag", theDst.etag(""), false},
		{"encrypted", given(theDst.etag(""), theDst.isStatted), true},
		{"unknown directory", theDst.isFile, false},
		{"copied directory", given(theDst.isFile, authorIs(AuthorJob)), true},
		{"filled since", given(theDst.isFile, authorIs(AuthorJob), theDst.alsoHas("k/x")), false},
		{"no migration", given(theDst.isFile, authorIs(AuthorJob), func(s *scene) { s.job.Same.AllKinds = false }), false},
	}.check(t, shared, func(s *scene) any {
		return s.job.isStaleFolder(listing.Pair{Dst: s.dst, EmptyDir: len(s.sides[theDst].mem.Objects) == 1})
	})
}

func TestFolderMayDiffer(t *testing.T) {
	shared := given(bothFolders, jobMigrates, jobRefreshes)
	sceneRows{
		{"first pass", nil, true},
		{"link", theSrc.isLink, false},
		{"missing", compareBy("missing"), false},
		{"folders are not mirrored", func(s *scene) { s.job.Same.AllKinds = false }, false},
		{"later pass", inSecondPass, false},
		{"rewritten", given(inSecondPass, theSrc.at(-1)), true},
		{"follower", given(inSecondPass, theSrc.at(-1), jobFollows), false},
		{"exact stamp", given(exactStamp, func(s *scene) { s.job.PrevStart = hour(-11) }), false},
		{"protected", cutoverAt(-1), false},
		{"late write", given(cutoverAt(-1), theSrc.at(-8)), true},
	}.check(t, shared, func(s *scene) any { return s.refreshesFolder(s.src) && s.folderMayDiffer(s.src, s.dst) })
}

func TestCompareFolders(t *testing.T) {
	shared := given(bothFolders, jobMigrates, jobRefreshes)
	sceneRows{
		{"equal", nil, compare.Equal},
		{"other headers", theSrc.hasHeader, compare.Differs},
		{"deleted", given(afterListing, theDst.isMissing), compare.Absent},
		{"other kind", theDst.isLink, compare.Differs},
		{"old stamp", given(jobStamps, theDst.at(-11)), compare.Differs},
	}.check(t, shared, func(s *scene) any { return s.comparedByStat() })
}

func TestTrashFor(t *testing.T) {
	shared := func(s *scene) { s.job.Deletes = &Deletes{Apply: true, Trash: "trash/"} }
	sceneRows{
		{"folder", bothFolders, false},
		{"marker with content", keyIs("k/"), true},
		{"empty object", theDst.holds(""), true},
	}.check(t, shared, func(s *scene) any { return s.job.trashFor(s.dst) != "" })
}

func TestUnlistedPair(t *testing.T) {
	shared := given(bothFolders, jobMigrates, theDst.with(func(o *sceneSide) { o.mem.Caps.ExactModTime = true }))
	sceneRows{
		{"empty directory", nil, true},
		{"absent", theDst.isMissing, false},
		{"link", theDst.isLink, false},
		{"bucket", theDst.with(func(o *sceneSide) { o.mem.Caps.ExactModTime = false }), false},
		{"no migration", func(s *scene) { s.job.Same.AllKinds = false }, false},
	}.check(t, shared, func(s *scene) any {
		p, err := s.unlistedPair(s.ctx, s.dst)
		return valueOr(p.EmptyDir, err)
	})
}

func TestRetagReplacedFolder(t *testing.T) {
	shared := given(bothFolders, jobMigrates, copyTagsAre(sceneTags{}))
	sceneRows{
		{"replaced", nil, true},
		{"new", theDst.isMissing, false},
		{"no folder", theSrc.isLink, false},
		{"tags are not preserved", func(s *scene) { s.job.Keep.Tags = false }, false},
		{"protected", cutoverAt(-1), false},
	}.check(t, shared, func(s *scene) any {
		var r record.Record
		it := s.item()
		err := it.worker.retagReplacedFolder(s.ctx, it, &r)
		return valueOr(r.Reason == reasonRetagged, err)
	})
}

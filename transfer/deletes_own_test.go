package transfer

import (
	"context"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// sceneFiles makes a store look like a file system whose directories were all moved into place at hour 1.
type sceneFiles struct {
	testStore
	store.FileSystem
}

func (sceneFiles) Doubt(_ context.Context, _ string, q store.DeleteQuery) (string, error) {
	if !q.Own && q.Since.Before(hour(1)) {
		return "moved", nil
	}
	return "", nil
}

func dstIsFileSystem(s *scene) {
	theDst.isFile(s)
	s.job.Destination = sceneFiles{testStore: s.sides[theDst].mem}
}

func TestAMigrationOwnsItsHardLinks(t *testing.T) {
	keepsLinks := func(s *scene) { s.job.Keep.HardLinks = true }
	linked := theDst.with(func(o *sceneSide) { o.Features = store.FeatureHardLink })
	shared := given(jobKeepsNewer, dstIsFileSystem, keepsLinks, inSecondPass, authorIs(AuthorAlike), theDst.ctime(-2))
	sceneRows{
		{"it has another name", linked, true},
		{"its size or time has changed", given(linked, authorIs(AuthorUnknown)), false},
		{"a check has rejected it", given(linked, rejectedByCheck), false},
		{"the job makes no links", given(linked, func(s *scene) { s.job.Keep.HardLinks = false }), false},
		{"touched between the passes", nil, false},
		{"touched before the previous pass", theDst.ctime(-6), false},
		{"unlinked by the previous pass", theDst.ctime(-4.5), true},
		{"unlinked by this pass", theDst.ctime(1), true},
		{"no previous pass", given(theDst.ctime(1), func(s *scene) { s.job.PrevStart = time.Time{} }), false},
	}.check(t, shared, func(s *scene) any { return s.isOwnCopy(s.dst) })
}

func TestOwnCopiesAreNotKeptForTheirDirectory(t *testing.T) {
	sceneRows{
		{"own copy", authorIs(AuthorJob), ""},
		{"another client's file", authorIs(AuthorUnknown), "moved"},
	}.check(t, given(jobKeepsNewer, jobDeletes, dstIsFileSystem), func(s *scene) any {
		return valueOr(s.destinationKeepReason(s.ctx, s.dst))
	})
}

// Writing the directory again would set its time. It would then look as if it had been moved into place,
// which keeps the files in it from being deleted.
func TestAnEmptiedDirectoryIsNotCopiedAgain(t *testing.T) {
	sceneRows{
		{"its time differs", nil, compare.Equal},
		{"it is gone", given(afterListing, theDst.isMissing), compare.Absent},
	}.check(t, given(bothFiles, bothFolders), func(s *scene) any {
		v, _, _, err := s.compareByStat(s.ctx, s.src, s.dst)
		return valueOr(v, err)
	})
}
